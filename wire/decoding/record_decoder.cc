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

}  // namespace

std::optional<int32_t> schema_id_of(std::string_view field) {
  if (field.size() < kPrefixBytes || field.front() != 0) return std::nullopt;
  const auto id = static_cast<int32_t>(load_be<uint32_t>(view_of(field).data() + 1));
  return id > 0 ? std::optional(id) : std::nullopt;
}

std::optional<Decoded> RecordDecoder::decode(std::string_view field) {
  const std::optional<int32_t> id = schema_id_of(field);
  if (!id) return std::nullopt;
  const bool may_be_integer = field.size() == sizeof(int64_t);
  const Entry entry = find_or_load(*id, may_be_integer);
  if (!entry.schema.ok()) return Decoded{*id, entry.type, entry.schema.error()};
  auto text = (*entry.schema)->decode(field.substr(kPrefixBytes));
  if (!text.ok())
    text = with_context("cannot decode it with schema " + std::to_string(*id), text.error());
  if (text.ok() && may_be_integer && entry.is_new) {
    const std::lock_guard lock(mutex_);
    guesses_ = 0;
  }
  return Decoded{*id, entry.type, std::move(text)};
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

RecordDecoder::Entry RecordDecoder::find_or_load(int32_t id, bool may_be_integer) {
  std::unique_lock lock(mutex_);

  std::optional<Entry> known;
  if (const auto found = by_id_.find(id); found != by_id_.end()) {
    entries_.splice(entries_.end(), entries_, found->second);
    if (clock_.now() < found->second->expires) return *found->second;
    known = *found->second;
  }
  if (const auto allowed = may_download(may_be_integer); !allowed.ok())
    return known.value_or(Entry{id, "", allowed.error(), {}});
  lock.unlock();
  Entry entry = load(id);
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

RecordDecoder::Entry RecordDecoder::load(int32_t id) {
  const Time deadline = clock_.now().plus_ms(kMaxDownloadMs);
  const auto until_deadline = [&](const std::string& path) -> Result<std::string> {
    if (clock_.now() >= deadline) return Error{Code::kUnreachable, "a download took 15 s"};
    return download_(path);
  };
  const std::string name = "schema " + std::to_string(id);
  const auto registered = download_schema(until_deadline, id);
  if (!registered.ok()) {
    const Error& error = registered.error();
    return {id,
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
  return {id, type, std::move(schema), {}};
}

void RecordDecoder::keep(const Entry& entry) {
  const auto drop = [this](int32_t id) {
    const auto node = by_id_.extract(id);
    if (!node) return;
    cached_bytes_ -= node.mapped()->bytes();
    entries_.erase(node.mapped());
  };
  drop(entry.id);
  cached_bytes_ += entry.bytes();
  while (cached_bytes_ > kCacheBytes && !entries_.empty()) drop(entries_.front().id);
  by_id_[entry.id] = entries_.insert(entries_.end(), entry);
}

std::optional<Error> RecordDecoder::recent_failure() {
  const std::lock_guard lock(mutex_);
  return clock_.now() < failed_at_.plus_ms(kRecentMs) ? failure_ : std::nullopt;
}

}  // namespace strandlog::decoding
