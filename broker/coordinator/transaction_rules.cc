#include "broker/coordinator/transaction_rules.h"

#include <algorithm>
#include <set>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {

using TransactionStep = wire::TransactionRequest::Action;
using wire::TransactionPhase;
using wire::TransactionRequest;
using wire::TransactionState;

// No producer gets a higher epoch, so that an abort can always raise it once more.
constexpr int16_t kLastProducerEpoch = wire::kRetiredEpoch - 1;

bool is_owner(const TransactionState& state, const TransactionRequest& request) {
  return state.phase != TransactionPhase::kDead && request.producer == state.producer &&
         request.epoch == state.epoch && state.epoch <= kLastProducerEpoch;
}

Error not_owner(const TransactionState& state, const TransactionRequest& request) {
  const std::string id = "transactional ID \"" + state.id + "\"";
  if (state.phase == TransactionPhase::kDead)
    return {Code::kUnknownProducer, id + " has expired or was never initialized"};
  if (state.has_retired_producer())
    return {Code::kFenced,
            "a forced recovery has fenced the producer of " + id + ": start a new one"};
  const bool has_committed = state.phase == TransactionPhase::kPrepareCommit ||
                             state.phase == TransactionPhase::kCompleteCommit;
  if (request.producer == state.previous_producer && request.epoch == state.previous_epoch &&
      has_committed)
    return {Code::kFenced, "the transaction of " + id + " was committed"};
  if (request.producer == state.previous_producer && request.epoch == state.previous_epoch)
    return {Code::kFenced,
            "the transaction of " + id + " was aborted, by its timeout or on request"};
  return {Code::kFenced, "another producer has taken over " + id};
}

Error wrong_phase(const TransactionState& state, const std::string& what) {
  return {Code::kConflict,
          what + ": transactional ID \"" + state.id + "\" is in state " + name_of(state.phase)};
}

template <class T>
void add_sorted(std::vector<T>& to, const std::vector<T>& added) {
  to.insert(to.end(), added.begin(), added.end());
  std::sort(to.begin(), to.end());
  to.erase(std::unique(to.begin(), to.end()), to.end());
}

TransactionDecision decide_init(const TransactionState& state, const TransactionRequest& request,
                                const TransactionContext& context) {
  const bool is_known = state.phase != TransactionPhase::kDead;
  const bool continues = is_known && request.producer >= 0;
  const bool is_previous = continues && request.producer == state.previous_producer &&
                           request.epoch == state.previous_epoch;
  if (continues && !is_previous && !is_owner(state, request))
    return {state, not_owner(state, request)};
  if (state.is_prepared()) return {state, {}, true};

  const bool is_open = state.phase == TransactionPhase::kOngoing;
  TransactionState next = is_open ? aborted_by_force(state, context.now_ms) : state;
  next.previous_producer = continues ? request.producer : -1;
  next.previous_epoch = continues ? request.epoch : int16_t{-1};
  if (is_open) return {next, {}, true};

  const int raised = state.epoch + (is_previous || is_mutant(Mutant::kFencingKeepsEpoch) ? 0 : 1);
  if (is_known && raised <= kLastProducerEpoch) {
    next.epoch = static_cast<int16_t>(raised);
  } else {
    const auto producer = context.new_producer_id();
    if (!producer.ok()) return {state, producer.error()};
    next.producer = *producer;
    next.epoch = 0;
  }
  next.phase = TransactionPhase::kEmpty;
  next.number = 0;
  next.timeout_ms = request.timeout_ms;
  next.updated_ms = context.now_ms;
  return {next};
}

TransactionDecision decide_add(const TransactionState& state, const TransactionRequest& request,
                               const TransactionContext& context) {
  const bool is_open = state.phase == TransactionPhase::kOngoing;
  if (request.number != 0 &&
      (is_open ? request.number != state.number : request.number <= state.number))
    return {state,
            wrong_phase(state, "transaction " + std::to_string(request.number) + " is not open")};
  if (state.is_prepared()) return {state, {}, true};
  TransactionState next = state;
  if (!is_open) {
    next.phase = TransactionPhase::kOngoing;
    // The time keeps serials rising after a forced recovery has lost the latest state.
    next.serial = std::max(state.serial + 1, static_cast<uint64_t>(context.now_ms) * 1000);
    next.number = request.number;
    next.started_ms = context.now_ms;
    next.previous_producer = -1;
    next.previous_epoch = -1;
  }
  add_sorted(next.partitions, request.partitions);
  add_sorted(next.groups, request.groups);
  if (next.partitions.size() > kMaxTransactionPartitions ||
      next.groups.size() > kMaxTransactionGroups)
    return {state, Error{Code::kTooLarge,
                         "a transaction can have at most 10000 partitions and 100 groups"}};
  next.catalog_index = std::max(state.catalog_index, context.catalog_index);
  next.updated_ms = context.now_ms;
  return {next};
}

TransactionDecision decide_end(const TransactionState& state, const TransactionRequest& request,
                               int64_t now_ms) {
  const bool commits = request.action == TransactionStep::kCommit;
  const auto prepared =
      commits ? TransactionPhase::kPrepareCommit : TransactionPhase::kPrepareAbort;
  const auto complete =
      commits ? TransactionPhase::kCompleteCommit : TransactionPhase::kCompleteAbort;
  const bool is_latest = request.number == 0 || request.number == state.number;
  if (is_latest && state.phase == TransactionPhase::kOngoing) {
    TransactionState next = state;
    next.phase = prepared;
    next.updated_ms = now_ms;
    return {next};
  }
  const bool is_repeated = state.phase == prepared || state.phase == complete;
  if (is_latest && (is_repeated || (!commits && state.phase == TransactionPhase::kEmpty)))
    return {state};
  return {state, wrong_phase(state, commits ? "cannot commit" : "cannot abort")};
}

// The response names the producer ID and epoch of the next transaction.
TransactionDecision with_usable_epoch(const TransactionState& state, TransactionState next,
                                      const TransactionContext& context) {
  if (next.epoch <= kLastProducerEpoch) return {next};
  if (next.is_prepared()) return {next, {}, true};  // the markers need the old producer ID
  const auto producer = context.new_producer_id();
  if (!producer.ok()) return {state, producer.error()};
  next.producer = *producer;
  next.epoch = 0;
  return {next};
}

// Right after its previous request to the coordinator, the Java producer can send a commit ahead
// of the transaction's batches. After a retriable error, it sends them first.
Error nothing_to_commit(const TransactionState& state, int64_t now_ms) {
  if (now_ms - state.updated_ms < kEarlyCommitMs)
    return {Code::kBusy, "no write of the transaction has arrived yet: retry"};
  return wrong_phase(state, "cannot commit");
}

// KIP-890. An abort raises the epoch also without a transaction, whose first batch may be late.
TransactionDecision decide_end_of_epoch(const TransactionState& state,
                                        const TransactionRequest& request,
                                        const TransactionContext& context) {
  const bool commits = request.action == TransactionStep::kCommit;
  const auto prepared =
      commits ? TransactionPhase::kPrepareCommit : TransactionPhase::kPrepareAbort;
  const auto complete =
      commits ? TransactionPhase::kCompleteCommit : TransactionPhase::kCompleteAbort;
  const bool is_repeated = request.producer == state.previous_producer &&
                           request.epoch == state.previous_epoch &&
                           (state.phase == prepared || state.phase == complete);
  if (is_repeated) return with_usable_epoch(state, state, context);
  if (!is_owner(state, request)) return {state, not_owner(state, request)};
  if (state.is_prepared()) return {state, {}, true};
  const bool is_open = state.phase == TransactionPhase::kOngoing;
  if (commits && !is_open) return {state, nothing_to_commit(state, context.now_ms)};
  TransactionState next = state;
  next.phase = is_open ? prepared : complete;
  next.previous_producer = state.producer;
  next.previous_epoch = state.epoch;
  ++next.epoch;
  next.updated_ms = context.now_ms;
  return with_usable_epoch(state, std::move(next), context);
}

}  // namespace

TransactionDecision decide_transaction(const TransactionState& state,
                                       const TransactionRequest& request,
                                       const TransactionContext& context) {
  if (request.action == TransactionStep::kInit) return decide_init(state, request, context);
  if (request.action == TransactionStep::kTerminate) {
    if (state.phase == TransactionPhase::kOngoing) return {aborted_by_force(state, context.now_ms)};
    if (state.phase == TransactionPhase::kPrepareAbort) return {state};
    if (state.phase == TransactionPhase::kDead) return {state, not_owner(state, request)};
    return {state, wrong_phase(state, "no transaction is open")};
  }
  if (request.raises_epoch) return decide_end_of_epoch(state, request, context);
  if (!is_owner(state, request)) return {state, not_owner(state, request)};
  if (request.action == TransactionStep::kAdd) return decide_add(state, request, context);
  if (request.action != TransactionStep::kVerify) return decide_end(state, request, context.now_ms);
  if (is_in_transaction(state, request)) return {state};
  return {state, wrong_phase(state, "the partition or group is in no open transaction")};
}

bool is_in_transaction(const TransactionState& state, const TransactionRequest& request) {
  const auto has_all = [](const auto& sorted, const auto& wanted) {
    return std::all_of(wanted.begin(), wanted.end(), [&](const auto& one) {
      return std::binary_search(sorted.begin(), sorted.end(), one);
    });
  };
  return is_owner(state, request) && state.phase == TransactionPhase::kOngoing &&
         request.number == state.number && has_all(state.partitions, request.partitions) &&
         has_all(state.groups, request.groups);
}

TransactionState aborted_by_force(TransactionState state, int64_t now_ms) {
  state.phase = TransactionPhase::kPrepareAbort;
  if (!state.has_retired_producer()) {
    state.previous_producer = state.producer;
    state.previous_epoch = state.epoch;
    if (!is_mutant(Mutant::kFencingKeepsEpoch)) ++state.epoch;
  }
  state.number = 0;
  state.updated_ms = now_ms;
  return state;
}

TransactionState completed(TransactionState state, int64_t now_ms) {
  state.phase = state.phase == TransactionPhase::kPrepareCommit ? TransactionPhase::kCompleteCommit
                                                                : TransactionPhase::kCompleteAbort;
  state.partitions.clear();
  state.groups.clear();
  state.updated_ms = now_ms;
  return state;
}

}  // namespace strandlog::broker
