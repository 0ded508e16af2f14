// BrokerConfig: everything a broker is told from outside; and bounds that only
// tests move, which no setting names (see settings.cc).
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/security/key_file.h"
#include "base/version.h"
#include "broker/common/kafka_endpoint.h"
#include "store/store.h"
#include "wire/lifetimes.h"

namespace strandlog::broker {

struct KafkaConfig {
  std::vector<KafkaEndpoint> listeners;
  bool auto_creates_topics = false;
  uint32_t default_partitions = 1;
  int64_t min_session_ms = 6000;  ///< of classic group members
  int64_t max_session_ms = 1'800'000;
  int64_t initial_rebalance_delay_ms = 0;  ///< the setting's default is 3000
  uint64_t max_request_bytes = 100u << 20;
  uint64_t max_connections = 10'000;
  uint64_t max_connections_per_ip = INT32_MAX;
  int64_t max_idle_ms = 600'000;
  /// Above this, fetches return little, and connections that have not read for 5 s are closed.
  uint64_t max_unsent_bytes = 256u << 20;
  /// For the requests in progress. Above it, large requests wait before they are read or started.
  uint64_t max_in_flight_bytes = 128u << 20;
};

struct BalanceConfig {
  bool is_enabled = false;    ///< the setting's default is true
  int64_t delay_ms = 15'000;  ///< a broker must be reachable this long before it is given work
  int64_t hold_ms = 600'000;  ///< the balancer leaves a partition alone after a manual change
  uint32_t concurrency = 4;   ///< moves to one broker, and from one broker
  /// Differences in bytes are measured against at least this mean. Not a setting.
  uint64_t min_mean_bytes = 16u << 20;
};

/// None is a setting. The simulator lowers them, so that a few jobs take every path.
struct QueueSizes {
  size_t slots = 50'000;            ///< of a queue in one partition
  size_t page_rows = 256;           ///< the most that a page of jobs has
  size_t inline_bytes = 16u << 10;  ///< of pages that a snapshot may have in its last entry
  size_t entry_bytes = 256u << 10;  ///< of an entry with pages. One turn appends about four
  size_t memory_bytes = 2u << 20;   ///< of all pages; the others are cached in the state store
  size_t change_entries = 64;       ///< at least so many lie between the snapshots of a large state
  size_t part_bytes = 3u << 20;     ///< of a state that a link copies, in one message
};

struct CleanerConfig {
  static constexpr int64_t kAdaptiveRate = -1;  ///< see CompactionPace

  int64_t backoff_ms = 15'000;         ///< between searches for partitions to compact
  uint64_t memory_bytes = 128u << 20;  ///< for the keys and the superseded records of one pass
  int64_t bytes_per_second = kAdaptiveRate;  ///< read and written; 0: no limit
  uint64_t part_bytes = 256u << 10;          ///< of one compacted entry. Not a setting
  uint64_t step_bytes = 0;  ///< of the log that one step replaces; 0: derived. Not a setting
};

struct ArchiveConfig {
  std::string url = {};  ///< empty: no backups
  int64_t interval_ms = 300'000;
  uint64_t bytes_per_second = 0;  ///< 0: no limit
  uint64_t object_bytes = 8u << 20;
  uint64_t memory_bytes = 64u << 20;  ///< for uploads, and as much again during a restore
  uint64_t cache_bytes = 128u << 20;  ///< for reads of tiered partitions
};

struct LinkConfig {
  uint64_t bytes_per_second = 100u << 20;  ///< 0: no limit
  uint64_t memory_bytes = 32u << 20;       ///< for the responses of all sources
  std::set<std::string> exports_users_to = {};
};

struct GroupLimits {
  uint64_t max_members = 5000;
  uint64_t max_topics = 30'000;             ///< of one member
  uint64_t max_metadata_bytes = 32u << 20;  ///< of all members of a classic group

  /// A member with more topics spans several rows.
  static constexpr uint64_t kTopicsPerRow = 1000;
};

struct TransactionConfig {
  int64_t max_timeout_ms = 900'000;
  uint64_t max_ids = 100'000;  ///< in one partition of __groups
};

/// The modes between kOff and kRequired are the steps of the move from plaintext.
enum class SecurityMode : uint8_t {
  kOff,
  kPrepare,  ///< users can log in on the Kafka and HTTP ports; anonymous clients keep all rights
  kSwitch,   ///< like kRequired, but links to other brokers may fall back to plaintext
  kRequired,
};

struct SecurityConfig {
  SecurityMode mode = SecurityMode::kOff;
  std::set<std::string> super_users;
  /// The user of a client certificate with this subject; nothing if it is refused. It is empty if
  /// subjects do not name the users.
  std::function<std::optional<std::string>(const std::string&)> user_of_subject;
  /// Never null. It is replaced between turns when the file changes.
  std::shared_ptr<const security::KeyFile> keys = std::make_shared<const security::KeyFile>();
  bool allows_downgrade = false;

  bool is_on() const { return mode != SecurityMode::kOff; }
  /// It may take the records of a secure cluster, by a restore or a link.
  bool may_take_secured_data() const { return !admits_anonymous() || allows_downgrade; }
  bool admits_anonymous() const { return mode <= SecurityMode::kPrepare; }
};

/// The memory of the ZeroMQ transport; see wire::ZmqOptions.
struct TransportLimits {
  uint64_t unsent_per_link = 64u << 20;
  uint64_t unsent_to_clients = 512u << 20;
  uint64_t received_per_listener = 256u << 20;
};

struct BrokerConfig {
  BrokerId id;
  std::string listen;              ///< client address, HOST:PORT
  std::string listen_peer;         ///< peer address, HOST:PORT
  std::string advertise;           ///< what clients are told; default: listen
  std::string advertise_peer;      ///< what peers are told; default: listen_peer
  std::vector<std::string> seeds;  ///< peer addresses a blank broker asks
  bool found_alone = false;        ///< --dev: a blank broker founds a cluster of itself

  int64_t disk_stall_ms = 1000;          ///< a round not written for longer ends leaderships
  uint32_t max_message_bytes = 1048588;  ///< one record batch
  int64_t create_timeout_ms = 10'000;    ///< an unfinished creation begins anew elsewhere
  int64_t replace_after_ms = 600'000;    ///< replicas of a silent broker are made elsewhere
  int64_t replace_drained_after_ms = 86'400'000;
  bool repairs_enabled = true;            ///< see broker/view/repairs.h
  uint64_t restore_bytes_per_second = 0;  ///< to replicas that are being made anew; 0: no limit
  uint64_t restore_busy_bytes_per_second = 40u << 20;  ///< the same while clients write; 0: as ever
  uint32_t restore_concurrency = 16;                   ///< of them to one broker at a time
  int64_t retention_check_ms = 5'000;                  ///< between looks at what may go
  uint64_t disk_budget = 0;                            ///< of all logs here; 0: no bound
  int64_t scrub_interval_ms = 7 * 24 * 3600 * int64_t{1000};  ///< all is read once in it; 0: never
  uint32_t max_feature_level = kSupportedFeatureLevel;  ///< the cluster's level does not rise above
  int64_t max_clock_skew_ms = 5000;         ///< a clock further from the cluster's time is not used
  uint64_t max_unpacked_bytes = 64u << 20;  ///< of one compressed batch
  bool validates_compressed = true;         ///< compressed batches are unpacked before the append
  uint32_t worker_threads = 0;              ///< of the JobPool
  uint32_t network_threads = 0;             ///< for the sockets and TLS of the Kafka ports
  uint64_t min_job_cost = 256u << 10;  ///< the scan_cost() from which a request goes to the JobPool
  uint32_t max_cluster_partitions = 100'000;      ///< of all topics
  bool is_unverified_copy = false;                ///< of the data directory; see CopyGuard
  uint32_t directory_level = kFirstFeatureLevel;  ///< in its file FORMAT; see FloorGate
  store::StoreOptions store{.journal_max_bytes = 512u << 20};
  wire::LifetimeReport own_lifetimes;  ///< only reported: `lifetimes` has those that apply
  KafkaConfig kafka;
  BalanceConfig balance;
  CleanerConfig cleaner;
  QueueSizes queues;
  ArchiveConfig archive;
  TransactionConfig transactions;
  GroupLimits groups;
  LinkConfig links;
  SecurityConfig security;
  bool deletes_topics = true;
  std::string rack;      ///< empty: none
  std::string data_dir;  ///< only shown

  // ---- kept up to date by follow_lifetimes()
  wire::Lifetimes lifetimes;
  /// False while a broker may want a longer one. Nothing may be deleted because of them then.
  bool are_lifetimes_known = true;

  // ---- no settings
  uint32_t supported_feature_level = kSupportedFeatureLevel;  ///< lower: as an older build
  uint32_t floor_feature_level = kFloorFeatureLevel;          ///< the same
  int64_t tick_ms = 50;
  uint32_t election_ticks = 12;  ///< 0.6 to 1.2 s of silence
  uint32_t heartbeat_ticks = 2;
  uint32_t session_ticks = 20;                   ///< 1 s without a word ends a session
  int64_t heartbeat_ms = 100;                    ///< a session's silence at most
  uint64_t replication_window_bytes = 8u << 20;  ///< to one follower: sent and not yet answered
  /// The same, of entries that a majority has already.
  uint64_t catch_up_window_bytes() const {
    return std::min(4 * replication_window_bytes,
                    std::max(rebuild_window_bytes, replication_window_bytes));
  }
  uint64_t rebuild_window_bytes = 32u << 20;  ///< the same of all rebuilds on one other broker
  TransportLimits transport;
  uint64_t replication_append_bytes = 1u << 20;  ///< of entries in one append, unless one is longer
  uint64_t settled_append_bytes = 256u << 10;    ///< as many of what a majority has already are
                                                 ///< written to their segment alone
  uint64_t uncommitted_bytes_group = 32u << 20;  ///< from here on: busy
  uint64_t uncommitted_bytes_broker = 128u << 20;
  size_t max_pending_fetches = 20000;  ///< one more: one that waits must retry
  uint64_t max_fetch_bytes =
      256u << 20;  ///< found for answers that wait for a disk read; from here on: busy
  size_t max_deferred_bytes = 128u << 20;  ///< received, waiting for the round to have room; as
                                           ///< much again of what replicas catch up with
  uint32_t max_partitions = 10000;         ///< of one topic, whose description must fit one message
  uint64_t catalog_entries = 50'000;       ///< a longer log of the catalog begins anew behind a
                                           ///< snapshot
  uint64_t snapshot_slack_bytes = 8u << 20;  ///< an internal log may exceed twice its state by this
  size_t snapshot_step_bytes = 1u << 20;     ///< of a snapshot's rows in one iteration
};

}  // namespace strandlog::broker
