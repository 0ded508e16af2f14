// What several kinds of messages speak of: brokers, the founding, replicas.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/version.h"
#include "wire/backup/recovery_state.h"
#include "wire/lifetimes.h"
#include "wire/topic_partition.h"

namespace strandlog::wire {

constexpr uint16_t kWireVersion = 1;
constexpr size_t kMaxControlFrame = 4u << 20;  ///< a longer control frame is refused unread
/// Every version receives frames of this size. A batch above 12 MiB needs a large frame.
constexpr size_t kFrameBytes = 13u << 20;
constexpr size_t kLargeFrameBytes = 67u << 20;
constexpr size_t kMaxBlobFrames = 1024;
constexpr size_t kMaxKafkaListeners = 8;
constexpr size_t kMaxRackBytes = 255;

struct BrokerAddress {
  BrokerId broker;
  StoreId store;
  std::string client_address;  ///< "HOST:PORT"
  std::string peer_address;
  bool operator==(const BrokerAddress&) const = default;
};

/// What a broker runs. The defaults describe the version that does not report it.
struct Software {
  std::string version = kFirstVersion;
  uint32_t supported_level = kFirstFeatureLevel;
  uint32_t allowed_level = kFirstFeatureLevel;  ///< at most feature.level.max
  std::string kafka_address = {};  ///< "HOST:PORT" of its first Kafka listener; empty: none
  std::string rack = {};           ///< broker.rack; empty: none
  std::map<std::string, std::string> kafka_listeners = {};  ///< the addresses of those with names
  bool operator==(const Software&) const = default;
};

/// Made once by `cluster init`; every named broker holds the same one durably.
struct FoundingDocument {
  ClusterId cluster;
  GroupId catalog_group;
  struct Founder {
    BrokerAddress address;
    Uid catalog_uid;
    bool operator==(const Founder&) const = default;
  };
  std::vector<Founder> founders;
  uint32_t group_partitions = 0;  ///< number of `__groups` partitions, fixed for ever
  int64_t created_ms = 0;
  bool operator==(const FoundingDocument&) const = default;
};

enum class FoundingState : uint8_t { kBlank = 0, kPrepared = 1, kFounded = 2 };

/// What an operator wants of a broker.
enum class Wanted : uint8_t {
  kActive = 0,
  kDraining = 1,  ///< leads nothing and is given nothing new; what it has stays
  kLeaving = 2    ///< that, and what it has goes to others; then it is forgotten
};

/// A replica as the catalog names it.
struct CatalogReplica {
  Uid uid;
  BrokerId broker;
  StoreId store;
  auto operator<=>(const CatalogReplica&) const = default;
};

struct LogStartOffset {
  TopicPartition where;
  Offset offset;
  bool operator==(const LogStartOffset&) const = default;
};

/// An operator's decision about one partition. Each keeps the balancer away for `balance.hold`.
struct Reassignment {
  enum class Action : uint8_t {
    kHold = 0,       ///< nothing else changes
    kSetCopies = 1,  ///< the replication factor becomes `copies`
    kAssign = 2,     ///< the replicas move to `brokers`
    kCancel = 3      ///< the reassignment or move ends; the factor is as before
  };
  TopicPartition where;
  Action action = Action::kHold;
  uint32_t copies = 0;
  std::vector<BrokerId> brokers = {};
  bool operator==(const Reassignment&) const = default;
};

/// Who votes in a partition's group, as it has committed: told by its leader, kept by the catalog.
struct GroupMembers {
  TopicPartition where;  ///< the nil topic: the catalog's own group
  uint64_t creation = 0;
  Index configuration;  ///< the entry of the group's log that says so
  std::vector<CatalogReplica> voters;
  Uid without = {};  ///< the newcomer of a cancelled move: it is no member, and will be none
  Offset reached = {};  ///< from feature level 24: its committed end, rounded down to a billion
  bool operator==(const GroupMembers&) const = default;
};

/// A typed failure with a hint where to go.
struct WireError {
  Code code = Code::kInternal;
  std::string text;
  BrokerId leader;             ///< kNotLeader: ask this one (0: unknown) …
  std::string leader_address;  ///< … at this client address
  bool operator==(const WireError&) const = default;
};

/// What a dynamic config or a quota belongs to. An empty name stands for the default: all brokers,
/// any client ID, or any user.
struct ConfigEntity {
  enum class Kind : uint8_t {
    kBroker = 0,
    kGroup = 1,
    kClient = 2,
    kUserClient = 3,
    kEndedSessions = 4,  ///< of a user, from feature level 10; only brokers can change it
    kQueue = 5,          ///< the topics of a queue, from feature level 11; the same
    kBackup = 6,         ///< the state of backups and restores, from feature level 12; the same
    kLink = 7            ///< the state of a link, from feature level 17; the same
  };
  Kind kind = Kind::kBroker;
  std::string name = {};  ///< a broker's ID, a group, a client ID, or the user of kEndedSessions
  std::string user = {};  ///< only with kUserClient
  auto operator<=>(const ConfigEntity&) const = default;
};

/// A request for the controller, and a catalog command from feature level 9.
struct ChangeConfigs {
  ConfigEntity entity;
  std::map<std::string, std::string> set = {};
  std::vector<std::string> unset = {};
  bool replaces_all = false;
  bool operator==(const ChangeConfigs&) const = default;
};

}  // namespace strandlog::wire
