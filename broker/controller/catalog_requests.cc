// Topics created, altered and deleted on the catalog leader.
#include "broker/controller/catalog_requests.h"

#include <algorithm>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/feature_level.h"
#include "broker/catalog/internal_replicas.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/leader_epochs.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/accepted_corruption.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_settings.h"
#include "broker/controller/deleted_topics.h"
#include "broker/controller/placement.h"
#include "broker/controller/reassignment.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMostTopicChanges = 1000;
// For reachable brokers to apply a deletion. One that takes longer counts as unreachable.
constexpr int64_t kAwaitBrokersMs = 1000;
constexpr uint32_t kDefaultReplicas = 3;

Error no_topic(const std::string& name) {
  return Error{Code::kNotFound, "topic \"" + name + "\" does not exist"};
}

Result<void> check_changeable(const std::string& name) {
  if (name == wire::kGroupsTopic) {
    return Error{Code::kInvalidArgument,
                 name + " stores the consumer groups and cannot be altered or deleted; " +
                     "to delete a group, use `strandlog group delete`"};
  }
  if (auto named = check_topic_name(name); !named.ok()) {
    return Error{Code::kNotFound, "no topic can have this name: " + named.error().text};
  }
  return {};
}

Result<void> check_deletable(const BrokerConfig& config, const CatalogTopic& topic) {
  if (!config.deletes_topics)
    return Error{Code::kConflict, "topic deletion is disabled: delete.topic.enable is false"};
  const auto protection = topic.settings.find("deletion.protection");
  if (protection == topic.settings.end() || protection->second != "true") return {};
  return Error{Code::kConflict,
               "topic \"" + topic.name +
                   "\" is protected from deletion: set deletion.protection=false first"};
}

Result<void> check_reserved_configs(const Catalog& catalog, const Principal& principal,
                                    const SettingMap& set,
                                    const std::vector<std::string>& unset = {}) {
  if (set.contains(kAcceptedCorruption))
    TRY(require_feature_level(catalog, kLevelSalvage, kAcceptedCorruption));
  if (principal.kind == Principal::Kind::kBroker) return {};
  if (set.contains(kRestoreId) || std::ranges::count(unset, kRestoreId) > 0)
    return Error{Code::kInvalidArgument, "only a restore can change restore.id"};
  if (std::ranges::any_of(set, is_link_config, &SettingMap::value_type::first) ||
      std::ranges::any_of(unset, is_link_config))
    return Error{Code::kInvalidArgument,
                 "only a link can change the configs that begin with link."};
  return {};
}

// The link would undo the change, or could no longer follow its source.
Result<void> check_change_of_copy(const Catalog& catalog, const Principal& principal,
                                  const wire::AlterTopicRequest& request) {
  const CatalogTopic* topic = catalog.topic_named(request.name);
  if (topic == nullptr || principal.kind == Principal::Kind::kBroker) return {};
  const bool follows =
      request.partitions > topic->partitions.size() ||
      std::ranges::any_of(request.unset, follows_source) ||
      std::ranges::any_of(request.set, follows_source, &SettingMap::value_type::first);
  const Result<void> own = check_not_linked(catalog, *topic);
  if (!follows || own.ok()) return {};
  return Error{Code::kConflict, own.error().text};
}

Result<void> check_to_keep(const Catalog& catalog, const wire::ReplicaAssignments& assignments,
                           uint32_t partitions) {
  if (assignments.empty()) return {};
  return check_new_assignments(catalog, assignments,
                               std::min<size_t>(assignments.size(), partitions), 0);
}

/// A config that a link has given becomes the topic's own when a user sets it.
std::optional<wire::ChangeConfigs> plan_own_configs(const Catalog& catalog,
                                                    const CatalogTopic& topic,
                                                    const wire::AlterTopicRequest& request) {
  const std::string inherited = inherited_configs(catalog, topic.id);
  if (inherited.empty() || is_linked(topic)) return std::nullopt;
  std::string kept;
  for (const auto& [name, value] : topic.settings) {
    if (lists_inherited(inherited, name, value) && !request.set.contains(name) &&
        std::ranges::count(request.unset, name) == 0)
      kept += inherited_entry(name, value);
  }
  if (kept == inherited) return std::nullopt;
  return plan_inherited_configs(catalog, topic.id, std::move(kept));
}

/// A request that waits keeps what it carries: 1000 may, with what a topic can have each, not a
/// stranger's megabytes.
Result<void> check_before_it_waits(const wire::AlterTopicRequest& request, uint32_t most) {
  TRY(check_changeable(request.name));
  TRY(check_setting_changes(request.set, request.unset));
  if (request.partitions <= most) return {};
  return Error{Code::kInvalidArgument, "a topic must have 1 to " + std::to_string(most) +
                                           " partitions, not " +
                                           std::to_string(request.partitions)};
}

}  // namespace

Result<void> check_topic_change(const Catalog& catalog, const CatalogTopic* topic,
                                const SettingMap& set, const std::vector<std::string>& unset) {
  TRY(check_setting_changes(set, unset));
  TRY(check_reserved_configs(catalog, {}, set, unset));
  if (topic != nullptr) {
    TRY(check_changeable(topic->name));
    TRY(check_change_of_copy(catalog, {}, {topic->name, set, unset}));
  }
  return {};
}

void TopicRequests::handle(const ReplyTo& to, const wire::CreateTopicRequest& request,
                           uint32_t deadline_ms) {
  if (request.name == wire::kGroupsTopic) return create_groups_topic(to, deadline_ms);
  for (auto check : {check_topic_name(request.name), check_topic_settings(request.settings),
                     check_reserved_configs(catalog_, to.principal, request.settings),
                     check_to_keep(catalog_, request.assignments, request.partitions)}) {
    if (!check.ok()) {
      to.fail(check.error().code, check.error().text);
      return;
    }
  }
  if (request.partitions == 0 || request.partitions > config_.max_partitions) {
    to.fail(Code::kInvalidArgument, "a topic must have 1 to " +
                                        std::to_string(config_.max_partitions) +
                                        " partitions, not " + std::to_string(request.partitions));
    return;
  }
  Time deadline = turn_.now.plus_ms(deadline_ms);
  TopicChange creation{to, request, deadline, {}};
  if (!catalog_.topic_named(request.name)) return enqueue(std::move(creation));
  confirmed_.wait(to, writer_.replica(), turn_.now.plus_ms(deadline_ms),
                  [this, creation] { enqueue(creation); });
}

// Whoever asks for it gets the same: it holds the groups of everybody.
void TopicRequests::create_groups_topic(const ReplyTo& to, uint32_t deadline_ms) {
  if (!catalog_.founding()) {
    return to.fail(Code::kNoLeader, "the controller is still loading the catalog: retry");
  }
  const uint32_t count = catalog_.founding()->group_partitions;
  wire::CreateTopicRequest request{wire::kGroupsTopic, std::max(count, 1u), 0, {}};
  TopicChange creation{to, std::move(request), turn_.now.plus_ms(deadline_ms), {}};
  if (!catalog_.topic_named(wire::kGroupsTopic)) return enqueue(std::move(creation));
  confirmed_.wait(to, writer_.replica(), turn_.now.plus_ms(deadline_ms),
                  [this, creation] { enqueue(creation); });
}

void TopicRequests::handle(const ReplyTo& to, const wire::AlterTopicRequest& request,
                           uint32_t deadline_ms) {
  auto fits = check_before_it_waits(request, config_.max_partitions);
  if (fits.ok()) fits = check_reserved_configs(catalog_, to.principal, request.set, request.unset);
  if (fits.ok()) fits = check_change_of_copy(catalog_, to.principal, request);
  if (fits.ok()) fits = check_to_keep(catalog_, request.assignments, request.partitions);
  if (!fits.ok()) return to.fail(fits.error().code, fits.error().text);
  // What is known here under this name may be gone, and another topic have it.
  TopicChange change{to, request, turn_.now.plus_ms(deadline_ms), {}};
  confirmed_.wait(to, writer_.replica(), turn_.now.plus_ms(deadline_ms),
                  [this, change] { enqueue(change); });
}

// May come here from a confirmed read when the leadership is over.
void TopicRequests::enqueue(TopicChange change) {
  if (!writer_.leads()) return change.to.fail(writer_.not_leader());
  if (topic_changes_.size() >= kMostTopicChanges) {
    change.to.fail(Code::kBusy,
                   "too many topics are waiting to be created or altered (limit 1000): retry");
    return;
  }
  topic_changes_.push_back(std::move(change));
  next_topic_change();
}

// Uids and creation numbers come from the applied catalog, so the next topic is planned only when
// the one before it has been applied.
void TopicRequests::next_topic_change() {
  if (!writer_.leads() || !catalog_.founding() || writer_.is_writing_snapshot()) return;
  while (!topic_changes_.empty() && !topic_changes_.front().proposed) {
    TopicChange& change = topic_changes_.front();
    auto command = std::visit([this](const auto& asked) { return plan(asked); }, change.request);
    Result<Index> proposed =
        command.ok() ? writer_.propose(*command) : Result<Index>(command.error());
    if (proposed.ok()) {
      change.proposed = std::move(*command);
      return;
    }
    change.to.fail(proposed.error().code, proposed.error().text);
    topic_changes_.pop_front();
  }
}

Result<wire::catalog::Command> TopicRequests::plan(const wire::CreateTopicRequest& request) {
  if (!request.settings.contains(kRestoreId))
    TRY(check_tier_change({}, catalog_.configs().with_defaults(request.settings, config_.id),
                          config_));
  TRY(check_key_configs(catalog_, request.name, request.settings));
  if (catalog_.topic_named(request.name)) {
    return Error{Code::kConflict, "topic \"" + request.name + "\" already exists"};
  }
  TRY(check_former_topics_are_fenced(catalog_, health_, request.name));
  const bool is_told = request.replication != 0;
  const uint32_t copies =
      is_told ? request.replication : std::min(kDefaultReplicas, staying_broker_count(catalog_));
  // Like a topic with the default factor, a restored one gets its other replicas later.
  const uint32_t at_first = is_told && !request.settings.contains(kRestoreId)
                                ? planner_.asked_at_first(copies)
                                : replicas_at_first(copies, planner_.live_brokers().size());
  wire::catalog::CreateTopic command;
  command.topic = random_.uuid<TopicId>();
  command.name = request.name;
  command.settings = request.settings;
  command.created_ms = turn_.wall_ms;
  command.epoch_base = epoch_base_for(catalog_, leaders_, request.name, turn_.wall_ms);
  if (request.assignments.empty()) {
    ASSIGN(command.partitions, planner_.plan_partitions(request.partitions, copies, at_first));
    if (!is_told && copies < kDefaultReplicas && !is_internal_topic(request.name))
      command.wanted_replicas = kDefaultReplicas;
  } else {
    TRY(check_new_assignments(catalog_, request.assignments, request.partitions,
                              request.replication));
    ASSIGN(command.partitions, planner_.plan_assigned(request.assignments));
  }
  return wire::catalog::Command(std::move(command));
}

// What is so already is committed all the same: it may be asked for again because no answer came.
Result<wire::catalog::Command> TopicRequests::plan(const wire::AlterTopicRequest& request) {
  const CatalogTopic* topic = catalog_.topic_named(request.name);
  if (!topic) return no_topic(request.name);
  SettingMap changed = request.set;
  changed.insert(topic->settings.begin(), topic->settings.end());
  for (const std::string& name : request.unset) changed.erase(name);
  if (changed != topic->settings && std::ranges::count(request.unset, kRestoreId) == 0)
    TRY(check_tier_change(topic->settings, catalog_.configs().with_defaults(changed, config_.id),
                          config_));
  if (!topic->keys) TRY(check_key_configs(catalog_, request.name, changed));
  if (topic->keys && !has_key_index(changed)) TRY(check_may_drop_index(catalog_, *topic));
  auto present = static_cast<uint32_t>(topic->partitions.size());
  wire::catalog::AlterTopic command{topic->id, request.set, request.unset, present, {}};
  if (request.partitions != 0 && request.partitions < present) {
    return Error{Code::kConflict, "topic \"" + request.name + "\" has " + std::to_string(present) +
                                      " partitions and cannot have " +
                                      std::to_string(request.partitions) +
                                      ": the partition count can only increase"};
  }
  if (request.partitions > present && !request.assignments.empty()) {
    TRY(check_new_assignments(catalog_, request.assignments, request.partitions - present,
                              topic->partitions.front().copies));
    ASSIGN(command.partitions, planner_.plan_assigned(request.assignments));
  } else if (request.partitions > present) {
    const uint32_t copies = topic->partitions.front().copies;
    const uint32_t at_first = replicas_at_first(copies, planner_.live_brokers().size());
    ASSIGN(command.partitions,
           planner_.plan_partitions(request.partitions - present, copies, at_first));
  }
  if (const auto origins = plan_own_configs(catalog_, *topic, request))
    TRY(writer_.propose(*origins));
  return wire::catalog::Command(std::move(command));
}

void TopicRequests::handle(const ReplyTo& to, const wire::DeleteTopicRequest& request,
                           uint32_t deadline_ms) {
  // Before it waits: 1000 requests may, with a topic's name each, not a stranger's megabytes.
  if (auto named = check_changeable(request.name); !named.ok()) {
    return to.fail(named.error().code, named.error().text);
  }
  // What is known here under this name may be gone, and another topic have it.
  Time deadline = turn_.now.plus_ms(deadline_ms);
  confirmed_.wait(to, writer_.replica(), turn_.now.plus_ms(deadline_ms),
                  [this, to, name = request.name, deadline] { remove(to, name, deadline); });
}

void TopicRequests::remove(const ReplyTo& to, const std::string& name, Time deadline) {
  if (!writer_.leads()) return to.fail(writer_.not_leader());
  const CatalogTopic* topic = catalog_.topic_named(name);
  if (!topic) return to.fail(Code::kNotFound, no_topic(name).text);
  if (const auto allowed = check_deletable(config_, *topic); !allowed.ok())
    return to.fail(allowed.error().code, allowed.error().text);
  const auto is_proposed = [](const auto& one) { return !one.second.committed; };
  if (const auto [first, last] = deletions_.equal_range(topic->id);
      std::none_of(first, last, is_proposed)) {
    const bool is_kept = config_.lifetimes.deleted_topic_ms > 0 || !config_.are_lifetimes_known;
    const uint64_t base = epoch_base_after(catalog_, leaders_, *topic);
    const int64_t deleted_ms = catalog_.feature_level() >= kLevelLifetimes ? turn_.append_ms() : 0;
    auto proposed =
        is_kept ? writer_.propose(wire::catalog::ChangeDeletion{
                      .topic = topic->id, .next_epoch_base = base, .deleted_ms = deleted_ms})
                : writer_.propose(wire::catalog::DeleteTopic{topic->id, base});
    if (!proposed.ok()) {
      to.fail(proposed.error().code, proposed.error().text);
      return;
    }
  }
  deletions_.emplace(topic->id, Deletion{to, deadline});
}

void TopicRequests::handle(const ReplyTo& to, const wire::UndeleteTopicRequest& request,
                           uint32_t deadline_ms) {
  if (auto named = check_changeable(request.name); !named.ok())
    return to.fail(named.error().code, named.error().text);
  if (!request.id.empty() && request.id.size() != TopicId{}.text().size())
    return to.fail(Code::kInvalidArgument, "this is not a topic ID: see the topic-deleted event");
  TopicChange change{to, request, turn_.now.plus_ms(deadline_ms), {}};
  confirmed_.wait(to, writer_.replica(), change.deadline, [this, change] { enqueue(change); });
}

Result<wire::catalog::Command> TopicRequests::plan(const wire::UndeleteTopicRequest& request) {
  ASSIGN(auto command, plan_undeletion(catalog_, request));
  command.next_epoch_base = epoch_base_for(catalog_, leaders_, request.name, turn_.wall_ms);
  return wire::catalog::Command(command);
}

// None: it was void.
std::optional<wire::AnswerBody> TopicRequests::outcome_of(
    const wire::catalog::Command& command) const {
  uint64_t index = catalog_.applied().value;
  if (const auto* created = std::get_if<wire::catalog::CreateTopic>(&command)) {
    if (!catalog_.topic(created->topic)) return std::nullopt;
    auto replication = static_cast<uint32_t>(created->partitions.front().replicas.size());
    return wire::CreateTopicAnswer{created->topic, index, replication};
  }
  if (const auto* undeleted = std::get_if<wire::catalog::ChangeDeletion>(&command)) {
    if (!catalog_.topic(undeleted->topic)) return std::nullopt;
    return wire::DoneAnswer{index};
  }
  const auto& altered = std::get<wire::catalog::AlterTopic>(command);
  bool done = catalog_.topic(altered.topic) != nullptr;
  if (!altered.partitions.empty()) {
    const auto* first = catalog_.partition({altered.topic, altered.first});
    done = first && first->group == altered.partitions.front().group;
  }
  return done ? std::optional<wire::AnswerBody>(wire::DoneAnswer{index}) : std::nullopt;
}

// The first one's command was applied.
void TopicRequests::settle_topic_change() {
  TopicChange& change = topic_changes_.front();
  if (auto answer = outcome_of(*change.proposed)) {
    change.to.answer(std::move(*answer));
    topic_changes_.pop_front();
  } else {
    change.proposed.reset();  // another leader's command took its numbers: plan again
  }
  duty_.wake();
}

void TopicRequests::settle_requests(const wire::catalog::Command& command) {
  if (!topic_changes_.empty() && topic_changes_.front().proposed == command) {
    return settle_topic_change();
  }
  if (const TopicId* deleted = wire::catalog::deleted_by(command)) {
    auto [first, last] = deletions_.equal_range(*deleted);
    for (auto it = first; it != last; ++it) {
      it->second.committed = catalog_.applied();
      it->second.deadline = std::min(it->second.deadline, turn_.now.plus_ms(kAwaitBrokersMs));
    }
    settle_deletions();
  }
}

void TopicRequests::settle_deletions() {
  for (auto it = deletions_.begin(); it != deletions_.end();) {
    const std::optional<Index>& committed = it->second.committed;
    const auto is_behind = [&](const auto& broker) {
      return health_.is_reachable(broker.first) &&
             health_.may_lack(broker.first, committed.value_or(Index{}));
    };
    if (!committed ||
        (it->second.deadline > turn_.now && std::ranges::any_of(catalog_.brokers(), is_behind))) {
      ++it;
      continue;
    }
    it->second.to.answer(wire::DeleteTopicAnswer{committed->value});
    it = deletions_.erase(it);
  }
}

void TopicRequests::expire() {
  settle_deletions();
  for (auto it = deletions_.begin(); it != deletions_.end();) {
    if (it->second.deadline > turn_.now) {
      ++it;
      continue;
    }
    it->second.to.fail(Code::kTimeout, "the deletion was not committed in time: retry");
    it = deletions_.erase(it);
  }
  while (!topic_changes_.empty() && topic_changes_.front().deadline <= turn_.now) {
    topic_changes_.front().to.fail(
        Code::kTimeout,
        "the topic change was not committed in time: check with `strandlog topic "
        "describe`, then retry");
    topic_changes_.pop_front();
  }
}

// What was proposed may still be committed, by the next leader.
void TopicRequests::fail_requests(const wire::WireError& moved) {
  for (const TopicChange& change : std::exchange(topic_changes_, {})) {
    change.to.fail(change.proposed ? moved : writer_.not_leader());
  }
  for (auto& [topic, deletion] : std::exchange(deletions_, {})) {
    if (deletion.committed) {
      deletion.to.answer(wire::DeleteTopicAnswer{deletion.committed->value});
    } else {
      deletion.to.fail(moved);
    }
  }
}

}  // namespace strandlog::broker
