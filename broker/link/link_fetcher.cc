#include "broker/link/link_fetcher.h"

#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLocateCheckMs = 100, kRelocateMs = 500, kRoutineLocateMs = 10'000;
constexpr int32_t kSourceWaitMs = 300;
constexpr size_t kPreparedPerFetch = 256, kPreparedAtOnce = 4;
// Every fetch names all partitions. So after one that brought little, it waits for more to gather.
constexpr uint64_t kSmallFetchBytes = 32u << 10;
constexpr int64_t kGatherMs = 20, kPartitionsPerGatherMs = 10;

}  // namespace

Async<> LinkFetcher::run() {
  for (Time located_at;;) {
    AWAIT_TRY(context_.pause(kLocateCheckMs));
    if (has_new_copies_ ||
        context_.turn.now >= located_at.plus_ms(has_failed_ ? kRelocateMs : kRoutineLocateMs)) {
      AWAIT_TRY(locate());
      located_at = context_.turn.now;
    }
  }
}

// Without the confirmation, a new leader whose catalog lags could append after a promotion.
Async<> LinkFetcher::locate() {
  PartitionCopies copies = copies_;
  has_failed_ = false;
  if (std::exchange(has_new_copies_, false)) {
    auto confirming = context_.confirm_catalog();
    if (const auto confirmed = co_await confirming; !confirmed.ok()) {
      has_new_copies_ = true;
      co_return {};
    }
  }
  std::set<std::string> topics;
  for (const auto& [where, copy] : copies) topics.insert(copy->name().topic);
  auto describing = client_.describe(std::move(topics));
  const auto view = co_await describing;
  if (view.ok()) view_ = *view;
  for (const auto& [where, copy] : copies) copy->locate(view);
  std::erase_if(streams_, [](const auto& one) { return one.second.is_done(); });
  for (const auto& [where, copy] : copies) {
    const std::string& address = copy->source_leader().address;
    has_failed_ |= address.empty();
    if (!address.empty() && !streams_.contains(address)) streams_.emplace(address, stream(address));
  }
  co_return {};
}

LinkFetcher::Copies LinkFetcher::led_by(const std::string& address,
                                        const wire::TopicPartition& first) const {
  Copies led;
  for (const auto& [where, copy] : copies_) {
    if (copy->source_leader().address == address) led.push_back(copy);
  }
  std::rotate(led.begin(), std::ranges::lower_bound(led, first, {}, &PartitionCopy::where),
              led.end());
  return led;
}

Async<> LinkFetcher::stream(std::string address) {
  for (NextFetch plan;;) {
    AWAIT_TRY(context_.throttle());
    AWAIT_TRY(prepare(led_by(address, plan.first)));
    const Copies copies = led_by(address, plan.first);
    if (copies.empty()) co_return {};
    AWAIT_ASSIGN(const uint64_t bytes, fetch(copies, plan));
    if (bytes < kSmallFetchBytes)
      AWAIT_TRY(context_.pause(kGatherMs + std::ssize(copies) / kPartitionsPerGatherMs));
  }
}

Async<> LinkFetcher::prepare(Copies copies) {
  std::erase_if(copies, [](const auto& copy) { return !copy->needs_preparing(); });
  copies.resize(std::min(copies.size(), kPreparedPerFetch));
  TaskGroup<> reads(kPreparedAtOnce);
  for (const auto& copy : copies) reads.add([&copy] { return copy->prepare(); });
  for (const auto& copy : copies) {
    auto reading = reads.next();
    if (const auto read = co_await reading; !read.ok()) copy->fail(read.error());
  }
  co_return {};
}

Async<uint64_t> LinkFetcher::fetch(Copies copies, NextFetch& plan) {
  std::vector<SourceClient::Wanted> wanted;
  for (const auto& copy : std::exchange(copies, {})) {
    auto next = copy->next_fetch();
    if (!next) continue;
    wanted.push_back(std::move(*next));
    copies.push_back(copy);
  }
  if (wanted.empty()) co_return uint64_t{0};
  auto fetching =
      client_.fetch(wanted, context_.fetch_bytes(),
                    std::exchange(plan.is_slow, false) ? SourceClient::kSlowReadMs : kSourceWaitMs);
  auto fetched = co_await fetching;
  if (!fetched.ok()) {
    for (const auto& copy : copies) fail(*copy, fetched.error());
    co_return uint64_t{0};
  }
  std::vector<std::pair<std::shared_ptr<PartitionCopy>, Offset>> refused;
  std::optional<wire::TopicPartition> starved;
  for (size_t i = 0; i < copies.size(); ++i) {
    kafka::FetchResponse::Partition& one = fetched->partitions[i];
    if (one.error == kafka::ErrorCode::kOffsetOutOfRange) {
      refused.emplace_back(copies[i], wanted[i].from);
      continue;
    }
    const bool has_more = one.last_stable_offset > static_cast<int64_t>(wanted[i].from.value);
    plan.is_slow |= has_more && fetched->bytes == 0;
    if (!starved && i > 0 && has_more && !has_whole_batch(one.records))
      starved = copies[i]->where();
    const bool had_room = !fetched->is_throttled && (i == 0 || fetched->bytes == 0);
    auto taking = copies[i]->take(wanted[i], std::move(one), fetched->connection, had_room);
    if (const auto taken = co_await taking; !taken.ok()) fail(*copies[i], taken.error());
  }
  plan.first = starved.value_or(copies[1 % copies.size()]->where());
  if (!refused.empty()) AWAIT_TRY(find_starts(std::move(refused)));
  co_return fetched->bytes;
}

Async<> LinkFetcher::find_starts(
    std::vector<std::pair<std::shared_ptr<PartitionCopy>, Offset>> refused) {
  std::vector<SourcePartition> names;
  names.reserve(refused.size());
  for (const auto& one : refused) names.push_back(one.first->name());
  auto listing = client_.list_offsets(view_, std::move(names), SourceClient::kEarliest);
  const SourceClient::Offsets starts = co_await listing;
  for (const auto& one : refused) {
    const auto start = starts.found.find(one.first->name());
    if (start == starts.found.end()) {
      fail(*one.first, *starts.error);
      continue;
    }
    auto taking = one.first->take_start(one.second, start->second);
    if (const auto taken = co_await taking; !taken.ok()) fail(*one.first, taken.error());
  }
  co_return {};
}

void LinkFetcher::fail(PartitionCopy& copy, const Error& why) {
  copy.fail(why);
  has_failed_ = true;
}

}  // namespace strandlog::broker
