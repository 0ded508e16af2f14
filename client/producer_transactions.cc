// Producer: the phases of a transaction.
#include <algorithm>
#include <array>

#include "client/producer_impl.h"
#include "client/rpc/error.h"
#include "client/runtime/topic_ids.h"

namespace strandlog::client {

Error Producer::Impl::wrong_phase(const char* call, Phase phase) {
  static constexpr std::array kReasons = {
      // by Phase
      "the producer has no transactional.id",
      "call init_transactions() first",
      "no transaction is open",
      "a transaction is open",
      "the outcome of commit_transaction() is not known yet; call it again",
      "the transaction has failed; call abort_transaction()",
  };
  return public_error(
      strandlog::Code::kInvalidArgument,
      std::string("cannot call ") + call + ": " + kReasons.at(static_cast<size_t>(phase)));
}

Result<void> Producer::Impl::require(const char* call, std::initializer_list<Phase> phases) {
  if (runtime().is_forked()) return forked_error();
  if (runtime().on_own_thread())
    return public_error(strandlog::Code::kInvalidArgument,
                        std::string(call) + " cannot be called from a callback: it would deadlock");
  const auto [phase, is_closed] = gate_.with([this] { return std::pair(phase_, closed_); });
  if (is_closed) return public_error(strandlog::Code::kClosed, "the producer is closed");
  if (std::find(phases.begin(), phases.end(), phase) == phases.end())
    return wrong_phase(call, phase);
  return {};
}

Error Producer::Impl::fail_transaction(Error why) {
  enter(Phase::kMustAbort);
  why.retry = Retry::kNever;
  return why;
}

Result<void> Producer::Impl::init_transactions() {
  if (auto allowed = require("init_transactions()", {Phase::kUninitialized}); !allowed.ok())
    return allowed;
  if (auto raised = session_.raise_epoch(runtime(), config_.max_block.count()); !raised.ok())
    return raised;
  runtime().run(
      [this](Core&, Time) { core_->set_identity(session_.producer(), session_.epoch()); });
  enter(Phase::kReady);
  return {};
}

Result<void> Producer::Impl::begin_transaction() {
  if (auto allowed = require("begin_transaction()", {Phase::kReady}); !allowed.ok()) return allowed;
  session_.begin();
  runtime().run([this](Core&, Time) { core_->begin_transaction(session_.number()); });
  records_before_ = totals().records;
  has_offsets_ = false;
  enter(Phase::kOpen);
  return {};
}

Result<void> Producer::Impl::send_offsets(const std::map<TopicPartition, int64_t>& offsets,
                                          const GroupMetadata& group) {
  if (auto allowed = require("send_offsets()", {Phase::kOpen}); !allowed.ok()) return allowed;
  const Time deadline = runtime().deadline_after(config_.max_block);
  std::vector<wire::CommittedOffset> items;
  TopicIds ids(runtime(), left_ms(deadline));
  for (const auto& [where, offset] : offsets) {
    if (offset < 0 || where.partition < 0)
      return fail_transaction(
          public_error(strandlog::Code::kInvalidArgument,
                       "an offset or a partition of " + where.topic + " is negative"));
    const auto topic = ids.of(where);
    if (!topic.ok()) return fail_transaction(topic.error());
    items.push_back({{*topic, static_cast<uint32_t>(where.partition)},
                     Offset{static_cast<uint64_t>(offset)},
                     group.offset_metadata});
  }
  if (items.empty()) return {};
  has_offsets_ = true;
  let_all_leave();  // the records travel meanwhile
  const auto sent = session_.send_offsets(runtime(), std::move(items), group, left_ms(deadline));
  return sent.ok() ? sent : fail_transaction(sent.error());
}

Result<void> Producer::Impl::commit_transaction() {
  if (auto allowed = require("commit_transaction()", {Phase::kOpen, Phase::kCommitting});
      !allowed.ok())
    return allowed;
  enter(Phase::kCommitting);
  const Time deadline = runtime().deadline_after(config_.max_block);
  return finish_commit(runtime(), flush(config_.max_block), deadline);
}

Result<void> Producer::Impl::finish_commit(Port& port, Result<void> flushed, Time deadline) {
  Result<void> done = std::move(flushed);
  std::optional<Error> failure;
  runtime().run([&](Core&, Time) { failure = core_->first_failure(); });
  if (failure) {
    failure->text = "a record of the transaction has failed: " + failure->text;
    return fail_transaction(*failure);
  }
  if (done.ok() && has_written()) done = session_.commit(port, left_ms(deadline));
  if (done.ok()) {
    enter(Phase::kReady);
    return {};
  }
  Error why = done.error();
  const bool is_decided = why.code == Code::kFenced || why.code == Code::kUnknownProducer ||
                          why.code == Code::kConflict || why.code == Code::kDenied;
  if (is_decided) return fail_transaction(why);
  why.retry = Retry::kSafe;
  why.written = Written::kMaybe;
  return why;
}

// The new epoch keeps requests of this transaction that are still on their way out of the next.
Result<void> Producer::Impl::abort_transaction(Port& port, int64_t timeout_ms) {
  if (auto allowed = require("abort_transaction()", {Phase::kOpen, Phase::kMustAbort});
      !allowed.ok())
    return allowed;
  enter(Phase::kMustAbort);
  if (has_written()) {
    end();
    start_core();
    if (auto raised = session_.raise_epoch(port, timeout_ms); !raised.ok()) return raised;
    runtime().run(
        [this](Core&, Time) { core_->set_identity(session_.producer(), session_.epoch()); });
  }
  enter(Phase::kReady);
  return {};
}

Result<void> Producer::Impl::close_transaction(Time deadline) {
  Runtime::ClosingPort port(runtime());
  Result<void> result;
  if (require("close()", {Phase::kCommitting}).ok()) {
    if (!await_completion(deadline, false))
      result = public_error(strandlog::Code::kTimeout, "not all records were acknowledged");
    result = finish_commit(port, result, deadline);
  }
  if (require("close()", {Phase::kOpen, Phase::kMustAbort}).ok()) {
    const auto aborted = abort_transaction(port, left_ms(deadline));
    // The producer that has fenced this one has ended the transaction.
    if (result.ok() && !aborted.ok() && aborted.error().code != Code::kFenced) result = aborted;
  }
  if (result.ok()) return {};
  Error why = result.error();
  why.retry = Retry::kNever;
  why.text =
      "the producer is closed, but its transaction did not end as asked, and may stay open until "
      "transaction.timeout.ms: " +
      why.text;
  return why;
}

Result<void> Producer::init_transactions() { return impl_->init_transactions(); }
Result<void> Producer::begin_transaction() { return impl_->begin_transaction(); }
Result<void> Producer::send_offsets(const std::map<TopicPartition, int64_t>& offsets,
                                    const GroupMetadata& group) {
  return impl_->send_offsets(offsets, group);
}
Result<void> Producer::commit_transaction() { return impl_->commit_transaction(); }
Result<void> Producer::abort_transaction() { return impl_->abort_transaction(); }

}  // namespace strandlog::client
