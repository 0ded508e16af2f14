#include "wire/decoding/record_decoder.h"

#include "base/bytes.h"
#include "base/endian.h"
#include "base/printable.h"
#include "wire/decoding/avro.h"
#include "wire/decoding/json_text.h"

namespace strandlog::decoding {
namespace {
constexpr size_t kPrefixBytes = 5;
constexpr int64_t kMaxDownloadMs = 15'000;  // of a schema with its references
// Most 64-bit integers look like a schema ID, and could cause a request for each record.
constexpr int kGuessesPerPause = 4;
constexpr int64_t kRecentMs = 25'000;

Error with_context(const std::string& context, const Error& error) {
  constexpr size_t kMaxReasonBytes = 400;
  return {error.code, context + ": " + printable(error.text.substr(0, kMaxReasonBytes))};
}

bool is_registry_failure(const Result<SchemaPtr>& schema) {
  return !schema.ok() &&
         (schema.error().code == Code::kUnreachable || schema.error().code == Code::kIo);
}

std::string guid_text(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) text += '-';
    const auto byte = static_cast<uint8_t>(bytes[i]);
    text += {kDigits[byte >> 4], kDigits[byte & 15]};
  }
  return text;
}

/// Takes an ID off the front of `bytes`, or with `may_be_guid` a one and a GUID.
std::optional<SchemaName> take_schema_name(std::string_view& bytes, bool may_be_guid) {
  constexpr size_t kGuidBytes = 16;
  if (const auto id = schema_id_of(bytes)) {
    bytes.remove_prefix(kPrefixBytes);
    return SchemaName{*id};
  }
  if (!may_be_guid || bytes.size() <= kGuidBytes || bytes.front() != 1) return std::nullopt;
  SchemaName name{0, guid_text(bytes.substr(1, kGuidBytes))};
  bytes.remove_prefix(1 + kGuidBytes);
  return name;
}

}  // namespace

std::optional<int32_t> schema_id_of(std::string_view field) {
  if (field.size() < kPrefixBytes || field.front() != 0) return std::nullopt;
  const auto id = static_cast<int32_t>(load_be<uint32_t>(view_of(field).data() + 1));
  return id > 0 ? std::optional(id) : std::nullopt;
}

std::optional<Decoded> RecordDecoder::decode(std::string_view field, const FieldSource& source) {
  std::string_view indexes = source.schema_header.value_or("");  // of a Protobuf message
  std::optional<SchemaName> name = take_schema_name(indexes, true);
  const bool is_in_header = name.has_value();
  const bool may_be_integer = !is_in_header && field.size() == sizeof(int64_t);
  if (!is_in_header) name = take_schema_name(field, false);
  if (!name) return std::nullopt;
  if (!source.topic.empty() && name->guid.empty())
    name->subject = std::string(source.topic) + (source.is_key ? "-key" : "-value");
  const Entry entry = find_or_load({*name, may_be_integer});
  if (entry.is_of_other_topics) return std::nullopt;
  if (!entry.schema.ok()) return Decoded{*name, entry.type, entry.schema.error()};
  std::string joined;
  if (is_in_header && entry.type == "PROTOBUF") {
    joined = (indexes.empty() ? std::string(1, '\0') : std::string(indexes)).append(field);
    field = joined;
  }
  auto text = (*entry.schema)->decode(field);
  if (!text.ok()) text = with_context("cannot decode it with " + name->text(), text.error());
  if (text.ok() && may_be_integer && entry.is_new) {
    const std::lock_guard lock(mutex_);
    guesses_ = 0;
  }
  return Decoded{*name, entry.type, std::move(text)};
}

Result<void> RecordDecoder::may_download(bool may_be_integer) {
  const Time now = clock_.now();
  if (failure_ && failure_->code == Code::kUnreachable && now < failed_at_.plus_ms(kPauseMs))
    return *failure_;
  if (!may_be_integer) return {};
  if (now >= guessed_at_.plus_ms(kPauseMs)) guesses_ = 0;
  if (guesses_ == kGuessesPerPause)
    return Error{Code::kNotFound, "it is probably an integer, so no schema was requested"};
  ++guesses_;
  guessed_at_ = now;
  return {};
}

RecordDecoder::Entry RecordDecoder::find_or_load(const Key& key) {
  const bool may_be_integer = key.second;
  std::unique_lock lock(mutex_);

  std::optional<Entry> known;
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    entries_.splice(entries_.end(), entries_, found->second);
    if (clock_.now() < found->second->expires) return *found->second;
    known = *found->second;
  }
  if (const auto allowed = may_download(may_be_integer); !allowed.ok())
    return known.value_or(Entry{key, "", allowed.error(), {}});
  lock.unlock();
  Entry entry = load(key);
  lock.lock();
  failure_.reset();
  has_downloaded_ |= entry.schema.ok();
  const bool denies_all =
      !has_downloaded_ && !may_be_integer && entry.schema.error().code == Code::kDenied;
  if (is_registry_failure(entry.schema) || denies_all) {
    failure_ = entry.schema.error();
    failed_at_ = clock_.now();
    if (known && known->schema.ok()) entry = *known;
  }

  entry.expires = clock_.now().plus_ms(entry.schema.ok() ? kRefreshMs : kRetryMs);
  keep(entry);
  entry.is_new = true;
  return entry;
}

RecordDecoder::Entry RecordDecoder::load(const Key& key) {
  const Time deadline = clock_.now().plus_ms(kMaxDownloadMs);
  const auto until_deadline = [&](const std::string& path) -> Result<std::string> {
    if (clock_.now() >= deadline) return Error{Code::kUnreachable, "a download took 15 s"};
    return download_(path);
  };
  const std::string name = key.first.text();
  const auto registered = download_schema(until_deadline, key.first);
  if (!registered.ok()) {
    const Error& error = registered.error();
    return {key,
            "",
            with_context(is_registry_failure(error) ? "cannot read the schema registry"
                                                    : "cannot get " + name + " from the registry",
                         error),
            {}};
  }
  const auto& [type, texts] = *registered;
  const Compiler compile = type == "AVRO"   ? compile_avro
                           : type == "JSON" ? compile_json_schema
                                            : protobuf_;
  auto schema = compile ? compile(texts)
                        : Error{Code::kUnsupported, "an embedded broker does not decode Protobuf"};
  if (!schema.ok()) schema = with_context("cannot use " + name, schema.error());
  const bool is_foreign =
      key.second && !key.first.subject.empty() && is_of_other_topics(until_deadline, key.first);
  return {key, type, std::move(schema), {}, false, is_foreign};
}

void RecordDecoder::keep(const Entry& entry) {
  const auto drop = [this](const Key& key) {
    const auto node = by_key_.extract(key);
    if (!node) return;
    cached_bytes_ -= node.mapped()->bytes();
    entries_.erase(node.mapped());
  };
  drop(entry.key);
  cached_bytes_ += entry.bytes();
  while (cached_bytes_ > kCacheBytes && !entries_.empty()) drop(entries_.front().key);
  by_key_[entry.key] = entries_.insert(entries_.end(), entry);
}

std::optional<Error> RecordDecoder::recent_failure() {
  const std::lock_guard lock(mutex_);
  return clock_.now() < failed_at_.plus_ms(kRecentMs) ? failure_ : std::nullopt;
}

}  // namespace strandlog::decoding
