#include "broker/link/end_comparison.h"

#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kCompareEndsMs = 20'000, kRememberEqualEndMs = 600'000;
constexpr int32_t kLastRecordWaitMs = 1000;
constexpr size_t kOwnEndsAtOnce = 8;
// Only the first batch of each partition counts, so the limit grows only for those that need it.
constexpr uint32_t kFirstEndBytes = 4u << 10, kLastEndBytes = 2u << 20, kEndBytesFactor = 8;

Error has_more_records(std::optional<Offset> from = {}) {
  return {Code::kConflict, "it has records that the source lacks" +
                               (from ? ", from offset " + std::to_string(from->value) : "")};
}

}  // namespace

Async<> EndComparison::run(SourceClient& client, SharedView view,
                           std::vector<wire::CopyReport>& reports) {
  const Time deadline = context_.turn.now.plus_ms(kCompareEndsMs);
  std::vector<Item> items;
  std::vector<SourcePartition> partitions;
  for (wire::CopyReport& report : reports) {
    if (report.end < 0)
      continue;  // without an end, the controller could not compare the topic's digest
    auto item = begin(*view, report);
    if (!item.ok()) {
      finish({&report, {}}, item.error());
      continue;
    }
    report.is_pending = true;
    report.problem = "its end is not compared yet";
    partitions.push_back(item->wanted.partition);
    items.push_back(std::move(*item));
  }
  auto listing = client.list_offsets(view, std::move(partitions), SourceClient::kLatest);
  const SourceClient::Offsets ends = co_await listing;
  items = check_lengths(std::move(items), ends);
  AWAIT_TRY(read_own_records(items, deadline.plus_ms(-kCompareEndsMs / 2)));
  std::map<std::string, std::vector<Item>> by_leader;
  for (Item& item : items) by_leader[item.wanted.leader.address].push_back(std::move(item));
  std::list<Async<>> leaders;
  for (auto& one : by_leader)
    leaders.push_back(compare_records(client, std::move(one.second), deadline));
  for (auto& comparing : leaders) AWAIT_TRY(std::move(comparing));
  co_return {};
}

void EndComparison::forget_old() {
  std::erase_if(equal_, [this](const auto& one) { return one.second.until <= context_.turn.now; });
}

Result<EndComparison::Item> EndComparison::begin(const SourceView& view,
                                                 wire::CopyReport& report) const {
  const Replica* leader = context_.locator.leading(report.where).replica;
  if (!leader || !leader->group->committed_in_term())
    return Error{Code::kNoLeader, "its leader here is changing"};
  const Offset end = leader->stored->next_offset;
  if (leader->stable().end != end || std::cmp_not_equal(end.value, report.end))
    return Error{Code::kBusy, "it is being written here, or has an open transaction"};
  Item item{&report, {source_partition(context_.catalog, report.where), {}, end}};
  ASSIGN(item.wanted.leader, view.leader_of(item.wanted.partition));
  if (context_.replicas.log_start(*leader) < end) item.wanted.from = end.previous();
  return item;
}

std::vector<EndComparison::Item> EndComparison::check_lengths(std::vector<Item> items,
                                                              const SourceClient::Offsets& ends) {
  std::erase_if(items, [&](const Item& item) {
    const Offset end{static_cast<uint64_t>(item.report->end)};
    const auto theirs = ends.found.find(item.wanted.partition);
    const auto known = equal_.find(item.report->where);
    if (theirs == ends.found.end()) {
      finish(item, ends.error.value_or(Error{}));
    } else if (theirs->second < end) {
      finish(item, has_more_records(theirs->second));
    } else if (item.wanted.from == end ||
               (known != equal_.end() && known->second.end == item.report->end &&
                known->second.source_topic == item.wanted.leader.topic)) {
      finish(item, true);
    }
    return !item.report->is_pending;
  });
  return items;
}

Async<> EndComparison::read_own_records(std::vector<Item>& items, Time deadline) {
  TaskGroup<OffsetContent> reads(kOwnEndsAtOnce);
  for (const Item& item : items)
    reads.add([this, &item] { return context_.own_content(item.report->where, item.wanted.from); });
  std::vector<Item> read;
  for (size_t i = 0; i < items.size() && context_.turn.now < deadline; ++i) {
    auto reading = reads.next();
    const Result<OffsetContent> ours = co_await reading;
    if (ours.ok()) read.push_back({items[i].report, items[i].wanted, *ours});
    if (!ours.ok()) finish(items[i], ours.error());
  }
  items = std::move(read);
  co_return {};
}

// The first partition of a fetch gets a whole batch of any size, so each fetch makes progress.
Async<> EndComparison::compare_records(SourceClient& client, std::vector<Item> items,
                                       Time deadline) {
  for (uint32_t bytes = kFirstEndBytes; !items.empty() && context_.turn.now < deadline;) {
    std::vector<SourceClient::Wanted> wanted;
    wanted.reserve(items.size());
    for (const Item& item : items) wanted.push_back(item.wanted);
    const uint32_t limit = context_.fetch_bytes();
    auto fetching = client.fetch(std::move(wanted), limit, kLastRecordWaitMs, bytes);
    const auto fetched = co_await fetching;
    for (size_t i = 0; i < items.size(); ++i) {
      if (!fetched.ok()) {
        finish(items[i], fetched.error());
      } else if (const auto& one = fetched->partitions[i]; one.error != kafka::ErrorCode::kNone ||
                                                           has_whole_batch(one.records) ||
                                                           (i == 0 && !fetched->is_throttled)) {
        finish(items[i], match(items[i], one));
      }
    }
    const size_t done =
        std::erase_if(items, [](const Item& item) { return !item.report->is_pending; });
    if (done < limit / bytes / 2) bytes = std::min(bytes * kEndBytesFactor, kLastEndBytes);
  }
  co_return {};
}

Result<bool> EndComparison::match(const Item& item,
                                  const kafka::FetchResponse::Partition& fetched) const {
  const bool is_compacted = context_.compacts(item.report->where.topic);
  OffsetContent theirs;
  if (fetched.error != kafka::ErrorCode::kOffsetOutOfRange) {
    TRY(check_source(fetched.error));
    ASSIGN(const auto batches, fetched_batches(fetched, item.wanted.from));
    if (batches.empty()) return Error{Code::kBusy, "the source has returned no record"};
    ASSIGN(theirs, OffsetContent::at(item.wanted.from, batches.front()));
    if (theirs.kind == OffsetContent::Kind::kSkipped && !is_compacted)
      return has_more_records(batches.front().begin());
  }
  const OffsetContent::Match found = item.ours.match(theirs, is_compacted);
  if (found == OffsetContent::Match::kDifferent) return has_more_records();
  return found == OffsetContent::Match::kEqual;
}

void EndComparison::finish(const Item& item, const Result<bool>& result) {
  wire::CopyReport& report = *item.report;
  report.is_pending = false;
  report.is_checked = result.ok() && *result;
  report.needs_verification = result.ok() && !*result;
  report.has_diverged = !result.ok() && result.error().code == Code::kConflict;
  report.problem = result.ok() ? "" : result.error().text;
  if (report.needs_verification)
    report.problem =
        "its last record was deleted on one side, and the source may lack some of this topic";
  if (report.is_checked && !item.wanted.leader.topic.is_nil())
    equal_[report.where] = {item.wanted.leader.topic, report.end,
                            context_.turn.now.plus_ms(kRememberEqualEndMs)};
}

}  // namespace strandlog::broker
