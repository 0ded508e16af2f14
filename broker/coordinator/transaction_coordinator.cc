#include "broker/coordinator/transaction_coordinator.h"

#include <algorithm>

#include "base/mark.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxWaitingPerId = 64;
constexpr size_t kMaxHeldCommits = 10'000;
constexpr size_t kTransactionsPerPage = 5000;
constexpr size_t kExpiriesPerTick = 100;  // in each log
}  // namespace

Result<void> TransactionCoordinator::check(const wire::TransactionRequest& request) const {
  const auto is_name = [](const std::string& name) {
    return !name.empty() && name.size() <= wire::kMaxTransactionalId;
  };
  if (!is_name(request.id) || !std::all_of(request.groups.begin(), request.groups.end(), is_name))
    return Error{Code::kInvalidArgument,
                 "a transactional ID and a group name must have 1 to 255 bytes"};
  if (request.partitions.size() > kMaxTransactionPartitions ||
      request.groups.size() > kMaxTransactionGroups)
    return Error{Code::kTooLarge, "a transaction can have at most 10000 partitions and 100 groups"};
  if (request.action == wire::TransactionRequest::Action::kInit &&
      (request.timeout_ms == 0 || request.timeout_ms > config_.transactions.max_timeout_ms)) {
    return Error{Code::kOutOfRange, "transaction.timeout.ms must be 1 to " +
                                        std::to_string(config_.transactions.max_timeout_ms) +
                                        ", the brokers' transaction.max.timeout.ms"};
  }
  for (const wire::TopicPartition& where : request.partitions) {
    const CatalogTopic* topic = catalog_.topic(where.topic);
    if (topic == nullptr || where.partition >= topic->partitions.size())
      return Error{Code::kStale, "the transaction coordinator does not know the partition: retry"};
    if (topic->name == wire::kGroupsTopic)
      return Error{Code::kDenied, "only brokers can write to this topic"};
  }
  if (turn_.clock.is_worth_waiting_for())
    return Error{Code::kBusy, "this broker is comparing its clock with the other brokers': retry"};
  return {};
}

void TransactionCoordinator::handle(const ReplyTo& to, const wire::TransactionRequest& request,
                                    Time deadline) {
  using Action = wire::TransactionRequest::Action;
  if (const auto valid = check(request); !valid.ok())
    return to.fail(valid.error().code, valid.error().text);
  const size_t bytes = request.partitions.size() * sizeof(wire::TopicPartition);
  if (logs_.defer(request.id, bytes, *this, to, request, deadline)) return;
  wire::WireError error;
  const auto log = logs_.find(request.id, error);
  if (!log) return to.fail(std::move(error));
  if (held_ && request.action == Action::kCommit) {
    if (held_->size() >= kMaxHeldCommits)
      return to.fail(Code::kBusy, "a restore point is being created: retry");
    return held_->push_back({to, request, deadline});
  }
  const wire::TransactionState* applied = log->transactions->find(request.id);
  const bool only_confirms =
      request.action == Action::kVerify || (request.action == Action::kAdd && request.number != 0);
  if (only_confirms && applied != nullptr && is_in_transaction(*applied, request))
    return to.answer(wire::TransactionAnswer{applied->producer, applied->epoch, applied->serial});
  if (applied == nullptr && request.action == Action::kInit &&
      log->transactions->all().size() >= config_.transactions.max_ids) {
    if (const auto evicted = evict_id(*log); !evicted.ok())
      return to.fail(evicted.error().code, evicted.error().text);
  }

  Live& live = live_of(*log, request.id);
  const wire::TransactionState state = latest_of(*log, live, request.id);
  const TransactionDecision decision = decide_transaction(
      state, request,
      {turn_.append_ms(), catalog_.applied().value, [this] { return producer_ids_.allocate(); }});
  if (decision.must_wait && live.waiting.size() >= kMaxWaitingPerId)
    return to.fail(Code::kBusy, "the previous transaction is still ending: retry");
  std::function<void(bool)> respond;
  if (!decision.must_wait) {
    respond = [to, why = decision.error,
               answer = wire::TransactionAnswer{decision.next.producer, decision.next.epoch,
                                                decision.next.serial}](bool is_applied) {
      if (!is_applied)
        return to.fail(
            Code::kStale,
            "the transaction coordinator changed: the request may or may not have been applied");
      if (why) return to.fail(why->code, why->text);
      to.answer(answer);
    };
  }
  if (!decision.must_wait || decision.next != state) {
    const auto proposed = propose(*log, live, decision.next, std::move(respond));
    if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
  }
  if (decision.must_wait) live.waiting.push_back({to, request, deadline});
}

void TransactionCoordinator::handle(const ReplyTo& to,
                                    const wire::DescribeTransactionsRequest& request) {
  if (request.id.size() > wire::kMaxTransactionalId)
    return to.fail(Code::kInvalidArgument, "a transactional ID must have 1 to 255 bytes");
  wire::WireError error;
  const auto log =
      request.id.empty() ? logs_.find(request.partition, error) : logs_.find(request.id, error);
  if (!log) return to.fail(std::move(error));
  wire::DescribeTransactionsAnswer answer;
  if (const auto* state = log->transactions->find(request.id))
    answer.transactions.push_back(*state);
  const auto& all = log->transactions->all();
  const auto list = [&](const wire::TransactionState& state) {
    answer.has_more = answer.transactions.size() == kTransactionsPerPage;
    if (answer.has_more) return;
    answer.transactions.push_back(state);
    answer.transactions.back().partitions = {};
    answer.transactions.back().groups = {};
  };
  if (request.id.empty() && request.page == wire::DescribeTransactionsRequest::kActivePage) {
    for (const std::string& id : log->transactions->active()) list(all.at(id));
  } else if (request.id.empty()) {
    const auto skipped =
        static_cast<ptrdiff_t>(std::min(all.size(), request.page * kTransactionsPerPage));
    for (auto at = std::next(all.begin(), skipped); at != all.end() && !answer.has_more; ++at)
      list(at->second);
  }
  to.answer(std::move(answer));
}

TransactionCoordinator::Live& TransactionCoordinator::live_of(const CoordinatorLogs::Led& log,
                                                              const std::string& id) {
  Live& live = live_[id];
  if (live.uid != log.uid || live.term != log.term) {
    fail_waiting(live, Time{INT64_MAX});
    live = {log.uid, log.term, {}};
  }
  return live;
}

wire::TransactionState TransactionCoordinator::latest_of(const CoordinatorLogs::Led& log,
                                                         const Live& live, const std::string& id) {
  if (live.proposals > 0) return live.latest;
  const wire::TransactionState* applied = log.transactions->find(id);
  return applied != nullptr ? *applied : wire::TransactionState{id};
}

Result<void> TransactionCoordinator::propose(const CoordinatorLogs::Led& log, Live& live,
                                             const wire::TransactionState& state,
                                             std::function<void(bool)> done) {
  TRY(logs_.append(log, state, [this, log, id = state.id, done = std::move(done)](bool is_applied) {
    const auto found = live_.find(id);
    if (found != live_.end() && found->second.uid == log.uid && found->second.term == log.term)
      --found->second.proposals;
    ready_.insert(id);
    if (done) done(is_applied);
  }));
  live.latest = state;
  ++live.proposals;
  return {};
}

void TransactionCoordinator::release_commits() {
  for (const Waiting& one : std::exchange(held_, std::nullopt).value_or(std::vector<Waiting>()))
    handle(one.to, one.request, one.deadline);
}

bool TransactionCoordinator::is_committing() const {
  constexpr auto kCommitting = wire::TransactionPhase::kPrepareCommit;
  for (const auto& [id, live] : live_) {
    if (live.proposals > 0 && live.latest.phase == kCommitting) return true;
  }
  for (const CoordinatorLogs::Led& log : logs_.all_led()) {
    for (const std::string& id : log.transactions->active()) {
      if (log.transactions->find(id)->phase == kCommitting) return true;
    }
  }
  return false;
}

void TransactionCoordinator::run() {
  while (!ready_.empty()) advance(ready_.extract(ready_.begin()).value());
}

void TransactionCoordinator::advance(const std::string& id) {
  wire::WireError error;
  const auto log = logs_.find(id, error);
  if (!log) {
    const auto found = live_.find(id);
    if (found == live_.end()) return;
    fail_waiting(found->second, Time{INT64_MAX});
    if (found->second.proposals == 0) live_.erase(found);
    return;
  }
  Live& live = live_of(*log, id);
  const wire::TransactionState latest = latest_of(*log, live, id);
  // Markers leave only when the decision is committed.
  const wire::TransactionState* applied = log->transactions->find(id);
  if (latest.is_prepared()) {
    fail_waiting(live, turn_.now);
    if (applied == nullptr || !applied->is_prepared() || applied->serial != latest.serial) return;
    if (!live.markers || live.markers->serial() != latest.serial)
      live.markers =
          std::make_unique<MarkerWriter>(router_, *applied, [this, id] { ready_.insert(id); });
    if (!live.markers->step()) return;
    if (!propose(*log, live, completed(latest, turn_.append_ms())).ok()) return;
    const bool commits = latest.phase == wire::TransactionPhase::kPrepareCommit;
    ++metrics_.counters[commits ? counter_name("transactions_committed_total")
                                : counter_name("transactions_aborted_total")];
    mark<"broker: a transaction is complete">();
  }
  live.markers.reset();
  for (const Waiting& waiting : std::exchange(live.waiting, {}))
    handle(waiting.to, waiting.request, waiting.deadline);
  if (live.proposals == 0 && live.waiting.empty()) live_.erase(id);
}

void TransactionCoordinator::fail_waiting(Live& live, Time before) {
  std::erase_if(live.waiting, [&](const Waiting& waiting) {
    if (waiting.deadline > before) return false;
    waiting.to.fail(Code::kBusy, "the previous transaction is still ending: retry");
    return true;
  });
}

void TransactionCoordinator::tick() {
  for (const auto& [id, live] : live_) ready_.insert(id);
  uint64_t open = 0, most_ids = 0;
  int64_t oldest_ms = turn_.append_ms();
  for (const CoordinatorLogs::Led& log : logs_.all_led()) {
    open += log.transactions->active().size();
    for (const std::string& id : log.transactions->active()) {
      const wire::TransactionState& state = *log.transactions->find(id);
      oldest_ms = std::min(oldest_ms, state.started_ms);
      if (state.is_prepared()) {
        ready_.insert(id);
      } else if (state.has_retired_producer()) {
        abort_if_retired(log, id);
      } else if (turn_.append_ms() - state.started_ms > state.timeout_ms &&
                 turn_.clock.is_confirmed()) {
        abort_if_late(log, id);
      }
    }
    if (turn_.clock.is_confirmed() && config_.are_lifetimes_known) expire_ids(log);
    most_ids = std::max<uint64_t>(most_ids, log.transactions->all().size());
  }
  metrics_.counters[counter_name("transactional_ids_max")] = most_ids;
  metrics_.counters[counter_name("transactions_open")] = open;
  metrics_.counters[counter_name("transaction_oldest_age_seconds")] =
      static_cast<uint64_t>((turn_.append_ms() - oldest_ms) / 1000);
}

void TransactionCoordinator::abort_if_late(const CoordinatorLogs::Led& log, const std::string& id) {
  Live& live = live_of(log, id);
  const wire::TransactionState state = latest_of(log, live, id);
  if (state.phase != wire::TransactionPhase::kOngoing ||
      turn_.append_ms() - state.started_ms <= state.timeout_ms)
    return;
  if (!propose(log, live, aborted_by_force(state, turn_.append_ms())).ok()) return;
  reporter_.tell(events::kTransactionTimedOut,
                 {kv("transactional_id", id), kv("timeout_ms", state.timeout_ms)});
}

// Its producer can no longer end it, so readers need not wait for the timeout.
void TransactionCoordinator::abort_if_retired(const CoordinatorLogs::Led& log,
                                              const std::string& id) {
  Live& live = live_of(log, id);
  const wire::TransactionState state = latest_of(log, live, id);
  if (state.phase == wire::TransactionPhase::kOngoing && state.has_retired_producer())
    (void)propose(log, live, aborted_by_force(state, turn_.append_ms()))
        .ok();  // the next tick retries
}

void TransactionCoordinator::expire_ids(const CoordinatorLogs::Led& log) {
  size_t seen = 0;
  for (const auto& [updated_ms, id] : log.transactions->idle()) {
    if (turn_.expiry_ms() - updated_ms <= config_.lifetimes.transactional_id_ms ||
        ++seen > kExpiriesPerTick)
      return;
    if (!live_.contains(id) && !propose(log, live_of(log, id), wire::TransactionState{id}).ok())
      return;
  }
}

Result<void> TransactionCoordinator::evict_id(const CoordinatorLogs::Led& log) {
  for (const auto& [updated_ms, id] : log.transactions->idle()) {
    if (live_.contains(id)) continue;
    TRY(propose(log, live_of(log, id), wire::TransactionState{id}));
    ++metrics_.counters[counter_name("transactional_ids_evicted_total")];
    return {};
  }
  const std::string why = "all of max.transactional.ids are in use";
  reporter_.conditions().raise(condition_kind("transactional-ids-full"),
                               "refuses new transactional IDs: " + why);
  return Error{Code::kBusy, why};
}

}  // namespace strandlog::broker
