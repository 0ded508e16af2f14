#include "broker/backup/orphans.h"

#include <algorithm>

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
                                           ": abort all of it by its transactional ID"};
    }
  }
  AWAIT_ASSIGN(wire::AnswerBody answer, context.call(std::move(request)));
  co_return std::get<wire::ProduceAnswer>(std::move(answer));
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

}  // namespace strandlog::broker
