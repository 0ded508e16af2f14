// SimBroker: one broker of a simulated cluster: its directory, and the process that uses it now.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "broker/link/source_network.h"
#include "broker/shard.h"
#include "store/directory/data_directory.h"
#include "store/state/memory_state_store.h"
#include "tests/sim/bucket.h"
#include "tests/sim/disk.h"
#include "tests/sim/job_pool.h"
#include "tests/sim/network.h"

namespace strandlog::sim {

/// With these, a few jobs need pages, entries of pages, the state store and several messages.
constexpr broker::QueueSizes kSmallQueues{.slots = 24,
                                          .page_rows = 4,
                                          .inline_bytes = 16,
                                          .entry_bytes = 120,
                                          .memory_bytes = 60,
                                          .change_entries = 4,
                                          .part_bytes = 400};

/// A process's clock. It may run fast or slow; its wall part may jump, its monotonic part begins
/// with the process and never does.
class SimClock : public Clock {
 public:
  static constexpr int64_t kWallStartMs = 1'700'000'000'000;
  explicit SimClock(const Schedule& schedule, int64_t drift_ppm = 0)
      : schedule_(schedule), began_(schedule.now()), drift_ppm_(drift_ppm) {}
  Time now() override { return Time{1'000'000 + local(schedule_.now().us - began_.us)}; }
  int64_t wall_ms() override {
    return kWallStartMs + local(schedule_.now().us) / 1000 + wall_offset_ms;
  }
  /// The moment of the schedule at which now() has reached `local`; about when it ends, of later
  /// ones.
  Time to_world(Time local) const {
    constexpr int64_t kEndUs = 100'000'000'000'000;
    int64_t passed = std::min(local.us - 1'000'000, kEndUs);
    return Time{began_.us + passed - passed * drift_ppm_ / (1'000'000 + drift_ppm_) + 1};
  }

  /// How far ahead of the schedule, without its offset.
  int64_t drifted_us() { return now().us - 1'000'000 - (schedule_.now().us - began_.us); }

  int64_t wall_offset_ms = 0;

 private:
  int64_t local(int64_t passed_us) const { return passed_us + passed_us * drift_ppm_ / 1'000'000; }

  const Schedule& schedule_;
  Time began_;
  int64_t drift_ppm_;
};

/// Composes what strandlogd's main does, over simulated seams. One thread.
class SimBroker {
 public:
  using Sources = std::function<std::unique_ptr<broker::SourceNetwork>(std::function<void()> wake)>;
  struct Options {
    broker::BrokerConfig config;
    DiskSpeed disk;
    int64_t drift_ppm = 0;
    /// Once the others let it go, with a blank directory, as strandlogd does; false: it ends.
    bool begins_anew = true;
    std::shared_ptr<SimBucket> bucket = {};
    Sources sources = {};
    std::function<void(const std::string&)> violated = {};  ///< hears of broken invariants
  };
  /// All that it keeps. A copy is a backup.
  struct Directory {
    store::Identity identity;  ///< without the cluster
    store::FakeDisk disk;
    store::MemoryStateStore state;
    /// What its disk said it has may be another thing by now, or may never have come there.
    bool rots = false;
    bool is_file_copy = false;  ///< its copy stamp differs
    uint32_t format = kFirstFeatureLevel;
  };
  /// `ended` is called when a process has ended by itself, with nobody's order: see ended().
  SimBroker(Schedule& schedule, Network& network, Dice dice, Options options,
            std::function<void(SimBroker&)> ended = {});
  ~SimBroker();
  SimBroker(const SimBroker&) = delete;
  SimBroker& operator=(const SimBroker&) = delete;

  /// The same command again; nothing when it runs. False when the start was refused: see ended().
  bool start();
  void kill();  ///< SIGKILL: what was written stays, flushed or not
  void lose_power(store::FakeDisk::Harm harm);
  void begin_stop();  ///< ends by itself, once leaderships are handed over
  void pause();       ///< SIGSTOP
  void resume();
  /// Of its machine: the processes to come have it, too.
  void set_wall_offset(int64_t ms);
  /// The largest distance of a time that its processes confirmed from the true time, beyond what
  /// drift explains.
  int64_t worst_time_error_ms() const { return worst_time_error_ms_; }
  /// For the next start: as if it ran another version, with this feature.level.max.
  void set_feature_levels(uint32_t supported, uint32_t max) {
    options_.config.supported_feature_level = supported;
    options_.config.max_feature_level = max;
    options_.config.floor_feature_level =
        supported > kFloorFeatureLevel ? kFloorFeatureLevel : kFirstFeatureLevel;
  }
  void stall_disk(int64_t ms);
  void end_stall();
  /// Until the process ends, each operation takes this much longer.
  void slow_disk(int64_t ms) {
    if (process_) process_->disk->set_delay_ms(ms);
  }
  /// For the next start.
  broker::BrokerConfig& next_config() { return options_.config; }
  /// Those that a stall made wait, of all processes.
  uint64_t stalled_operations() const;

  // ---- the directory; what changes it kills a process that still runs
  /// The files as they are at this moment, whether a process uses them or not.
  Directory backup() const;
  /// `is_older`: the others know that it lacks something, and it must go.
  void restore(Directory directory, bool is_older = false);
  /// Another bit somewhere in a segment or in a round of the journal, or
  /// garbage in a whole sector; false when there is none.
  bool rot(Dice& dice);
  /// A sector there cannot be read any more.
  bool lose_sector(Dice& dice);
  /// One of the next writes to the segments of a replica is told to be done, and is not, or lies
  /// elsewhere.
  bool lead_astray(Dice& dice);
  /// A test has damaged its disk.
  void note_rot() { directory_.rots = true; }
  bool has_older_copy() const { return has_older_copy_; }
  bool rots() const { return directory_.rots; }
  /// Its journal was corrupted after the start of this process.
  bool has_unread_rot() const { return journal_rotted_in_ == boot_; }
  /// What was durable here still is: it has no older copy, and nothing rots.
  bool is_whole() const { return !has_older_copy_ && !rots(); }
  /// A blank directory under a new store id, as a new disk is formatted.
  void wipe();
  /// How often a process found its directory not to be trusted, so that the next one began with a
  /// blank one.
  uint64_t set_aside() const { return set_aside_; }
  /// What was lost with the last disk that was replaced.
  const std::optional<Directory>& lost() const { return lost_; }
  /// Starts on another host from now on, with the same directory, number and ports.
  void move_to(const std::string& host, const std::vector<std::string>& seeds = {});

  /// Starts an operation on the event loop, as the HTTP port does. It ends with the process.
  void start_operation(const std::function<broker::Async<>(const broker::Router&)>& start) {
    process_->operations.push_back(start(process_->shard->router()));
    wake(schedule_.now());
  }
  /// As a reload of log.cleaner.io.max.bytes.per.second=0 does.
  void unthrottle_compaction() {
    if (is_up()) process_->shard->config().cleaner.bytes_per_second = 0;
  }
  bool is_up() const { return process_ != nullptr; }
  bool is_paused() const { return paused_; }
  /// Why the last process ended by itself, or did not start.
  const std::optional<Error>& ended() const { return ended_; }
  /// Whether it ended by an error that its disk had made up for that process.
  bool disk_failed() const { return disk_failed_; }
  /// Whether it did not start for want of space that its disk does not have: less is free than a
  /// file of the journal takes, and none waits unused (ADR 10).
  bool is_short_of_space() const;
  const std::string& host() const { return host_; }
  std::string kafka_address() const { return host_ + ":9092"; }
  uint64_t starts() const { return boot_; }
  const broker::BrokerConfig& config() const { return options_.config; }
  const StoreId& store_id() const { return directory_.identity.store; }
  const Directory& directory() const { return directory_; }
  store::FakeDisk& disk() { return directory_.disk; }
  const store::FakeDisk& disk() const { return directory_.disk; }
  const store::MemoryStateStore& state() const { return directory_.state; }
  store::MemoryStateStore& state() { return directory_.state; }
  /// The simulator has seen the replica marked as deleted.
  bool has_deleted(Uid replica) const { return deleted_.contains(replica); }
  /// Another word for each start.
  std::string process() const { return host_ + "#" + std::to_string(boot_); }
  /// Only while up.
  const store::Store& store() const { return *process_->store; }
  const broker::Shard& shard() const { return *process_->shard; }
  SimClock& clock() { return process_->clock; }

 private:
  struct Place {
    std::string path;
    uint64_t at = 0, size = 0;  ///< of the file
  };
  std::optional<Place> any_place(Dice& dice);
  std::optional<Place> place_in_journal(Dice& dice);
  struct Process {
    Process(SimClock the_clock, Dice the_dice) : clock(the_clock), dice(the_dice) {}
    SimClock clock;
    Dice dice;
    std::unique_ptr<SimDisk> disk;
    std::unique_ptr<Transport> transport;
    std::unique_ptr<StreamServer> kafka;
    std::unique_ptr<store::Store> store;
    std::unique_ptr<broker::Events> events;
    std::unique_ptr<SimJobPool> pool;
    std::unique_ptr<SimObjectStore> objects;
    std::unique_ptr<broker::SourceNetwork> sources;
    std::unique_ptr<broker::Shard> shard;
    std::list<broker::Async<>> operations;
    Time next_turn{INT64_MAX};
    uint64_t errors_before = 0;  ///< made up by the disk
    RoundNumber looked_in;       ///< for deleted replicas
  };
  SimClock new_clock() const;
  Result<void> compose(Process& process);
  void wake(Time when);
  void turn(uint64_t boot);
  void end();
  void end_by_itself(const Error& why);
  void begin_anew();
  void make_blank();
  bool ended_by_disk() const;

  Schedule& schedule_;
  Network& network_;
  Dice dice_;
  Options options_;
  std::string host_;
  Directory directory_;
  std::optional<Directory> lost_;
  std::set<Uid> deleted_;
  bool has_older_copy_ = false;
  std::unique_ptr<Process> process_;
  uint64_t boot_ = 0;
  std::optional<uint64_t> journal_rotted_in_;  ///< a value of boot_
  uint64_t set_aside_ = 0;
  int64_t wall_offset_ms_ = 0;
  int64_t worst_time_error_ms_ = 0;
  bool paused_ = false;
  std::optional<Error> ended_;
  bool disk_failed_ = false;
  uint64_t stalled_before_ = 0;  ///< of processes that have ended
  std::function<void(SimBroker&)> on_end_;
};

}  // namespace strandlog::sim
