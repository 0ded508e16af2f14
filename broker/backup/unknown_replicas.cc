#include "broker/backup/unknown_replicas.h"

#include <algorithm>

#include "broker/catalog/feature_level.h"

namespace strandlog::broker {
namespace {

constexpr size_t kReplicasPerPage = 2000;

// A broker of 0.5.0, or one that has no cluster yet, refuses the request.
Async<std::vector<wire::StoredReplica>> list_page(BackupContext& context, BrokerId broker,
                                                  Uid from) {
  if (broker == context.config.id) co_return list_own_replicas(context, from);
  const wire::BackupStepRequest request{wire::BackupStepRequest::Step::kListReplicas, from.value};
  auto calling = context.call(request, broker);
  Result<wire::AnswerBody> answer = co_await calling;
  if (!answer.ok() && (answer.error().code == Code::kTimeout || answer.error().code == Code::kBusy))
    co_return answer.error();
  auto* step = answer.ok() ? std::get_if<wire::BackupStepAnswer>(&*answer) : nullptr;
  std::vector<wire::StoredReplica> page;
  if (step != nullptr) page = std::move(step->replicas);
  co_return page;
}

}  // namespace

std::vector<wire::StoredReplica> list_own_replicas(const BackupContext& context, Uid from) {
  std::vector<wire::StoredReplica> page;
  const auto& all = context.store.replicas();
  for (auto at = all.lower_bound(from); at != all.end() && page.size() < kReplicasPerPage; ++at) {
    const store::ReplicaState& log = at->second;
    if (log.life != store::Life::kLive || log.spec.topic.is_nil()) continue;
    page.push_back({{log.spec.uid, context.config.id, context.self.address.store},
                    {log.spec.topic, log.spec.partition},
                    log.spec.topic_name,
                    log.start.first_readable(),
                    log.next_offset,
                    log.bytes});
  }
  return page;
}

Async<std::vector<wire::StoredReplica>> find_unknown_replicas(BackupContext& context,
                                                              const Catalog& catalog,
                                                              bool is_last_state) {
  std::vector<BrokerId> brokers;
  for (const auto& one : catalog.brokers()) {
    if (context.health.can_survey(one.second.address)) brokers.push_back(one.first);
  }
  std::vector<wire::StoredReplica> unknown;
  for (const BrokerId broker : brokers) {
    for (Uid from;;) {
      AWAIT_ASSIGN(const std::vector<wire::StoredReplica> page, list_page(context, broker, from));
      for (const wire::StoredReplica& one : page) {
        if (is_last_state ? !catalog.knows(one.where, one.replica.uid)
                          : catalog.has_forgotten(one.where, one.replica.uid))
          unknown.push_back(one);
      }
      if (page.size() < kReplicasPerPage) break;
      from = page.back().replica.uid.plus(1);
    }
  }
  co_return unknown;
}

Async<wire::AnswerBody> discard_unknown_replicas(BackupContext& context,
                                                 wire::BackupRequest request) {
  wire::BackupAnswer answer;
  AWAIT_ASSIGN(answer.replicas, find_unknown_replicas(context, context.catalog, false));
  if (!request.topic.empty())
    std::erase_if(answer.replicas,
                  [&](const auto& one) { return one.topic_name != request.topic; });
  if (!request.dry_run && !answer.replicas.empty())
    CO_TRY(require_feature_level(context.catalog, kLevelSalvage, "discarding unknown replicas"));
  for (size_t next = 0; !request.dry_run && next < answer.replicas.size();) {
    wire::RestoreState command;
    for (; next < answer.replicas.size() && command.discards.size() < kReplicasPerPage; ++next) {
      const wire::StoredReplica& one = answer.replicas[next];
      command.discards.push_back({one.where, one.replica.uid, one.replica.broker});
    }
    AWAIT_TRY(context.call(command));
  }
  wire::AnswerBody body = std::move(answer);
  co_return body;
}

}  // namespace strandlog::broker
