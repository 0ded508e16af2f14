#include "broker/link/link_verifier.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kVerificationLeaseMs = 60'000;
constexpr int32_t kVerifyWaitMs = 1000;
constexpr size_t kVerifiedBytesPerTurn = 1u << 20;
constexpr size_t kBytesPerUnmatchedKey = 24;
constexpr int kVerifyAttempts = 30;  // of one read, before the next partition gets its turn

}  // namespace

void LinkVerifier::want(PartitionCopy& copy, uint64_t id) {
  if (id > copy.verification.id) copy.verification = {id};
  copy.verification.wanted_until = context_.turn.now.plus_ms(kVerificationLeaseMs);
  if (!running_ || running_->is_done()) running_.emplace(run());
}

bool LinkVerifier::is_due(const PartitionCopy& copy) const {
  const PartitionCopy::Verification& state = copy.verification;
  const Replica* leader = copy.replica();
  return leader && context_.turn.now < state.wanted_until && state.difference.empty() &&
         !copy.source_leader().address.empty() &&
         (!state.has_passed || state.position < leader->high_watermark);
}

Async<> LinkVerifier::run() {
  AWAIT_TRY(context_.pause(0));
  const PartitionCopies copies = copies_;
  for (const auto& one : copies) {
    if (!is_due(*one.second)) continue;
    auto verifying = verify(*one.second);
    const auto verified = co_await verifying;
    one.second->verification.error = verified.ok() ? "" : verified.error().text;
  }
  co_return {};
}

Async<> LinkVerifier::verify(PartitionCopy& copy) {
  PartitionCopy::Verification& state = copy.verification;
  const uint64_t records_before = state.records;
  const Offset end = copy.replica()->high_watermark;
  // The log start follows the source's, so a read below that one succeeds in a later pass.
  const Offset from = std::max(state.position, context_.replicas.log_start(*copy.replica()));
  LogComparison comparison(from, end, context_.compacts(copy.where().topic),
                           context_.config.links.memory_bytes / kBytesPerUnmatchedKey);
  state.has_begun = true;
  for (size_t unpacked = 0; !comparison.is_done();) {
    if (const auto side = comparison.needs()) {
      AWAIT_TRY(read_patiently(copy, comparison, *side, end));
    } else if (unpacked >= kVerifiedBytesPerTurn) {
      AWAIT_TRY(context_.pause(0));
      unpacked = 0;
    }
    if (!state.has_begun || !copy.replica() || context_.turn.now >= state.wanted_until)
      co_return {};
    CO_ASSIGN(const size_t bytes, comparison.step());
    unpacked += bytes;
    state.position = comparison.settled_end();
    state.records = records_before + comparison.settled_records();
    state.unsettled_records = comparison.is_done() ? 0 : comparison.unsettled_records();
  }
  state.has_passed = true;
  state.difference = comparison.difference();
  state.shifted_timestamps += comparison.shifted_timestamps();
  copy.needs_verification = !state.difference.empty();
  co_return {};
}

// A failure discards what the comparison knows of unmatched keys.
Async<> LinkVerifier::read_patiently(const PartitionCopy& copy, LogComparison& comparison,
                                     LogComparison::Side side, Offset end) {
  for (int attempt = 1;; ++attempt) {
    auto reading = read(copy, comparison, side, end);
    const Result<void> result = co_await reading;
    if (result.ok() || !is_retriable(result.error().code) || comparison.unsettled_records() == 0 ||
        attempt == kVerifyAttempts || !copy.replica())
      co_return result;
    AWAIT_TRY(context_.pause(kVerifyWaitMs));
  }
}

Async<> LinkVerifier::read(const PartitionCopy& copy, LogComparison& comparison,
                           LogComparison::Side side, Offset end) {
  const Offset from = comparison.position(side);
  if (side == LogComparison::kCopy) {
    AWAIT_ASSIGN(const auto own, context_.read_own(copy.where(), from, context_.fetch_bytes()));
    comparison.add(side, own.batches, own.end);
    co_return {};
  }
  AWAIT_TRY(context_.throttle());
  const SourceClient::Wanted wanted{copy.name(), copy.source_leader(), from};
  AWAIT_ASSIGN(const auto fetched,
               client_.fetch(std::vector(1, wanted), context_.fetch_bytes(),
                             from < end ? SourceClient::kSlowReadMs : kVerifyWaitMs));
  const kafka::FetchResponse::Partition& one = fetched.partitions.front();
  CO_TRY(check_source(one.error));
  if (one.last_stable_offset < 0) co_return {};
  const Offset stable_end{static_cast<uint64_t>(one.last_stable_offset)};
  CO_ASSIGN(const auto batches, fetched_batches(one, from));
  // If that is wrong, the copy's records there show as a difference.
  if (batches.empty() && from < stable_end && !fetched.is_throttled &&
      context_.accepts_empty_tail(copy.where().topic)) {
    comparison.skip_tail(side, stable_end);
    co_return {};
  }
  if (batches.empty() && from < std::max(end, stable_end))
    co_return Error{Code::kBusy,
                    "the source returns nothing at offset " + std::to_string(from.value)};
  comparison.add(side, batches, stable_end);
  co_return {};
}

}  // namespace strandlog::broker
