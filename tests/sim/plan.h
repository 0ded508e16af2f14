// Plan: everything a seed decides before its cluster lives: topology, knobs, workload and faults.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/common/config.h"
#include "tests/sim/disk.h"

namespace strandlog::sim {

/// What may be done to a cluster. Each seed draws a subset; some draw none.
enum class Fault {
  kKill,        ///< SIGKILL of a broker, started again later
  kVoterDies,   ///< of a broker, right after its next vote; it is back at once
  kPowerLoss,   ///< of one broker or some; what was not flushed is gone or there, file by file
  kTornWrites,  ///< a loss of power that leaves sectors old, new or garbage
  kLostNames,   ///< a loss of power that undoes names not flushed, each on its own
  kPause,       ///< SIGSTOP for up to 10 s
  kSleepwalk,   ///< the same; the other brokers cannot be reached for a while when it goes on
  kCleanStop,
  kCut,          ///< nothing passes between a broker and some others
  kOneWay,       ///< the same in one direction
  kLeadersFall,  ///< the busy leader is cut off, then its successors, each right after its election
  kAdrift,       ///< the busy leader is cut off and its disk stalls; its successors fall briefly
  kReset,        ///< connections break; what was under way is lost, or arrives late
  kReplay,       ///< old messages of peers arrive once more
  kLose,         ///< messages of peers vanish for a while
  kDouble,       ///< messages of peers arrive twice for a while
  kNarrow,       ///< little bandwidth for a while
  kLatency,      ///< everything takes longer for a while
  kDiskStall,    ///< a disk does not answer for up to 5 s
  kDiskError,    ///< a write or flush fails; the process must stop
  kDiskFull,     ///< no space is left for a while
  kClock,        ///< clocks run up to 2 % fast or slow, wall clocks jump
  kWipe,         ///< a disk is replaced by a blank one, where all groups can spare it
  kOlderCopy,    ///< a backup of some seconds ago is put back, while all others know better
  kRot,          ///< a bit or a sector of a segment is another, where all groups can spare its disk
  kMove,         ///< a broker starts on another host
  kClone,        ///< a broker starts once more, elsewhere, from a copy of its directory
  kUnreadable,   ///< a sector of a segment cannot be read, where all groups can spare its disk
  kAstray,  ///< a write to a segment is told to be done, and is lost or somewhere else; as kRot
  kHole,    ///< a broker dies, often just after a vote, and loses group commits in a row; as kRot
};
const char* name_of(Fault fault);
const std::vector<Fault>& all_faults();

/// A seed that was struck less, though it draws faults, says little. Strikes that do nothing do not
/// count.
constexpr uint64_t kFewestStrikes = 5;

/// One fault at one time, with chances of its own: leaving out others does not change it.
struct Strike {
  int64_t at_ms = 0;  ///< after the cluster came to life
  Fault fault = Fault::kKill;
  uint64_t seed = 0;
  bool is_spare = false;  ///< nothing, where kFewestStrikes did something before
};

struct Plan {
  uint64_t seed = 0;
  size_t brokers = 3;
  size_t racks = 0;
  size_t clients = 2;
  size_t members = 0;       ///< so many of them are in a group, too
  uint32_t partitions = 1;  ///< of the topic that stays
  uint32_t replication = 3;
  int64_t busy_ms = 110'000;
  uint64_t sends = 5'000;        ///< about, by all clients
  uint64_t most_burst = 4;       ///< sends of a client at once
  uint64_t asking_percent = 40;  ///< of bursts, behind which the client asks for an end
  size_t record_bytes = 100;
  int64_t claimed_age_ms = 0;  ///< records say that they are so old
  bool topics_come_and_go = false;
  bool has_kafka_clients = false;
  bool has_bank = false;   ///< see BankWorkload
  bool has_keys = false;   ///< see KeyWorkload
  bool has_queue = false;  ///< see QueueWorkload
  bool is_tiered = false;  ///< see TierWorkload
  /// One broker has less space than the others, which can hold everything without it.
  struct SmallBroker {
    size_t number = 0;
    uint64_t budget = 0;     ///< its disk.budget; 0: none
    uint64_t disk_room = 0;  ///< beside the reserve, until it is healed; 0: plenty
  };
  std::optional<SmallBroker> small_broker;
  std::vector<Fault> drawn;
  std::vector<Strike> strikes;  ///< by time
  broker::BrokerConfig config;  ///< what all brokers have in common
};

/// The same on every machine.
Plan draw_plan(uint64_t seed);

/// What is left out of a plan to find the smallest one that still shows a bug; empty: nothing.
/// Written as words: "clients=1 busy=40000 strikes=3,7,12".
struct Cuts {
  std::optional<size_t> clients;
  std::optional<int64_t> busy_ms;
  std::optional<bool> topics_come_and_go;
  std::optional<std::vector<size_t>> strikes;  ///< those that stay, by place in the plan
};
constexpr int64_t kShortestBusyMs = 1'000;  ///< less leaves clients no time between their sends

Plan cut_down(Plan plan, const Cuts& cuts);
std::string to_text(const Cuts& cuts);
/// kInvalidArgument for what `plan` cannot lose: all its clients, time below kShortestBusyMs,
/// strikes that it does not have.
Result<Cuts> parse_cuts(const std::vector<std::string>& words, const Plan& plan);

}  // namespace strandlog::sim
