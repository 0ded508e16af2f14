#include "broker/backup/orphans.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "broker/backup/recovery_sources.h"

namespace strandlog::broker {
namespace {

using ActiveTransactions = std::map<int64_t, wire::TransactionState>;  ///< by producer

// Read it after the open transactions. One that is live is then either listed, or has ended.
Async<ActiveTransactions> read_active_transactions(BackupContext& context) {
  ActiveTransactions active;
  const CatalogTopic* groups = context.catalog.topic_named(wire::kGroupsTopic);
  if (groups == nullptr) co_return active;
  const size_t count = groups->partitions.size();
  for (wire::TopicPartition where{groups->id, 0}; where.partition < count; ++where.partition) {
    AWAIT_ASSIGN(const wire::GroupsPage page,
                 read_all_groups(context, where, wire::GroupsPage::Part::kTransactions));
    for (const wire::TransactionState& state : page.transactions) {
      if (state.is_active()) active[state.producer] = state;
    }
  }
  co_return active;
}

const wire::TransactionState* owner_of(const ActiveTransactions& active, int64_t producer,
                                       const wire::TopicPartition& where) {
  const auto found = active.find(producer);
  const bool has_it =
      found != active.end() && std::ranges::count(found->second.partitions, where) > 0;
  return has_it ? &found->second : nullptr;
}

Async<wire::ProduceAnswer> abort_orphan_in(BackupContext& context, wire::TopicPartition where,
                                           int64_t producer) {
  wire::WriteMarkersRequest request{.producer = producer, .orphan = Offset{UINT64_MAX}};
  request.partitions.push_back(where);
  // Without such a transaction here, the partition gives the right error.
  const Replica* leader = context.locator.leading_for_marker(where).replica;
  if (leader != nullptr && leader->stored->producers.transactions().open().contains(producer)) {
    request.orphan = leader->stored->producers.transactions().open().at(producer).first_offset;
    AWAIT_ASSIGN(const ActiveTransactions active, read_active_transactions(context));
    if (const auto* owner = owner_of(active, producer, where)) {
      co_return Error{Code::kConflict, std::string("a coordinator has this transaction in state ") +
                                           name_of(owner->phase) +
                                           ": abort all of it by its transactional ID \"" +
                                           owner->id + "\""};
    }
  }
  AWAIT_ASSIGN(wire::AnswerBody answer, context.call(std::move(request)));
  co_return std::get<wire::ProduceAnswer>(std::move(answer));
}

/// With their producers and first offsets.
using OpenTransactions = std::set<std::tuple<wire::TopicPartition, int64_t, Offset>>;

Async<OpenTransactions> list_open_transactions(BackupContext& context) {
  wire::DescribePartitionsRequest describe;
  for (const auto& [id, topic] : context.catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      if (!is_internal_topic(topic.name) && has_live_leader(context, topic.partitions[number]))
        describe.items.push_back({id, number});
    }
  }
  auto describing = context.router.ask_leaders<wire::DescribePartitionsAnswer>(std::move(describe),
                                                                               RouteLimits{});
  const auto partitions = co_await describing;
  OpenTransactions open;
  for (const auto& one : partitions) {
    if (one.error) co_return to_error(*one.error);
    for (const wire::TransactionRange& range : one.open_transactions)
      open.emplace(one.where, range.producer, range.first);
  }
  co_return open;
}

}  // namespace

Async<wire::AnswerBody> abort_if_orphaned(BackupContext& context,
                                          wire::WriteMarkersRequest request) {
  wire::ProduceAnswer all;
  for (const wire::TopicPartition& where : request.partitions) {
    auto aborting = abort_orphan_in(context, where, request.producer);
    const Result<wire::ProduceAnswer> one = co_await aborting;
    if (one.ok()) {
      all.items.push_back(one->items.at(0));
    } else {
      all.items.push_back({where, to_wire_error(one.error()), {}, 0});
    }
  }
  wire::AnswerBody body = std::move(all);
  co_return body;
}

// A leader of 0.5.0 checks nothing itself. Only a transaction that was open before and after the
// coordinators were read can be an orphan.
Async<bool> abort_orphans(BackupContext& context, std::map<std::string, size_t>& aborted) {
  AWAIT_ASSIGN(const OpenTransactions before, list_open_transactions(context));
  if (before.empty()) co_return true;
  AWAIT_ASSIGN(const ActiveTransactions active, read_active_transactions(context));
  AWAIT_ASSIGN(const OpenTransactions after, list_open_transactions(context));
  bool is_done = true;
  for (const auto& open : before) {
    if (!after.contains(open)) continue;
    const auto [where, producer, first] = open;
    const wire::TransactionState* owner = owner_of(active, producer, where);
    is_done &= owner != nullptr && !owner->has_retired_producer();
    if (owner != nullptr) continue;
    wire::WriteMarkersRequest request{.producer = producer};
    request.partitions.push_back(where);
    auto calling = context.router.call_leader(where, Router::Call{{}, std::move(request)});
    const Router::Response response = co_await calling;
    const auto* answer = std::get_if<wire::ProduceAnswer>(&response.answer);
    const auto& error = answer != nullptr ? answer->items.at(0).error : response.error;
    if (error && error->code != Code::kConflict) co_return to_error(*error);
    const CatalogTopic* topic = context.catalog.topic(where.topic);
    if (!error && topic != nullptr) ++aborted[topic->name];
  }
  co_return is_done;
}

}  // namespace strandlog::broker
