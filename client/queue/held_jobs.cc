#include "client/queue/held_jobs.h"

#include "base/record_batch.h"

namespace strandlog::client {
namespace {

constexpr int64_t kLongestUnpolledMs = 300'000;
constexpr size_t kMaxUnpackedJobBytes = 256u << 20;

std::optional<std::string> copy_of(const std::optional<ByteView>& bytes) {
  return bytes ? std::optional(std::string(text_of(*bytes))) : std::nullopt;
}

}  // namespace

void HeldJobs::add(Time asked, ByteView batch, const std::vector<wire::AcquiredRange>& acquired,
                   const Job& blank) {
  fetched_at_ = locked_at_ = asked;
  lock_ms_ = blank.lock_timeout.count();
  auto& ends = lock_ends_[blank.where];
  std::vector<uint8_t> scratch;
  const auto records = read_records(batch, kMaxUnpackedJobBytes, scratch);
  if (!records.ok()) return;
  for (const RecordView& record : *records) {
    const auto range = std::ranges::partition_point(
        acquired, [&](const auto& one) { return one.first.plus(one.count) <= record.offset; });
    if (range == acquired.end() || range->first > record.offset) continue;
    const auto offset = static_cast<int64_t>(record.offset.value);
    if (!waiting_.empty() && waiting_.back().offset >= offset &&
        waiting_.back().where == blank.where)
      continue;
    Job& job = waiting_.emplace_back(blank);
    job.offset = offset;
    job.timestamp_ms = record.timestamp_ms;
    job.key = copy_of(record.key);
    job.value = copy_of(record.value);
    for (const HeaderView& header : record.headers)
      job.headers.push_back({std::string(header.key), copy_of(header.value)});
    job.deliveries = range->deliveries;
    ends.insert_or_assign(ends.end(), offset, asked.plus_ms(lock_ms_));
  }
}

bool HeldJobs::holds_any(Time now) {
  for (auto at = lock_ends_.begin(); at != lock_ends_.end(); at = lock_ends_.erase(at)) {
    for (auto& ends = at->second; !ends.empty(); ends.erase(ends.begin())) {
      if (now < ends.begin()->second) return true;
    }
  }
  return false;
}

std::vector<Job> HeldJobs::take(Time now, size_t count, Acknowledgements& renewals) {
  if (now >= locked_at_.plus_ms(lock_ms_)) waiting_.clear();  // the process was paused
  std::vector<Job> jobs;
  for (; jobs.size() < count && !waiting_.empty(); waiting_.pop_front()) {
    const Job& job = jobs.emplace_back(std::move(waiting_.front()));
    if (now > locked_at_.plus_ms(lock_ms_ / 50))
      renewals[job.where][job.offset] = {AckKind::kRenew};
  }
  return jobs;
}

void HeldJobs::acknowledge(Time now, const Acknowledgements& all) {
  for (const auto& [where, kinds] : all) {
    auto& ends = lock_ends_[where];
    for (const auto& [offset, ack] : kinds) {
      if (ack.kind == AckKind::kRenew) {
        ends[offset] = now.plus_ms(lock_ms_);
      } else {
        ends.erase(offset);
      }
    }
  }
  if (!all.empty()) drop_unheld();
}

void HeldJobs::drop_unheld() {
  std::erase_if(waiting_,
                [this](const Job& job) { return !lock_ends_[job.where].contains(job.offset); });
}

Time HeldJobs::next_renewal() const {
  return waiting_.empty() ? kNoDeadline : locked_at_.plus_ms(lock_ms_ / 3);
}

Acknowledgements HeldJobs::renew(Time now) {
  Acknowledgements renewals;
  if (now < next_renewal()) return renewals;
  if (now >= std::min(fetched_at_.plus_ms(kLongestUnpolledMs), locked_at_.plus_ms(lock_ms_)))
    waiting_.clear();
  for (const Job& job : waiting_) renewals[job.where][job.offset] = {AckKind::kRenew};
  locked_at_ = now;
  acknowledge(now, renewals);
  return renewals;
}

void HeldJobs::drop(const AckFailures& failed) {
  for (const FailedAcknowledgement& one : failed) lock_ends_[one.where].erase(one.offset);
  drop_unheld();
}

}  // namespace strandlog::client
