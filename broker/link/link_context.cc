#include "broker/link/link_context.h"

#include "base/printable.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxLinkLines = 100, kMaxLinkLineBytes = 1000;
constexpr size_t kReportsPerStep = 1000;
constexpr uint32_t kLinkStepMs = 2000, kSourceStepMs = 30'000, kOwnReadWaitMs = 1000;
constexpr uint64_t kMinLinkFetchBytes = 64u << 10, kMaxLinkFetchBytes = 4u << 20;

TokenBucket::Rate link_rate(const LinkConfig& config) {
  const auto per_second = static_cast<double>(config.bytes_per_second);
  return {per_second, per_second / 4};
}

kafka::FetchResponse::Partition as_fetched(const wire::FetchAnswer::Item& item,
                                           const std::vector<Bytes>& runs, const GroupId& group,
                                           EntryHeader& first) {
  kafka::FetchResponse::Partition fetched;
  for (const wire::TransactionRange& range : item.aborted)
    fetched.aborted.push_back({range.producer, static_cast<int64_t>(range.first.value)});
  for (const Bytes& run : runs) {
    for_each_entry({run}, group, [&](const EntryView& entry) {
      const EntryHeader& header = entry.header;
      if (classify(header, entry.body) == EntryContent::kNothing) return true;
      if (fetched.records.pieces.empty()) first = header;
      fetched.records.pieces.push_back(
          header.kind == EntryKind::kLossMarker
              ? Bytes::take(
                    empty_batch(header.base_offset, static_cast<int32_t>(header.record_count)))
              : Bytes(run.owner(), entry.body));
      return true;
    });
  }
  return fetched;
}

}  // namespace

void add_link_line(std::vector<std::string>& lines, const std::string& line) {
  if (lines.size() >= kMaxLinkLines) return;
  std::string shown = printable(line.substr(0, kMaxLinkLineBytes));
  if (std::ranges::count(lines, shown) > 0) return;
  lines.push_back(lines.size() + 1 < kMaxLinkLines ? std::move(shown) : "and more");
}

void add_link_names(std::vector<std::string>& lines, const std::string& text,
                    const std::set<std::string>& names, const std::string& separator) {
  constexpr size_t kMaxLines = 5, kRoomForCount = 30;
  auto next = names.begin();
  for (size_t count = 1; count <= kMaxLines && next != names.end(); ++count) {
    std::string line = text + ": " + *next++;
    while (next != names.end() &&
           line.size() + separator.size() + next->size() + kRoomForCount < kMaxLinkLineBytes)
      line += separator + *next++;
    if (count == kMaxLines && next != names.end())
      line += ", and " + std::to_string(std::distance(next, names.end())) + " more";
    add_link_line(lines, line);
  }
}

Async<> LinkContext::confirm_catalog() {
  AWAIT_ASSIGN(const Index index, router.read_catalog_index());
  AWAIT_TRY(router.wait_for_catalog(index, kLinkStepMs));
  co_return {};
}

Async<> LinkContext::change(wire::ChangeLink transition) {
  LinkLock lock(is_changing);
  AWAIT_TRY(lock.acquire(*this));
  AWAIT_TRY(call(std::move(transition)));
  co_return {};
}

Task<std::vector<wire::CopyReport>> LinkContext::ask_leaders(wire::LinkStepRequest request) {
  request.catalog_index = catalog.applied().value;
  const RouteLimits limits{.timeout_ms = request.source.empty() ? kLinkStepMs : kSourceStepMs,
                           .batch = kReportsPerStep};
  return router.ask_leaders<wire::LinkStepAnswer>(std::move(request), limits);
}

Async<> LinkContext::ensure_coordinator(std::string group) {
  if (!catalog.topic_named(wire::kGroupsTopic)) {
    auto creating = call(wire::CreateTopicRequest{wire::kGroupsTopic, 1, 0, {}});
    const auto created = co_await creating;
    if (!created.ok() && created.error().code != Code::kConflict) co_return created.error();
    AWAIT_TRY(until([&] { return locator.coordinator_of(group).has_value(); },
                    turn.now.plus_ms(kLinkStepMs)));
  }
  co_return {};
}

Async<LinkContext::OwnRead> LinkContext::read_own(wire::TopicPartition where, Offset from,
                                                  uint32_t max_bytes) {
  wire::FetchRequest request{kOwnReadWaitMs, 1, max_bytes, {}};
  request.items.push_back({where, from, max_bytes});
  request.reads_compacted = request.lists_aborted = request.reads_large = request.reads_thinned =
      true;
  AWAIT_ASSIGN(const auto response, exchange({{}, std::move(request)}));
  const auto& item = std::get<wire::FetchAnswer>(response.answer).items.at(0);
  if (item.error) co_return Error{item.error->code, item.error->text};
  const CatalogPartition* partition = catalog.partition(where);
  if (partition == nullptr) co_return Error{Code::kNotFound, "the topic was deleted"};
  OwnRead read{{}, item.high_watermark};
  CO_ASSIGN(read.batches,
            fetched_batches(as_fetched(item, response.records, partition->group, read.first_entry),
                            from));
  if (read.batches.empty() && from < item.high_watermark)
    co_return Error{Code::kBusy, "its records here cannot be read now"};
  co_return read;
}

Async<OffsetContent> LinkContext::own_content(wire::TopicPartition where, Offset offset) {
  auto reading = read_own(where, offset, 1);
  const auto read = co_await reading;
  if (!read.ok() && (read.error().code == Code::kExpired || read.error().code == Code::kLost))
    co_return OffsetContent{};
  if (!read.ok()) co_return read.error();
  if (read->batches.empty()) co_return Error{Code::kBusy, "its last records are not committed"};
  co_return OffsetContent::at(offset, read->batches.front());
}

LinkContext::CopiedBatches& LinkContext::copied_batches(const Replica& leader) {
  CopiedBatches& known = batches_by_log[leader.spec.uid];
  if (known.term != leader.group->term())
    known = {leader.group->term(), leader.stored->next_offset};
  return known;
}

bool LinkContext::compacts(const TopicId& topic) const {
  const CatalogTopic* found = catalog.topic(topic);
  return found != nullptr && is_compacted(found->settings);
}

bool LinkContext::accepts_empty_tail(const TopicId& topic) const {
  const LinkRow* link = compacts(topic) ? link_of(catalog, *catalog.topic(topic)) : nullptr;
  return link != nullptr && link->accepts_empty_tails;
}

Async<> LinkContext::throttle() {
  constexpr int64_t kRereadLimitMs = 1000;
  while (config.links.bytes_per_second > 0) {
    const int64_t ms = fetched.wait_ms(turn.now, link_rate(config.links));
    if (ms == 0) break;
    AWAIT_TRY(pause(std::min(ms, kRereadLimitMs)));
  }
  co_return {};
}

void LinkContext::count_fetched(uint64_t bytes) {
  if (config.links.bytes_per_second > 0)
    fetched.take(turn.now, link_rate(config.links), static_cast<double>(bytes));
}

// Each fetcher has its response, and the entries that it has made of it.
uint32_t LinkContext::fetch_bytes() const {
  const LinkConfig& limits = config.links;
  const uint64_t all = std::min(limits.memory_bytes / 2,
                                limits.bytes_per_second > 0 ? limits.bytes_per_second : UINT64_MAX);
  return static_cast<uint32_t>(
      std::clamp<uint64_t>(all / (fetchers + 1), kMinLinkFetchBytes, kMaxLinkFetchBytes));
}

Async<> LinkLock::acquire(LinkContext& context, int64_t timeout_ms) {
  AWAIT_TRY(context.until([this] { return !is_held_; }, context.turn.now.plus_ms(timeout_ms)));
  is_held_ = is_own_ = true;
  co_return {};
}

}  // namespace strandlog::broker
