// Named settings: one of a configuration by its Kafka name and text, as files and other programs
// have them.
#include <algorithm>

#include "base/compression.h"
#include "base/option_types.h"
#include "client/rpc/error.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"

namespace strandlog::client {
namespace {

template <class Config>
struct Named {
  const char* name;
  OptionType type;
  void (*put)(Config& config, const std::string& text, int64_t number);
  std::vector<std::string> choices = {};
  int64_t most = INT64_MAX;
};

template <class Config>
Result<void> put(const std::vector<Named<Config>>& table, Config& config, const std::string& name,
                 const std::string& value) {
  std::vector<std::string> names;
  for (const Named<Config>& one : table) {
    names.emplace_back(one.name);
    if (one.name != name) continue;
    Option option{.name = name, .type = one.type, .max = one.most, .choices = one.choices};
    if (one.type != OptionType::kInteger) option.min = 0;
    const auto number = parse_option_text(option, value);
    if (!number.ok()) return public_error(number.error());
    one.put(config, value, *number);
    return {};
  }
  return public_error(strandlog::Code::kInvalidArgument,
                      "there is no setting \"" + name + "\"" + did_you_mean(name, names));
}

constexpr auto kText = OptionType::kString;
constexpr auto kBytes = OptionType::kBytes;
constexpr auto kTime = OptionType::kDuration;
constexpr auto kBool = OptionType::kBool;
constexpr auto kChoice = OptionType::kChoice;

const std::vector<std::string> kLogLevels = {"debug", "info", "warn", "error", "off"};

const std::vector<Named<ClientConfig>> kOfClients = {
    {"bootstrap.servers", OptionType::kList,
     [](auto& c, const auto& text, int64_t) { c.servers = split_list(text); }},
    {"security.key.file", kText, [](auto& c, const auto& text, int64_t) { c.key_file = text; }},
    {"security.allow.plaintext", kBool,
     [](auto& c, const auto&, int64_t on) { c.allow_plaintext = on != 0; }},
    {"client.id", kText, [](auto& c, const auto& text, int64_t) { c.client_id = text; }},
    {"request.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.request_timeout = milliseconds(ms); }},
    {"log.level", kChoice,
     [](auto& c, const auto& text, int64_t) {
       c.log_level =
           static_cast<LogLevel>(std::ranges::find(kLogLevels, text) - kLogLevels.begin());
     },
     kLogLevels},
    {"connect.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.connect_timeout = milliseconds(ms); }}};

const std::vector<Named<ProducerConfig>> kOfProducers = {
    {"acks",
     kChoice,
     [](auto& c, const auto& text, int64_t) {
       c.acks = text == "0" ? Acks::kNone : text == "1" ? Acks::kLeader : Acks::kAll;
     },
     {"all", "-1", "1", "0"}},
    {"linger.ms", kTime, [](auto& c, const auto&, int64_t ms) { c.linger = milliseconds(ms); }},
    {"batch.size",
     kBytes,
     [](auto& c, const auto&, int64_t n) { c.batch_size = static_cast<uint32_t>(n); },
     {},
     UINT32_MAX},
    {"compression.type",
     kChoice,
     [](auto& c, const auto& text, int64_t) {
       for (uint8_t codec = 0; codec < kCodecCount; ++codec) {
         if (text == codec_name(Codec{codec})) c.compression = Compression{codec};
       }
     },
     {"none", "gzip", "snappy", "lz4", "zstd"}},
    {"buffer.memory", kBytes,
     [](auto& c, const auto&, int64_t n) { c.buffer_memory = static_cast<uint64_t>(n); }},
    {"max.request.size",
     kBytes,
     [](auto& c, const auto&, int64_t n) { c.max_request_size = static_cast<uint32_t>(n); },
     {},
     UINT32_MAX},
    {"max.message.bytes",
     kBytes,
     [](auto& c, const auto&, int64_t n) { c.max_message_bytes = static_cast<uint32_t>(n); },
     {},
     UINT32_MAX},
    {"request.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.request_timeout = milliseconds(ms); }},
    {"delivery.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.delivery_timeout = milliseconds(ms); }},
    {"max.block.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.max_block = milliseconds(ms); }},
    {"metadata.max.age.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.metadata_max_age = milliseconds(ms); }},
    {"transactional.id", kText,
     [](auto& c, const auto& text, int64_t) { c.transactional_id = text; }},
    {"transaction.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.transaction_timeout = milliseconds(ms); }},
    {"enable.idempotence", kBool,
     [](auto& c, const auto&, int64_t on) { c.enable_idempotence = on != 0; }}};

const std::vector<Named<ConsumerConfig>> kOfConsumers = {
    {"group.id", kText, [](auto& c, const auto& text, int64_t) { c.group_id = text; }},
    {"client.rack", kText, [](auto& c, const auto& text, int64_t) { c.client_rack = text; }},
    {"group.instance.id", kText,
     [](auto& c, const auto& text, int64_t) { c.group_instance_id = text; }},
    {"auto.offset.reset",
     kChoice,
     [](auto& c, const auto& text, int64_t) {
       c.auto_offset_reset = text == "none"                      ? OffsetReset::kNone
                             : text == "latest" || text == "end" ? OffsetReset::kEnd
                                                                 : OffsetReset::kStart;
     },
     {"earliest", "latest", "none", "start", "end"}},
    {"enable.auto.commit", kBool,
     [](auto& c, const auto&, int64_t on) { c.enable_auto_commit = on != 0; }},
    {"auto.commit.interval.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.auto_commit_interval = milliseconds(ms); }},
    {"session.timeout.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.session_timeout = milliseconds(ms); }},
    {"max.poll.interval.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.max_poll_interval = milliseconds(ms); }},
    {"metadata.max.age.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.metadata_max_age = milliseconds(ms); }},
    {"fetch.min.bytes",
     kBytes,
     [](auto& c, const auto&, int64_t n) { c.fetch_min_bytes = static_cast<uint32_t>(n); },
     {},
     UINT32_MAX},
    {"fetch.max.wait.ms", kTime,
     [](auto& c, const auto&, int64_t ms) { c.fetch_max_wait = milliseconds(ms); }},
    {"fetch.max.bytes",
     kBytes,
     [](auto& c, const auto&, int64_t n) { c.fetch_max_bytes = static_cast<uint32_t>(n); },
     {},
     UINT32_MAX},
    {"max.partition.fetch.bytes",
     kBytes,
     [](auto& c, const auto&, int64_t n) {
       c.max_partition_fetch_bytes = static_cast<uint32_t>(n);
     },
     {},
     UINT32_MAX},
    {"isolation.level",
     kChoice,
     [](auto& c, const auto& text, int64_t) {
       c.isolation_level = text == "read_committed" ? IsolationLevel::kReadCommitted
                                                    : IsolationLevel::kReadUncommitted;
     },
     {"read_committed", "read_uncommitted"}},
    {"enable.partition.eof", kBool,
     [](auto& c, const auto&, int64_t on) { c.enable_partition_eof = on != 0; }}};

}  // namespace

Result<void> set(ClientConfig& config, const std::string& name, const std::string& value) {
  return put(kOfClients, config, name, value);
}
Result<void> set(ProducerConfig& config, const std::string& name, const std::string& value) {
  return put(kOfProducers, config, name, value);
}
Result<void> set(ConsumerConfig& config, const std::string& name, const std::string& value) {
  return put(kOfConsumers, config, name, value);
}

}  // namespace strandlog::client
