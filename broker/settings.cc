// The daemon's option table; see settings.h.
#include "broker/settings.h"

#include <net/if.h>

#include <algorithm>
#include <filesystem>

#include "base/option_types.h"
#include "broker/common/address.h"
#include "broker/common/memory_budget.h"
#include "broker/common/topic_settings.h"
#include "wire/host_address.h"

namespace strandlog::broker {
namespace {

Option bytes_option(std::string name, std::string fallback, int64_t min, int64_t max,
                    std::string help) {
  return {.name = std::move(name),
          .type = OptionType::kBytes,
          .unit = "BYTES",
          .fallback = std::move(fallback),
          .min = min,
          .max = max,
          .help = std::move(help)};
}

constexpr int64_t kMiB = int64_t{1} << 20;
// Any one request must find room beside the journal file in use and those kept for votes and
// checkpoints.
constexpr int64_t kLargestRequest = 16 * kMiB;

bool is_loopback(const std::string& ip) { return ip.starts_with("127.") || ip == "[::1]"; }

/// `error` with the setting and the place where it was given, such as "broker.conf:3".
Error located(const OptionValues& values, const std::string& name, const std::string& text) {
  const OptionValue* value = values.find(name);
  const bool is_given = value != nullptr && value->origin != Origin::kDefault;
  const bool is_flag = is_given && value->origin == Origin::kFlag;
  return {Code::kInvalidArgument,
          (is_given && !is_flag ? value->where + ": " : "") + name + ": " + text};
}

bool is_wildcard(const std::string& host) {
  return host == "0.0.0.0" || host == "[::]" || host == "*";
}

/// Returns what a start would bind.
Result<std::vector<wire::HostPort>> check_listener(const OptionValues& values,
                                                   const std::string& name) {
  const std::string& address = values.text(name);
  const auto ips = wire::local_addresses_of(wire::parse_host_port(address)->host);
  const bool is_private = ips.ok() && std::all_of(ips->begin(), ips->end(), is_loopback);
  const bool names_an_ip = wire::is_ip_address(wire::parse_host_port(address)->host);
  if (!is_private && (ips.ok() || names_an_ip) && !values.flag("security.allow.plaintext")) {
    return located(values, name,
                   address +
                       " is not a loopback address, and traffic is not encrypted; to allow "
                       "this, set security.allow.plaintext=true");
  }
  if (!ips.ok())
    return located(values, name, "cannot listen on " + address + ": " + ips.error().text);
  std::vector<wire::HostPort> bound;
  for (const std::string& ip : *ips) bound.push_back({ip, wire::parse_host_port(address)->port});
  return bound;
}

Result<void> check_addresses(const OptionValues& values) {
  for (const char* name : {"listen", "listen.peer", "advertise", "advertise.peer", "listen.kafka",
                           "advertise.kafka", "seeds"}) {
    for (const std::string& address : values.list(name)) {
      if (auto valid = check_address(address); !valid.ok()) {
        return located(values, name, valid.error().text);
      }
    }
  }
  std::vector<std::pair<std::string, wire::HostPort>> taken;
  for (const char* name : {"listen", "listen.peer", "listen.kafka"}) {
    if (!values.has(name)) continue;
    ASSIGN(const auto bound, check_listener(values, name));
    for (const wire::HostPort& a : bound) {
      for (const auto& [other, b] : taken) {
        if (a.port != b.port || !(a.host == b.host || is_wildcard(a.host) || is_wildcard(b.host)))
          continue;
        return located(values, name, "must differ from " + other + ": the address would be in use");
      }
    }
    for (const wire::HostPort& a : bound) taken.emplace_back(name, a);
  }
  return {};
}

Result<void> read_kafka_settings(const OptionValues& values, Settings& settings) {
  KafkaConfig& kafka = settings.broker.kafka;
  const bool dev = values.flag("dev");
  settings.is_kafka_optional = dev && !values.has("listen.kafka");
  if (settings.is_kafka_optional) kafka.listen = "127.0.0.1:9092";
  if (values.has("listen.kafka")) kafka.listen = values.text("listen.kafka");
  kafka.advertise = values.has("advertise.kafka") ? values.text("advertise.kafka") : kafka.listen;
  if (kafka.listen.empty() && !kafka.advertise.empty())
    return located(values, "advertise.kafka", "set listen.kafka too");
  kafka.auto_creates_topics =
      values.flag("auto.create.topics.enable") ||
      (dev && values.origin("auto.create.topics.enable") == Origin::kDefault);
  kafka.default_partitions = static_cast<uint32_t>(values.integer("num.partitions"));
  kafka.min_session_ms = values.integer("group.min.session.timeout.ms");
  kafka.max_request_bytes = values.bytes("socket.request.max.bytes");
  kafka.max_connections = static_cast<uint64_t>(values.integer("max.connections"));
  kafka.max_idle_ms = values.integer("connections.max.idle.ms");
  return {};
}

/// A shell expands "~" in arguments, but nothing does in a file.
Result<void> check_data_dir(const OptionValues& values) {
  if (!values.has("data.dir")) return {};
  const std::string& path = values.text("data.dir");
  if (path.empty()) return located(values, "data.dir", "the path is empty");
  std::error_code ignored;
  const std::string& unparsed = values.find("data.dir")->unparsed;
  if (!unparsed.empty() && unparsed != path && std::filesystem::exists(unparsed, ignored)) {
    return located(values, "data.dir",
                   "the path is \"" + path + "\", but version 0.1.0 used the directory \"" +
                       unparsed +
                       "\", which exists; rename that directory, or write it in double quotes");
  }
  const bool is_unexpanded = path.starts_with('~') || path.find('$') != std::string::npos;
  if (is_unexpanded && !std::filesystem::exists(path, ignored)) {
    return located(values, "data.dir",
                   "\"~\" and variables are not expanded in \"" + path + "\"; write the full path");
  }
  return {};
}

// It may listen there; others take an interface's name for a host's.
bool is_anywhere(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return is_wildcard(host) || if_nametoindex(host.c_str()) != 0;
}

}  // namespace

OptionTable daemon_options() {
  OptionTable table = {
      {.name = "broker.id",
       .type = OptionType::kInteger,
       .unit = "N",
       .min = 1,
       .max = 1'000'000,
       .help = "this broker's ID, unique in its cluster; required, except with --dev (default 1)"},
      {.name = "data.dir",
       .type = OptionType::kString,
       .unit = "DIR",
       .help = "the data directory, formatted at first startup; required, except with --dev"},
      {.name = "listen",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .fallback = "127.0.0.1:7400",
       .help = "the address to listen on for clients"},
      {.name = "listen.peer",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .fallback = "127.0.0.1:7500",
       .help = "the address to listen on for other brokers"},
      {.name = "advertise",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .help = "the address advertised to clients (default: listen)"},
      {.name = "advertise.peer",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .help = "the address advertised to other brokers (default: listen.peer)"},
      {.name = "listen.kafka",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .help = "the address to listen on for Kafka clients (default: none; with --dev, "
               "127.0.0.1:9092 if that is free)"},
      {.name = "advertise.kafka",
       .type = OptionType::kString,
       .unit = "HOST:PORT",
       .help = "the address advertised to Kafka clients (default: listen.kafka)"},
      {.name = "seeds",
       .type = OptionType::kList,
       .unit = "HOST:PORT,…",
       .help = "peer addresses of other brokers; keep this set: a broker that is new, wiped, "
               "corrupt or moved needs it to find the cluster"},
      {.name = "security.allow.plaintext",
       .type = OptionType::kBool,
       .fallback = "false",
       .help = "allow listening on non-loopback addresses; traffic is neither encrypted nor "
               "authenticated"},
      {.name = "max.partitions",
       .type = OptionType::kInteger,
       .fallback = "100000",
       .min = 1,
       .max = 250'000,
       .help = "the number of partitions that all topics together can have; the controller's "
               "value applies"},
      bytes_option(
          "memory.budget", "4GiB", kMinMemoryBudget, 1024 * 1024 * kMiB,
          "memory that the broker divides among its cache, queues and replica rebuilds; the "
          "state of partitions and consumer groups comes on top"),
      bytes_option("tail.cache.bytes", "64MiB", kMiB, 64 * 1024 * kMiB,
                   "size of the in-memory cache of recent entries for readers; the default is at "
                   "most an eighth of memory.budget"),
      bytes_option("journal.file.bytes", "16MiB", 1 * kMiB, 1024 * kMiB, "size of a journal file"),
      bytes_option(
          "journal.max.bytes", "512MiB", 4 * kMiB + kLargestRequest, 64 * 1024 * kMiB,
          "total size of all journal files; at least four times journal.file.bytes plus 16MiB"),
      {.name = "checkpoint.syncfs",
       .type = OptionType::kBool,
       .fallback = "true",
       .help = "a checkpoint may flush many segments with one syncfs; turn this off if other "
               "programs write much to the same file system"},
      bytes_option("direct.write.bytes", "64KiB", 4096, 1024 * kMiB,
                   "a partition's appends in one group commit bypass the journal from this size; "
                   "raise it if the disk is fast and CPU time is scarce"),
      bytes_option("segment.bytes", "64MiB", 1 * kMiB, 1024 * kMiB,
                   "the size at which the broker starts a new segment"),
      bytes_option("disk.reserve.bytes", "64MiB", 0, 1024 * 1024 * kMiB,
                   "free disk space to reserve; the broker rejects writes that would use it"),
      bytes_option("max.message.bytes", "1MiB", 1024, kMaxBatchBytes,
                   "maximum size of a record batch; a topic can override it"),
      bytes_option("max.unpacked.bytes", "64MiB", 1024, 1024 * kMiB,
                   "maximum size of a compressed batch's records after unpacking; once a request "
                   "has unpacked this much, its other batches are refused"),
      {.name = "validate.compressed",
       .type = OptionType::kBool,
       .fallback = "true",
       .help = "unpack compressed batches and check their records before the append; false saves "
               "CPU time, but lets a faulty producer store batches that no consumer can read"},
      {.name = "feature.level.max",
       .type = OptionType::kInteger,
       .unit = "N",
       .min = kFirstFeatureLevel,
       .max = 1'000'000,
       .help = "keep the cluster's feature level from rising above this, so that an upgrade can be "
               "rolled back; one broker with this setting is enough (default: no limit)"},
      {.name = "clock.max.skew",
       .type = OptionType::kDuration,
       .fallback = "5s",
       .min = 1000,
       .max = 3'600'000,
       .help = "if this broker's clock differs from the other brokers' by more than this, it "
               "reports the skew and uses their time"},
      {.name = "disk.stall",
       .type = OptionType::kDuration,
       .fallback = "1s",
       .min = 50,
       .max = 600'000,
       .help = "the broker gives up its leaderships if a journal write takes longer than this, or "
               "another disk operation ten times as long"},
      {.name = "create.timeout",
       .type = OptionType::kDuration,
       .fallback = "10s",
       .min = 1000,
       .max = 3'600'000,
       .help = "if a partition is not created within this time, the controller creates it again on "
               "live brokers"},
      {.name = "replace.after",
       .type = OptionType::kDuration,
       .fallback = "10m",
       .min = 1000,
       .max = 7 * 24 * 3'600'000,
       .help =
           "if a broker is unreachable for this long, its replicas are rebuilt on other brokers"},
      {.name = "offsets.retention",
       .type = OptionType::kDuration,
       .fallback = "168h",
       .min = 1000,
       .max = 10 * 365 * 24 * int64_t{3'600'000},
       .help = "how long the committed offsets of a consumer group without members are kept"},
      {.name = "delete.grace",
       .type = OptionType::kDuration,
       .fallback = "10m",
       .min = 0,
       .max = 30 * 24 * int64_t{3'600'000},
       .help = "how long the records of a deleted topic stay on disk, unless disk space is low"},
      bytes_option("restore.max.bytes.per.second", "0", 0, int64_t{1} << 40,
                   "maximum rate at which this broker sends data to replicas that are being "
                   "rebuilt; 0: no limit"),
      bytes_option("restore.busy.bytes.per.second", "40MiB", 0, int64_t{1} << 40,
                   "while producers write to this broker, its outbound rebuild rate is limited to "
                   "this plus four times the produce rate; 0 disables this throttle"),
      {.name = "restore.concurrency",
       .type = OptionType::kInteger,
       .fallback = "16",
       .min = 1,
       .max = 10'000,
       .help = "maximum number of replicas rebuilt at a time on one broker; the controller's value "
               "applies"},
      {.name = "retention.ms",
       .type = OptionType::kInteger,
       .unit = "MS",
       .fallback = "604800000",
       .min = -1,
       .help = "records may be deleted this long after they were appended; a topic can override "
               "it; -1: no time limit",
       .takes_units_of = OptionType::kDuration},
      {.name = "retention.bytes",
       .type = OptionType::kInteger,
       .unit = "BYTES",
       .fallback = "-1",
       .min = -1,
       .help = "the oldest records of a partition may be deleted while it is larger than this; a "
               "topic can override it; -1: no size limit",
       .takes_units_of = OptionType::kBytes},
      bytes_option("disk.budget", "0", 0, int64_t{1} << 50,
                   "limit on the total size of this broker's partitions; above it, the oldest "
                   "records of the largest partitions are deleted from all replicas, regardless of "
                   "topic retention settings; 0: no limit"),
      {.name = "retention.check.interval",
       .type = OptionType::kDuration,
       .fallback = "5s",
       .min = 100,
       .max = 3'600'000,
       .help = "time between checks for records that retention can delete"},
      {.name = "scrub.interval",
       .type = OptionType::kDuration,
       .fallback = "7d",
       .min = 0,
       .max = 365 * 24 * int64_t{3'600'000},
       .help = "once per interval, the broker reads all segments to detect corruption and rewrites "
               "the journal; the reads use at most 16 MiB/s and a tenth of the disk's time; 0 "
               "disables scrubbing"},
      {.name = "auto.create.topics.enable",
       .type = OptionType::kBool,
       .fallback = "false",
       .help = "create a topic when a Kafka client first asks for it; true by default with --dev "
               "and in dev clusters"},
      {.name = "num.partitions",
       .type = OptionType::kInteger,
       .unit = "N",
       .fallback = "1",
       .min = 1,
       .max = 10'000,
       .help = "the partitions of a topic that a Kafka client creates without giving a number"},
      {.name = "group.min.session.timeout.ms",
       .type = OptionType::kInteger,
       .unit = "MS",
       .fallback = "6000",
       .min = 100,
       .max = 1'800'000,
       .help = "the shortest session timeout that a member of a classic Kafka group may ask for",
       .takes_units_of = OptionType::kDuration},
      bytes_option("socket.request.max.bytes", "100MiB", 1024, 1024 * kMiB,
                   "maximum size of a Kafka request; a larger one closes its connection"),
      {.name = "max.connections",
       .type = OptionType::kInteger,
       .unit = "N",
       .fallback = "10000",
       .min = 1,
       .max = INT32_MAX,
       .help = "maximum number of Kafka connections; never more than half of the open-file limit"},
      {.name = "connections.max.idle.ms",
       .type = OptionType::kInteger,
       .unit = "MS",
       .fallback = "600000",
       .min = 1000,
       .max = INT32_MAX,
       .help = "the broker closes a Kafka connection that has been idle for this long",
       .takes_units_of = OptionType::kDuration},
      {.name = "log.level",
       .type = OptionType::kChoice,
       .fallback = "info",
       .choices = {"debug", "info", "warn", "error"},
       .help = "the lowest level of messages logged to stderr"},
  };
  table = with_environment(std::move(table));
  table.push_back({.name = "config",
                   .flag = 'c',
                   .type = OptionType::kString,
                   .unit = "FILE",
                   .help = "read settings from this INI file",
                   .env = "STRANDLOG_CONFIG"});
  table.push_back({.name = "dev",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "run a single-broker cluster that initializes itself; data.dir defaults "
                           "to ./strandlog-dev"});
  table.push_back({.name = "accept-copied-directory",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help =
                       "let the replicas of a copied or restored data directory vote without "
                       "waiting for all other voters; if the copy is stale, acknowledged records "
                       "can be lost"});
  table.push_back({.name = "check-config",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "check the settings and exit with 0 if they are valid, 2 if not"});
  table.push_back({.name = "print-config",
                   .type = OptionType::kChoice,
                   .choices = {"default", "effective"},
                   .help = "print the settings and exit"});
  table.push_back({.name = "output",
                   .flag = 'o',
                   .type = OptionType::kChoice,
                   .fallback = "ini",
                   .choices = {"ini", "json", "md"},
                   .help = "the output format of --print-config"});
  table.push_back({.name = "version",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "print the version and exit"});
  table.push_back({.name = "help",
                   .flag = 'h',
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "print this help and exit"});
  return table;
}

Result<Settings> settings_from(const OptionValues& values) {
  Settings settings;
  BrokerConfig& broker = settings.broker;
  bool dev = values.flag("dev");
  if (!dev && !values.has("broker.id")) {
    return Error{Code::kInvalidArgument,
                 "broker.id is required: pass --broker.id N, or set it in the configuration file"};
  }
  if (!dev && !values.has("data.dir")) {
    return Error{Code::kInvalidArgument,
                 "data.dir is required: pass --data.dir DIR, or set it in the configuration file"};
  }
  broker.id =
      BrokerId{values.has("broker.id") ? static_cast<uint64_t>(values.integer("broker.id")) : 1};
  settings.data_dir = values.has("data.dir") ? values.text("data.dir") : "strandlog-dev";
  broker.found_alone = dev;
  broker.listen = values.text("listen");
  broker.listen_peer = values.text("listen.peer");
  broker.advertise = values.has("advertise") ? values.text("advertise") : broker.listen;
  broker.advertise_peer =
      values.has("advertise.peer") ? values.text("advertise.peer") : broker.listen_peer;
  broker.seeds = values.list("seeds");
  TRY(check_data_dir(values));
  TRY(check_addresses(values));
  TRY(read_kafka_settings(values, settings));
  broker.data_dir = settings.data_dir;
  for (const auto& [name, address] : {std::pair("advertise", broker.advertise),
                                      {"advertise.peer", broker.advertise_peer},
                                      {"advertise.kafka", broker.kafka.advertise}}) {
    if (!is_anywhere(address)) continue;
    return Error{Code::kInvalidArgument, "clients and brokers cannot connect to " + address +
                                             ": set " + name + " to an address of this machine"};
  }
  broker.max_message_bytes = static_cast<uint32_t>(values.bytes("max.message.bytes"));
  broker.max_unpacked_bytes = values.bytes("max.unpacked.bytes");
  broker.validates_compressed = values.flag("validate.compressed");
  broker.max_clock_skew_ms = values.duration("clock.max.skew").count();
  if (values.has("feature.level.max")) {
    broker.max_feature_level = static_cast<uint32_t>(values.integer("feature.level.max"));
  }
  settings.accepts_copied_directory = values.flag("accept-copied-directory");
  if (values.origin("accept-copied-directory") == Origin::kFile) {
    return located(values, "accept-copied-directory",
                   "give it as a flag for one start; in a file it would accept every later copy");
  }
  broker.disk_stall_ms = values.duration("disk.stall").count();
  broker.create_timeout_ms = values.duration("create.timeout").count();
  broker.replace_after_ms = values.duration("replace.after").count();
  broker.offsets_retention_ms = values.duration("offsets.retention").count();
  broker.delete_grace_ms = values.duration("delete.grace").count();
  broker.restore_bytes_per_second = values.bytes("restore.max.bytes.per.second");
  broker.restore_busy_bytes_per_second = values.bytes("restore.busy.bytes.per.second");
  broker.restore_concurrency = static_cast<uint32_t>(values.integer("restore.concurrency"));
  broker.retention_ms = values.integer("retention.ms");
  broker.retention_bytes = values.integer("retention.bytes");
  broker.retention_check_ms = values.duration("retention.check.interval").count();
  broker.disk_budget = values.bytes("disk.budget");
  broker.max_cluster_partitions = static_cast<uint32_t>(values.integer("max.partitions"));
  broker.scrub_interval_ms = values.duration("scrub.interval").count();
  apply_memory_budget(values.bytes("memory.budget"), broker);
  if (values.origin("tail.cache.bytes") != Origin::kDefault) {
    broker.store.tail_cache_bytes = values.bytes("tail.cache.bytes");
  }
  broker.store.journal_file_bytes = values.bytes("journal.file.bytes");
  broker.store.journal_prewrite_bytes = kMiB / 2;
  broker.store.may_flush_all = values.flag("checkpoint.syncfs");
  broker.store.direct_bytes = values.bytes("direct.write.bytes");
  broker.store.round_bytes =
      std::clamp<uint64_t>(broker.store.journal_file_bytes / 4, kMiB, 4 * kMiB);
  broker.store.journal_max_bytes = values.bytes("journal.max.bytes");
  broker.store.segment_bytes = values.bytes("segment.bytes");
  const uint64_t reserve = values.bytes("disk.reserve.bytes");
  broker.store.reserve_bytes = reserve;
  // Followers whose disks are full take what waits for a majority from half of their reserve. Were
  // it longer, the trim that is to free space could not be committed behind it.
  if (reserve > 0) {
    broker.uncommitted_bytes_group =
        std::min(broker.uncommitted_bytes_group, std::max(reserve / 4, uint64_t{1} << 20));
  }
  const auto least = static_cast<int64_t>(4 * broker.store.journal_file_bytes + kLargestRequest);
  if (broker.store.journal_max_bytes < static_cast<uint64_t>(least)) {
    return Error{Code::kInvalidArgument,
                 "journal.max.bytes is " + values.text("journal.max.bytes") + ", at least " +
                     option_text(OptionType::kBytes, least) + " is needed: four times " +
                     "journal.file.bytes (" + values.text("journal.file.bytes") + ") plus 16MiB"};
  }
  constexpr const char* kLevels[] = {"debug", "info", "warn", "error"};
  for (int i = 0; i < 4; ++i) {
    if (values.text("log.level") == kLevels[i]) settings.log_level = static_cast<LogLevel>(i);
  }
  return settings;
}

}  // namespace strandlog::broker
