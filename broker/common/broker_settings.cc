#include "broker/common/broker_settings.h"

#include "base/record_batch.h"
#include "broker/common/memory_budget.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kGiB = 1024 * kMiB;
constexpr int64_t kDayMs = 86'400'000;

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

Option text_option(std::string name, std::string unit, std::string help,
                   OptionType type = OptionType::kString) {
  return {.name = std::move(name), .type = type, .unit = std::move(unit), .help = std::move(help)};
}

// clang-format 14 breaks the fold expressions.
// clang-format off
/// `path` leads from BrokerConfig to a field, through pointers to members.
template <auto... path>
constexpr SettingUse bound_to(bool is_reloadable) {
  return {is_reloadable,
          [](BrokerConfig& config, int64_t value) {
            auto& field = (config .* ... .* path);
            field = static_cast<std::remove_reference_t<decltype(field)>>(value);
          },
          [](const BrokerConfig& config) { return static_cast<int64_t>((config .* ... .* path)); }};
}
// clang-format on
template <auto... path>
constexpr SettingUse at_startup() {
  return bound_to<path...>(false);
}
template <auto... path>
constexpr SettingUse reloadable() {
  return bound_to<path...>(true);
}
constexpr SettingUse kReadByCode{false, nullptr, nullptr};
constexpr SettingUse kReloadedByCode{true, nullptr, nullptr};

}  // namespace

const std::vector<BrokerSetting>& broker_settings() {
  using enum ConfigType;
  using store::StoreOptions;
  static const std::vector<BrokerSetting> table = {
      {{.name = "broker.id",
        .type = OptionType::kInteger,
        .unit = "N",
        .min = 1,
        .max = 1'000'000,
        .help = "this broker's ID, unique in its cluster; required, except with --dev (default 1)"},
       kReadByCode},
      {{.name = "broker.rack",
        .type = OptionType::kString,
        .unit = "NAME",
        .help = "this broker's rack or zone; a partition's replicas are kept in different racks, "
                "and consumers with the same client.rack read from this broker"},
       kReadByCode},
      {{.name = "data.dir",
        .type = OptionType::kString,
        .unit = "DIR",
        .help = "the data directory, formatted at first startup; required, except with --dev"},
       kReadByCode},
      {{.name = "listen",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .fallback = "127.0.0.1:7400",
        .help = "the address to listen on for clients"},
       kReadByCode},
      {{.name = "listen.peer",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .fallback = "127.0.0.1:7500",
        .help = "the address to listen on for other brokers"},
       kReadByCode},
      {{.name = "advertise",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .help = "the address advertised to clients (default: listen)"},
       kReadByCode},
      {{.name = "advertise.peer",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .help = "the address advertised to other brokers (default: listen.peer)"},
       kReadByCode},
      {{.name = "listen.kafka",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .help = "the address to listen on for Kafka clients, or a list of up to 8 NAME://HOST:PORT "
                "(default: none; with --dev, "
                "127.0.0.1:9092 if that is free)"},
       kReadByCode},
      {{.name = "advertise.kafka",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .help = "the address advertised to Kafka clients, or a list of NAME://HOST:PORT (default: "
                "listen.kafka)"},
       kReadByCode},
      {text_option("listener.security.protocol.map", "NAME:PROTOCOL,…",
                   "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL for a Kafka listener (default: its "
                   "name if that is a protocol, and otherwise as security.mode says)",
                   OptionType::kList),
       kReadByCode},
      {text_option("listener.ssl.certificate.location", "NAME:FILE,…",
                   "a Kafka listener's own ssl.certificate.location", OptionType::kList),
       kReadByCode},
      {text_option("listener.ssl.key.location", "NAME:FILE,…",
                   "a Kafka listener's own ssl.key.location", OptionType::kList),
       kReadByCode},
      {text_option("listener.ssl.key.password.location", "NAME:FILE,…",
                   "a Kafka listener's own ssl.key.password.location", OptionType::kList),
       kReadByCode},
      {text_option("listener.ssl.ca.location", "NAME:FILE,…",
                   "a Kafka listener's own ssl.ca.location", OptionType::kList),
       kReadByCode},
      {{.name = "listen.http",
        .type = OptionType::kString,
        .unit = "HOST:PORT",
        .help = "the address of the web console, metrics, probes and JSON API (default: none; with "
                "--dev, 127.0.0.1:7402 if that is free)"},
       kReadByCode},
      {{.name = "seeds",
        .type = OptionType::kList,
        .unit = "HOST:PORT,…",
        .help = "peer addresses of other brokers; keep this set: a broker that is new, wiped, "
                "corrupt or moved needs it to find the cluster"},
       kReadByCode},
      {{.name = "security.dir",
        .type = OptionType::kString,
        .unit = "DIR",
        .help = "this broker's folder from `strandlog security init`; it turns on encryption, "
                "logins and ACLs on all ports; changed files are reloaded"},
       kReadByCode},
      {{.name = "security.mode",
        .type = OptionType::kChoice,
        .fallback = "required",
        .choices = {"prepare", "switch", "required"},
        .help = "with security.dir: prepare and switch are the steps that secure a running "
                "plaintext cluster"},
       kReadByCode},
      {{.name = "super.users",
        .type = OptionType::kList,
        .unit = "USER,…",
        .help = "users to whom ACLs do not apply, in addition to the administrator of `strandlog "
                "security init`"},
       kReloadedByCode},
      {{.name = "ssl.certificate.location",
        .type = OptionType::kString,
        .unit = "FILE",
        .help = "the certificate chain of the Kafka and HTTP ports, in PEM (default: tls.pem in "
                "security.dir)"},
       kReadByCode},
      {{.name = "ssl.key.location",
        .type = OptionType::kString,
        .unit = "FILE",
        .help = "that certificate's key, in PEM (default: tls.key in security.dir)"},
       kReadByCode},
      {{.name = "ssl.ca.location",
        .type = OptionType::kString,
        .unit = "FILE",
        .help = "the authorities that sign client certificates; empty: clients are not asked for "
                "one (default: ca.pem in security.dir)"},
       kReadByCode},
      {text_option("ssl.key.password.location", "FILE",
                   "a file with the password of an encrypted ssl.key.location"),
       kReadByCode},
      {{.name = "ssl.principal.source",
        .type = OptionType::kChoice,
        .fallback = "subject",
        .choices = {"subject", "dns", "email", "uri"},
        .help = "what names the user of a client certificate: its subject, or its subject "
                "alternative names of one type"},
       kReadByCode},
      {text_option("ssl.principal.mapping.rules", "RULES",
                   "Kafka's rules that turn those names into a user name (default: the subject's "
                   "common name, or the first alternative name)"),
       kReadByCode},
      {{.name = "http.metrics.open",
        .type = OptionType::kBool,
        .fallback = "false",
        .help = "with security.dir: serve /metrics without a login and without TLS; it shows the "
                "names of topics and groups"},
       kReadByCode},
      {{.name = "security.allow.plaintext",
        .type = OptionType::kBool,
        .fallback = "false",
        .help = "allow listening on non-loopback addresses; traffic is neither encrypted nor "
                "authenticated"},
       kReadByCode},
      {{.name = "max.partitions",
        .type = OptionType::kInteger,
        .fallback = "100000",
        .min = 1,
        .max = 250'000,
        .help = "the number of partitions that all topics together can have; the controller's "
                "value applies"},
       reloadable<&BrokerConfig::max_cluster_partitions>()},
      {bytes_option(
           "memory.budget", "4GiB", kMinMemoryBudget, 1024 * kGiB,
           "memory that the broker divides among its cache, queues and replica rebuilds; the "
           "state of partitions and consumer groups comes on top"),
       kReadByCode},
      {bytes_option("tail.cache.bytes", "64MiB", kMiB, 64 * kGiB,
                    "size of the in-memory cache of recent entries for readers; the default is at "
                    "most an eighth of memory.budget"),
       kReadByCode},
      {bytes_option("journal.file.bytes", "16MiB", 1 * kMiB, kGiB, "size of a journal file"),
       at_startup<&BrokerConfig::store, &StoreOptions::journal_file_bytes>()},
      {bytes_option(
           "journal.max.bytes", "512MiB", 4 * kMiB + kLargestRequest, 64 * kGiB,
           "total size of all journal files; at least four times journal.file.bytes plus 16MiB"),
       at_startup<&BrokerConfig::store, &StoreOptions::journal_max_bytes>()},
      {{.name = "checkpoint.syncfs",
        .type = OptionType::kBool,
        .fallback = "true",
        .help = "a checkpoint may flush many segments with one syncfs; turn this off if other "
                "programs write much to the same file system"},
       at_startup<&BrokerConfig::store, &StoreOptions::may_flush_all>()},
      {bytes_option("direct.write.bytes", "64KiB", 4096, kGiB,
                    "a partition's appends in one group commit bypass the journal from this size; "
                    "raise it if the disk is fast and CPU time is scarce"),
       at_startup<&BrokerConfig::store, &StoreOptions::direct_bytes>()},
      {bytes_option("segment.bytes", "64MiB", 1 * kMiB, kGiB,
                    "the size at which the broker starts a new segment"),
       at_startup<&BrokerConfig::store, &StoreOptions::segment_bytes>(),
       {"log.segment.bytes", kInt}},
      {bytes_option("disk.reserve.bytes", "64MiB", 0, 1024 * kGiB,
                    "free disk space to reserve; the broker rejects producers' writes that would "
                    "use it, but replication can use most of it"),
       at_startup<&BrokerConfig::store, &StoreOptions::reserve_bytes>()},
      {bytes_option("max.message.bytes", "1048588", 1024, kMaxBatchBytes,
                    "maximum size of a record batch; a topic can override it"),
       reloadable<&BrokerConfig::max_message_bytes>(),
       {"message.max.bytes", kInt}},
      {bytes_option(
           "max.unpacked.bytes", "64MiB", 1024, kGiB,
           "maximum size of a compressed batch's records after unpacking; once a request "
           "has unpacked this much, its other batches are refused; a memory.budget below 1 "
           "GiB lowers it"),
       reloadable<&BrokerConfig::max_unpacked_bytes>()},
      {{.name = "validate.compressed",
        .type = OptionType::kBool,
        .fallback = "true",
        .help = "unpack compressed batches and check their records before the append; false saves "
                "CPU time, but lets a faulty producer store batches that no consumer can read"},
       reloadable<&BrokerConfig::validates_compressed>()},
      {{.name = "feature.level.max",
        .type = OptionType::kInteger,
        .unit = "N",
        .min = kFirstFeatureLevel,
        .max = 1'000'000,
        .help =
            "keep the cluster's feature level from rising above this, so that an upgrade can be "
            "rolled back; one broker with this setting is enough (default: no limit)"},
       at_startup<&BrokerConfig::max_feature_level>()},
      {{.name = "clock.max.skew",
        .type = OptionType::kDuration,
        .fallback = "5s",
        .min = 1000,
        .max = 3'600'000,
        .help = "if this broker's clock differs from the other brokers' by more than this, it "
                "reports the skew and uses their time"},
       at_startup<&BrokerConfig::max_clock_skew_ms>()},
      {{.name = "disk.stall",
        .type = OptionType::kDuration,
        .fallback = "1s",
        .min = 50,
        .max = 600'000,
        .help = "the broker gives up its leaderships if a journal write takes longer than this, or "
                "another disk operation ten times as long"},
       at_startup<&BrokerConfig::disk_stall_ms>()},
      {{.name = "create.timeout",
        .type = OptionType::kDuration,
        .fallback = "10s",
        .min = 1000,
        .max = 3'600'000,
        .help =
            "if a partition is not created within this time, the controller creates it again on "
            "live brokers"},
       reloadable<&BrokerConfig::create_timeout_ms>()},
      {{.name = "replace.after",
        .type = OptionType::kDuration,
        .fallback = "10m",
        .min = 1000,
        .max = 7 * kDayMs,
        .help =
            "if a broker is unreachable for this long, its replicas are rebuilt on other brokers"},
       reloadable<&BrokerConfig::replace_after_ms>()},
      {{.name = "offsets.retention",
        .type = OptionType::kDuration,
        .fallback = "168h",
        .min = 1000,
        .max = 3650 * kDayMs,
        .help = "how long the committed offsets of a consumer group without members are kept"},
       reloadable<&BrokerConfig::offsets_retention_ms>()},
      {{.name = "delete.topic.enable",
        .type = OptionType::kBool,
        .fallback = "true",
        .help = "allow the deletion of topics; the controller's value applies"},
       reloadable<&BrokerConfig::deletes_topics>(),
       {"delete.topic.enable", kBoolean}},
      {{.name = "delete.grace",
        .type = OptionType::kDuration,
        .fallback = "10m",
        .min = 0,
        .max = 30 * kDayMs,
        .help = "how long a deleted topic can be undeleted, unless disk space is low"},
       reloadable<&BrokerConfig::delete_grace_ms>()},
      {bytes_option("restore.max.bytes.per.second", "0", 0, int64_t{1} << 40,
                    "maximum rate at which this broker sends data to replicas that are being "
                    "rebuilt; 0: no limit"),
       reloadable<&BrokerConfig::restore_bytes_per_second>()},
      {bytes_option("restore.busy.bytes.per.second", "40MiB", 0, int64_t{1} << 40,
                    "while producers write to this broker, its outbound rebuild rate is limited to "
                    "this plus four times the produce rate; 0 disables this throttle"),
       reloadable<&BrokerConfig::restore_busy_bytes_per_second>()},
      {{.name = "restore.concurrency",
        .type = OptionType::kInteger,
        .fallback = "16",
        .min = 1,
        .max = 10'000,
        .help =
            "maximum number of replicas rebuilt at a time on one broker; the controller's value "
            "applies"},
       reloadable<&BrokerConfig::restore_concurrency>()},
      {{.name = "balance.enable",
        .type = OptionType::kBool,
        .fallback = "true",
        .help = "spread leaders and replicas evenly over brokers and racks; the controller's value "
                "applies, as for all balance settings"},
       reloadable<&BrokerConfig::balance, &BalanceConfig::is_enabled>()},
      {{.name = "balance.delay",
        .type = OptionType::kDuration,
        .fallback = "15s",
        .min = 1000,
        .max = kDayMs,
        .help = "how long a broker must be reachable before the balancer gives it work"},
       reloadable<&BrokerConfig::balance, &BalanceConfig::delay_ms>()},
      {{.name = "balance.hold",
        .type = OptionType::kDuration,
        .fallback = "10m",
        .min = 1000,
        .max = 365 * kDayMs,
        .help = "how long the balancer leaves a partition alone after a manual move or transfer"},
       reloadable<&BrokerConfig::balance, &BalanceConfig::hold_ms>()},
      {{.name = "balance.concurrency",
        .type = OptionType::kInteger,
        .unit = "N",
        .fallback = "4",
        .min = 1,
        .max = 1000,
        .help = "maximum number of balancing moves at a time to one broker, and from one broker; "
                "the restore settings limit their rate"},
       reloadable<&BrokerConfig::balance, &BalanceConfig::concurrency>()},
      {{.name = "retention.ms",
        .type = OptionType::kInteger,
        .unit = "MS",
        .fallback = "604800000",
        .min = -1,
        .help = "records may be deleted this long after they were appended; a topic can override "
                "it; -1: no time limit",
        .takes_units_of = OptionType::kDuration},
       reloadable<&BrokerConfig::retention_ms>(),
       {"log.retention.ms", kLong}},
      {{.name = "retention.bytes",
        .type = OptionType::kInteger,
        .unit = "BYTES",
        .fallback = "-1",
        .min = -1,
        .help = "the oldest records of a partition may be deleted while it is larger than this; a "
                "topic can override it; -1: no size limit",
        .takes_units_of = OptionType::kBytes},
       reloadable<&BrokerConfig::retention_bytes>(),
       {"log.retention.bytes", kLong}},
      {bytes_option(
           "disk.budget", "0", 0, int64_t{1} << 50,
           "limit on the total size of this broker's partitions; above it, the oldest "
           "records of the largest partitions are deleted from all replicas, regardless of "
           "topic retention settings, unless the balancer can move a replica away; 0: no limit"),
       reloadable<&BrokerConfig::disk_budget>()},
      {{.name = "retention.check.interval",
        .type = OptionType::kDuration,
        .fallback = "5s",
        .min = 100,
        .max = 3'600'000,
        .help = "time between checks for records that retention can delete"},
       reloadable<&BrokerConfig::retention_check_ms>()},
      {{.name = "log.cleaner.backoff.ms",
        .type = OptionType::kDuration,
        .unit = "ms",
        .fallback = "15s",
        .min = 100,
        .max = kDayMs,
        .help = "time between checks for partitions that need compaction"},
       reloadable<&BrokerConfig::cleaner, &CleanerConfig::backoff_ms>(),
       {"log.cleaner.backoff.ms", kLong}},
      {bytes_option(
           "log.cleaner.io.max.bytes.per.second", "128MiB", 0, int64_t{1} << 40,
           "maximum rate at which compaction reads and writes on this broker; 0: no limit"),
       reloadable<&BrokerConfig::cleaner, &CleanerConfig::bytes_per_second>()},
      {{.name = "transaction.max.timeout.ms",
        .type = OptionType::kDuration,
        .unit = "ms",
        .fallback = "15m",
        .min = 1000,
        .max = 7 * kDayMs,
        .help = "the longest transaction.timeout.ms that a producer may ask for"},
       reloadable<&BrokerConfig::transactions, &TransactionConfig::max_timeout_ms>(),
       {"transaction.max.timeout.ms", kInt}},
      {{.name = "transactional.id.expiration.ms",
        .type = OptionType::kDuration,
        .unit = "ms",
        .fallback = "7d",
        .min = 1000,
        .max = 3650 * kDayMs,
        .help = "how long the coordinator keeps a transactional ID that has no transaction"},
       reloadable<&BrokerConfig::transactions, &TransactionConfig::id_expiration_ms>()},
      {{.name = "scrub.interval",
        .type = OptionType::kDuration,
        .fallback = "7d",
        .min = 0,
        .max = 365 * kDayMs,
        .help =
            "once per interval, the broker reads all segments to detect corruption and rewrites "
            "the journal; the reads use at most 16 MiB/s and a tenth of the disk's time; 0 "
            "disables scrubbing"},
       at_startup<&BrokerConfig::scrub_interval_ms>()},
      {{.name = "auto.create.topics.enable",
        .type = OptionType::kBool,
        .fallback = "false",
        .help = "create a topic when a Kafka client first asks for it; true by default with --dev "
                "and in dev clusters"},
       reloadable<&BrokerConfig::kafka, &KafkaConfig::auto_creates_topics>(),
       {"auto.create.topics.enable", kBoolean}},
      {{.name = "num.partitions",
        .type = OptionType::kInteger,
        .unit = "N",
        .fallback = "1",
        .min = 1,
        .max = 10'000,
        .help = "the partitions of a topic that a Kafka client creates without giving a number"},
       reloadable<&BrokerConfig::kafka, &KafkaConfig::default_partitions>(),
       {"num.partitions", kInt}},
      {{.name = "group.min.session.timeout.ms",
        .type = OptionType::kInteger,
        .unit = "MS",
        .fallback = "6000",
        .min = 100,
        .max = 1'800'000,
        .help = "the shortest session timeout that a member of a classic Kafka group may ask for",
        .takes_units_of = OptionType::kDuration},
       reloadable<&BrokerConfig::kafka, &KafkaConfig::min_session_ms>(),
       {"group.min.session.timeout.ms", kInt}},
      {{.name = "group.initial.rebalance.delay.ms",
        .type = OptionType::kInteger,
        .unit = "MS",
        .fallback = "3000",
        .min = 0,
        .max = 1'800'000,
        .help = "how long an empty classic Kafka group waits for further members; 0 by default "
                "with --dev and in dev clusters",
        .takes_units_of = OptionType::kDuration},
       reloadable<&BrokerConfig::kafka, &KafkaConfig::initial_rebalance_delay_ms>(),
       {"group.initial.rebalance.delay.ms", kInt}},
      {bytes_option("socket.request.max.bytes", "100MiB", 1024, kGiB,
                    "maximum size of a Kafka request; a larger one closes its connection; at most "
                    "an eighth of memory.budget"),
       at_startup<&BrokerConfig::kafka, &KafkaConfig::max_request_bytes>(),
       {"socket.request.max.bytes", kInt}},
      {{.name = "max.connections",
        .type = OptionType::kInteger,
        .unit = "N",
        .fallback = "10000",
        .min = 1,
        .max = INT32_MAX,
        .help = "maximum number of Kafka connections; never more than half of the open-file limit"},
       at_startup<&BrokerConfig::kafka, &KafkaConfig::max_connections>(),
       {"max.connections", kInt}},
      {{.name = "connections.max.idle.ms",
        .type = OptionType::kInteger,
        .unit = "MS",
        .fallback = "600000",
        .min = 1000,
        .max = INT32_MAX,
        .help = "the broker closes a Kafka connection that has been idle for this long",
        .takes_units_of = OptionType::kDuration},
       reloadable<&BrokerConfig::kafka, &KafkaConfig::max_idle_ms>()},
      {{.name = "log.level",
        .type = OptionType::kChoice,
        .fallback = "info",
        .choices = {"debug", "info", "warn", "error"},
        .help = "the lowest level of messages logged to stderr"},
       kReloadedByCode},
      {{.name = "log.format",
        .type = OptionType::kChoice,
        .fallback = "text",
        .choices = {"text", "json"},
        .help = "json writes each log line as one JSON object"},
       kReloadedByCode},
  };
  return table;
}

}  // namespace strandlog::broker
