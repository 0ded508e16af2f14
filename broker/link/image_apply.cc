#include "broker/link/image_apply.h"

namespace strandlog::broker {
namespace {

LinkSubject subject_of_command(const wire::RequestBody& command) {
  using Entity = wire::ConfigEntity::Kind;
  if (const auto* create = std::get_if<wire::CreateTopicRequest>(&command))
    return LinkSubject::topic(create->name);
  if (const auto* alter = std::get_if<wire::AlterTopicRequest>(&command))
    return LinkSubject::topic(alter->name);
  if (const auto* queue = std::get_if<wire::AlterQueueRequest>(&command))
    return LinkSubject::group(queue->queue);
  const auto* row = std::get_if<wire::ChangeConfigs>(&command);
  if (row != nullptr && (row->entity.kind == Entity::kGroup || row->entity.kind == Entity::kQueue))
    return LinkSubject::group(row->entity.name);
  return {};
}

Async<> run_command(LinkContext& context, wire::RequestBody command) {
  if (auto* claims = std::get_if<wire::ChangeLink>(&command)) {
    AWAIT_TRY(context.change(std::move(*claims)));
    co_return {};
  }
  const auto* queue = std::get_if<wire::AlterQueueRequest>(&command);
  if (queue == nullptr) {
    AWAIT_TRY(context.call(std::move(command)));
    co_return {};
  }
  AWAIT_TRY(context.ensure_coordinator(queue->queue));
  AWAIT_TRY(context.ask_coordinator<wire::DoneAnswer>(queue->queue, *queue));
  co_return {};
}

StateChanges changes_of_round(const SyncRound& round, const StateImage& image, LinkScope scope,
                              StateKind::Id kind) {
  const LinkContext& context = round.context;
  scope.row = &round.link;
  return state_kind(kind).changes_for({Move::kLink,
                                       image,
                                       context.catalog,
                                       context.config,
                                       context.turn.wall_ms,
                                       {},
                                       std::move(scope)});
}

// The effects that share a text become one list.
void add_effects(SyncRound& round, const std::vector<wire::PlanEffect>& all) {
  std::map<std::pair<bool, std::string>, std::set<std::string>> lists;
  for (const wire::PlanEffect& one : all)
    lists[{one.effect == effects::kOmitted, one.text}].insert(one.name);
  for (const auto& [key, names] : lists)
    add_link_names(key.first ? round.findings.gaps : round.findings.notes, key.second, names, "; ");
}

}  // namespace

Async<> apply_image(SyncRound& round, const StateImage& image, LinkScope scope,
                    StateKind::Id kind) {
  StateChanges changes = changes_of_round(round, image, std::move(scope), kind);
  add_effects(round, changes.effects);
  if (round.is_plan) co_return {};
  std::set<LinkSubject> failed;
  for (wire::RequestBody& command : changes.commands) {
    CO_TRY(round.check_current());
    const LinkSubject subject = subject_of_command(command);
    if (failed.contains(subject) || round.is_promoted(subject)) continue;
    auto running = run_command(round.context, std::move(command));
    const Result<void> result = co_await running;
    if (result.ok()) continue;
    if (subject.kind == LinkSubject::Kind::kAll) co_return result;
    round.check(subject, result);
    failed.insert(subject);
  }
  co_return {};
}

}  // namespace strandlog::broker
