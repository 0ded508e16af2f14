// What a request or a timeout makes of a transactional ID. Pure (ADR 53).
#pragma once

#include <functional>
#include <optional>

#include "base/result.h"
#include "wire/transaction/messages.h"

namespace strandlog::broker {

constexpr size_t kMaxTransactionPartitions = 10'000;
constexpr size_t kMaxTransactionGroups = 100;
/// For this long after an epoch has begun, a commit without a transaction can be retried.
constexpr int64_t kEarlyCommitMs = 5000;

struct TransactionContext {
  int64_t now_ms = 0;
  uint64_t catalog_index = 0;
  std::function<Result<int64_t>()> new_producer_id;
};

struct TransactionDecision {
  wire::TransactionState next;
  /// kFenced: an old epoch. kUnknownProducer: another producer ID. kConflict: the wrong phase.
  /// kBusy: the request may succeed later.
  std::optional<Error> error = {};
  /// The request must be decided again when the markers of `next` are written.
  bool must_wait = false;
};

/// An ID that the coordinator does not know has the phase kDead.
TransactionDecision decide_transaction(const wire::TransactionState& state,
                                       const wire::TransactionRequest& request,
                                       const TransactionContext& context);

/// The request is from the ID's producer, and its open transaction has all that the request names.
bool is_in_transaction(const wire::TransactionState& state,
                       const wire::TransactionRequest& request);

/// Aborts the open transaction and raises the epoch, so that its producer cannot go on with it.
wire::TransactionState aborted_by_force(wire::TransactionState state, int64_t now_ms);
/// After all markers are written.
wire::TransactionState completed(wire::TransactionState state, int64_t now_ms);

}  // namespace strandlog::broker
