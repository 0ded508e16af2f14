// KeyReader: the public face of KeyQueries.
#include "client/keys/key_queries.h"
#include "client/rpc/error.h"
#include "client/rpc/settings.h"
#include "strandlog/keys.h"

namespace strandlog::client {
namespace {

Result<std::optional<ConsumedRecord>> latest_of(Result<KeyResult> result) {
  if (!result.ok()) return result.error();
  if (result->records.empty()) return std::optional<ConsumedRecord>();
  return std::optional(std::move(result->records.front()));
}

Result<KeyHistory> history_of(Result<KeyResult> result) {
  if (!result.ok()) return result.error();
  const wire::ReadKeysAnswer::Item& item = result->item;
  const auto number = [](Offset offset) { return static_cast<int64_t>(offset.value); };
  KeyHistory page{std::move(result->records), number(item.next), item.is_end,
                  number(item.log_start), number(item.compacted_to)};
  if (!item.loss || item.loss->is_accepted) return page;
  page.next = number(item.loss->begin);
  page.is_end = false;
  if (!page.records.empty()) return page;
  return public_error(strandlog::Code::kLost,
                      partition_text(result->where) + " has lost offsets " +
                          std::to_string(item.loss->begin.value) + " to " +
                          std::to_string(item.loss->end.value) +
                          ", which may have had records of the key: see `strandlog health`");
}

Result<KeyQuery> history_query(std::string topic, std::string key, int64_t from, uint32_t limit) {
  TRY(check({{"from", from, 0, INT64_MAX}, {"limit", limit, 1, UINT32_MAX}}));
  return KeyQuery{std::move(topic),
                  {{}, std::move(key), limit, Offset{static_cast<uint64_t>(from)}}};
}

}  // namespace

class STRANDLOG_HIDDEN KeyReader::Impl {
 public:
  Impl(std::shared_ptr<void> client, Runtime& runtime, milliseconds request_timeout,
       milliseconds timeout)
      : client_(std::move(client)), queries_(runtime, request_timeout, timeout) {}

  KeyQueries& queries() { return queries_; }

 private:
  std::shared_ptr<void> client_;
  KeyQueries queries_;
};

Result<KeyReader> Client::key_reader(milliseconds timeout) {
  if (impl_->runtime.is_forked()) return forked_error();
  TRY(check({{"timeout", timeout.count(), 1, kLongestMs}}));
  return KeyReader(impl_->runtime.handle_to(std::make_shared<KeyReader::Impl>(
      impl_, impl_->runtime, impl_->config.request_timeout, timeout)));
}

KeyReader::KeyReader(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
KeyReader::KeyReader(KeyReader&&) noexcept = default;
KeyReader& KeyReader::operator=(KeyReader&&) noexcept = default;
KeyReader::~KeyReader() = default;

Result<std::optional<ConsumedRecord>> KeyReader::get(std::string topic, std::string key) {
  return latest_of(impl_->queries().ask({std::move(topic), {{}, std::move(key)}}));
}

Result<void> KeyReader::get(std::string topic, std::string key, GetCallback done) {
  return impl_->queries().submit({std::move(topic), {{}, std::move(key)}},
                                 [done = std::move(done)](Result<KeyResult> result) {
                                   if (done) done(latest_of(std::move(result)));
                                 });
}

Result<KeyHistory> KeyReader::history(std::string topic, std::string key, int64_t from,
                                      uint32_t limit) {
  ASSIGN(KeyQuery query, history_query(std::move(topic), std::move(key), from, limit));
  return history_of(impl_->queries().ask(std::move(query)));
}

Result<void> KeyReader::history(std::string topic, std::string key, int64_t from, uint32_t limit,
                                HistoryCallback done) {
  ASSIGN(KeyQuery query, history_query(std::move(topic), std::move(key), from, limit));
  return impl_->queries().submit(std::move(query),
                                 [done = std::move(done)](Result<KeyResult> result) {
                                   if (done) done(history_of(std::move(result)));
                                 });
}

}  // namespace strandlog::client
