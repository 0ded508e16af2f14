// The catalog's transitions; see catalog.h.
#include "broker/catalog/catalog.h"

#include <algorithm>

#include "base/mutant.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/kafka_names.h"

namespace strandlog::broker {
namespace {

CatalogPartition begun(const wire::catalog::CreateTopic::Partition& planned) {
  CatalogPartition partition;
  partition.group = planned.group;
  partition.creation = planned.creation;
  partition.replicas = planned.replicas;
  const auto begins_with = static_cast<uint32_t>(planned.replicas.size());
  partition.copies = planned.copies == 0 ? begins_with : planned.copies;
  if (planned.is_pinned) {
    for (const auto& replica : planned.replicas) partition.assigned.push_back(replica.broker);
    partition.held_until_ms = CatalogPartition::kPinned;
  }
  return partition;
}

template <class... Commands>
bool is_command(const wire::catalog::Command& command) {
  return (std::holds_alternative<Commands>(command) || ...);
}

}  // namespace

const wire::CatalogReplica* CatalogPartition::find(Uid uid) const {
  if (move && move->to.uid == uid) return &move->to;
  if (const auto* learner = move ? move->learner(uid) : nullptr) return learner;
  auto found = std::find_if(replicas.begin(), replicas.end(),
                            [&](const auto& replica) { return replica.uid == uid; });
  return found == replicas.end() ? nullptr : &*found;
}

std::vector<wire::CatalogReplica> CatalogPartition::copies_made() const {
  std::vector<wire::CatalogReplica> all = replicas;
  if (!move) return all;
  for (const wire::CatalogReplica& learner : move->learners()) {
    if (made.contains(learner.uid)) all.push_back(learner);
  }
  return all;
}

Result<Catalog> Catalog::from(CatalogState state) {
  Catalog catalog;
  for (auto next = state.topics.begin(); next != state.topics.end();) {
    const auto topic = next++;
    if (topic->second.deletion != Index{})
      catalog.deleted_topics_.insert(state.topics.extract(topic));
  }
  for (const auto& [id, topic] : state.topics) {
    if (!catalog.by_name_.emplace(topic.name, id).second) {
      return Error{Code::kCorruption, "two topics are named \"" + topic.name + "\""};
    }
  }
  catalog.applied_ = state.applied;
  catalog.founding_ = std::move(state.founding);
  catalog.brokers_ = std::move(state.brokers);
  catalog.topics_ = std::move(state.topics);
  catalog.own_ = std::move(state.own);
  catalog.tombstones_ = std::move(state.tombstones);
  catalog.removed_ = std::move(state.removed);
  catalog.written_off_ = std::move(state.written_off);
  catalog.next_uid_ = state.next_uid;
  catalog.next_creation_ = state.next_creation;
  catalog.next_epoch_base_ = state.next_epoch_base;
  catalog.subscription_base_ = state.subscription_base;
  catalog.chain_ = state.chain;
  catalog.term_ = state.term;
  catalog.forced_ = std::move(state.forced);
  catalog.feature_level_ = state.feature_level;
  catalog.is_balancing_paused_ = state.is_balancing_paused;
  catalog.repairs_ = std::move(state.repairs);
  catalog.lifetimes_ = state.lifetimes;
  catalog.access_ = std::move(state.access);
  catalog.access_version_ = catalog.shared_version_ = catalog.serving_version_ = state.applied;
  catalog.configs_ = DynamicConfigs(std::move(state.configs));
  catalog.note_move(kCatalogPartition, catalog.own_);
  catalog.note_recovery(kCatalogPartition, catalog.own_);
  for (const auto& [id, topic] : catalog.topics_) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      catalog.note_move({id, number}, topic.partitions[number]);
      catalog.index({id, number}, topic.partitions[number]);
    }
  }
  catalog.links_ = state.links == LinkTables{} ? decode_link_rows(catalog.configs_.rows())
                                               : std::move(state.links);
  catalog.forget_changes();  // all of it is kept
  catalog.migrate_link_rows();
  return catalog;
}

void Catalog::apply(Index index, const wire::catalog::Command& command) {
  CHECK(index > applied_);
  applied_ = index;
  using namespace wire::catalog;
  const auto* link = std::get_if<wire::ChangeLink>(&command);
  const bool is_cut =
      link != nullptr && std::holds_alternative<transition::SetCut>(link->transition);
  if (!is_cut && !is_command<CreateTopic, ReplicaCreated, RestartCreation, SnapshotPart>(command)) {
    serving_version_ = index;
    if (!is_command<AlterTopic, SetLogStart, MoveReplica, wire::GroupMembers, ReplicaDestroyed,
                    wire::ReportKeyChecks>(command))
      shared_version_ = index;
  }
  std::visit([this](const auto& one) { apply_one(one); }, command);
}

void CatalogChanges::add_whole(const CatalogTopic& topic) {
  topics.insert(topic.id);
  for (uint32_t number = 0; number < topic.partitions.size(); ++number)
    partitions.insert({topic.id, number});
}

CatalogChanges Catalog::everything() const {
  CatalogChanges all = everything_but_topics();
  for (const auto* topics : {&topics_, &deleted_topics_}) {
    for (const auto& [id, topic] : *topics) all.add_whole(topic);
  }
  return all;
}

CatalogChanges Catalog::everything_but_topics() const {
  CatalogChanges all;
  all.access = access_.everything();
  if (feature_level_ >= kLevelTypedLinks) all.links = links_.everything();
  for (const auto& [entity, values] : configs_.rows()) all.configs.insert(entity);
  for (const auto& [id, broker] : brokers_) all.brokers.insert(id);
  if (own_.created) all.partitions.insert(kCatalogPartition);
  for (const auto& [topic, tombstone] : tombstones_) {
    for (const auto& replica : tombstone.waiting) all.tombstones.insert({topic, replica});
  }
  return all;
}

void Catalog::apply_one(const wire::ChangeAccess& command) {
  access_.apply(command, changes_.access);
  access_version_ = applied_;
}

void Catalog::apply_one(const wire::ChangeConfigs& command) {
  if (command.entity.kind == wire::ConfigEntity::Kind::kLink) return apply_link_row(command);
  configs_.apply(
      command.entity.kind == wire::ConfigEntity::Kind::kQueue
          ? with_subscription_ids(command, configs_.of(command.entity), last_subscription_id())
          : command);
  if (!command.set.empty() || !is_mutant(Mutant::kConfigDeletionNotSaved))
    changes_.configs.insert(command.entity);
}

SettingMap Catalog::settings_of(const CatalogTopic& topic, BrokerId broker) const {
  return is_internal_topic(topic.name) ? topic.settings
                                       : configs_.with_defaults(topic.settings, broker);
}

void Catalog::apply_one(const wire::catalog::Found& command) {
  if (founding_) return;
  founding_ = command.document;
  for (const auto& founder : command.document.founders) {
    brokers_[founder.address.broker] = {founder.address, BootEpoch{}};
    changes_.brokers.insert(founder.address.broker);
    next_uid_ = std::max(next_uid_, founder.catalog_uid.plus(1));
    own_.replicas.push_back({founder.catalog_uid, founder.address.broker, founder.address.store});
    own_.made.insert(founder.catalog_uid);
  }
  own_.group = command.document.catalog_group;
  own_.created = true;
  changes_.partitions.insert(kCatalogPartition);
}

void Catalog::apply_one(const wire::catalog::RegisterBroker& command) {
  if (is_barred(command.address.store)) return;
  CatalogBroker& broker = brokers_[command.address.broker];
  bool same_store = broker.address.store == command.address.store;
  if (same_store && command.boot_epoch < broker.boot_epoch) return;
  // Entries count, and a catalog that has lost some of them skips many uids.
  bool is_new = !same_store || command.boot_epoch != broker.boot_epoch;
  uint64_t start = is_new ? applied_.value + next_uid_.value : broker.start;
  StoreId displaced = broker.displaced;
  if (!same_store && feature_level_ >= kLevelRepairs)
    displaced = displaced == command.address.store ? StoreId{} : broker.address.store;
  broker = {command.address,  command.boot_epoch, broker.wanted,   start,
            command.software, displaced,          broker.lifetimes};
  repairs_.removals.erase(command.address.broker);
  changes_.brokers.insert(command.address.broker);
  if (same_store) return;
  unbar_returned_replicas();
  forget_lost_in_tombstones();
  cancel_lost_moves();
}

void Catalog::apply_one(const wire::catalog::SetFeatureLevel& command) {
  feature_level_ = std::max(feature_level_, command.level);
  migrate_link_rows();
}

// Proposed from an older state of the catalog, its numbers may be taken by now.
bool Catalog::has_fresh_numbers(const wire::catalog::CreateTopic::Partition& partition) const {
  return partition.creation >= next_creation_ &&
         std::all_of(partition.replicas.begin(), partition.replicas.end(),
                     [this](const auto& replica) { return replica.uid >= next_uid_; });
}

bool Catalog::have_fresh_numbers(
    const std::vector<wire::catalog::CreateTopic::Partition>& all) const {
  return std::all_of(all.begin(), all.end(),
                     [this](const auto& partition) { return has_fresh_numbers(partition); });
}

void Catalog::take_numbers(const wire::catalog::CreateTopic::Partition& partition) {
  next_creation_ = std::max(next_creation_, partition.creation + 1);
  for (const auto& replica : partition.replicas) {
    next_uid_ = std::max(next_uid_, replica.uid.plus(1));
  }
}

void Catalog::apply_one(const wire::catalog::CreateTopic& command) {
  if (by_name_.contains(command.name) || topics_.contains(command.topic)) return;
  if (!have_fresh_numbers(command.partitions)) return;  // the proposer plans again
  CatalogTopic topic{command.topic, command.name, command.settings, {}, command.created_ms};
  topic.wanted_replicas = command.wanted_replicas;
  raise_epoch_base(topic, command.epoch_base);
  changes_.topics.insert(command.topic);
  add_partitions(topic, command.partitions);
  begin_key_checks(topic, applied_, true);
  by_name_[command.name] = command.topic;
  topics_.emplace(command.topic, std::move(topic));
}

void Catalog::add_partitions(CatalogTopic& topic,
                             const std::vector<wire::catalog::CreateTopic::Partition>& added) {
  for (const auto& partition : added) {
    auto number = static_cast<uint32_t>(topic.partitions.size());
    changes_.partitions.insert({topic.id, number});
    topic.partitions.push_back(begun(partition));
    index({topic.id, number}, topic.partitions.back());
    take_numbers(partition);
  }
}

// All of it or nothing: who asked is told once.
void Catalog::apply_one(const wire::catalog::AlterTopic& command) {
  auto found = topics_.find(command.topic);
  if (found == topics_.end()) return;
  CatalogTopic& topic = found->second;
  bool is_next = command.partitions.empty() || command.first == topic.partitions.size();
  if (!is_next || !have_fresh_numbers(command.partitions)) return;  // the proposer plans again
  const KeyBasis before = KeyBasis::of(topic);
  for (const std::string& name : command.unset) topic.settings.erase(name);
  for (const auto& [name, value] : command.set) topic.settings[name] = value;
  release_retention(topic, command);
  add_partitions(topic, command.partitions);
  if (KeyBasis::of(topic) != before) begin_key_checks(topic, applied_, false);
  changes_.topics.insert(command.topic);
}

// What was made under the old numbers never voted or acknowledged; its stores drop it.
void Catalog::apply_one(const wire::catalog::RestartCreation& command) {
  auto topic = topics_.find(command.topic);
  if (topic == topics_.end() || command.partition >= topic->second.partitions.size()) return;
  CatalogPartition& partition = topic->second.partitions[command.partition];
  if (partition.created || partition.creation != command.creation) return;
  if (!has_fresh_numbers(command.next)) return;
  unindex({command.topic, command.partition}, partition);
  const CatalogPartition before = std::exchange(partition, begun(command.next));
  partition.recovery = before.recovery;
  if (before.is_pinned()) {  // it moves there once those brokers are back
    partition.assigned = before.assigned;
    partition.held_until_ms = CatalogPartition::kPinned;
  }
  index({command.topic, command.partition}, partition);
  take_numbers(command.next);
  changes_.partitions.insert({command.topic, command.partition});
}

void Catalog::apply_one(const wire::catalog::ReplicaCreated& command) {
  auto made = [&](const wire::TopicPartition& where, CatalogPartition& partition) {
    if (partition.creation != command.creation) return false;
    const wire::CatalogReplica* replica = partition.find(command.uid);
    if (!replica || replica->store != command.store) return false;
    changes_.partitions.insert(where);
    partition.made.insert(command.uid);
    partition.created = partition.created || partition.made.size() == partition.replicas.size();
    if (partition.created) creating_.erase(where);
    return true;
  };
  if (made(kCatalogPartition, own_)) return;
  const auto [begin, end] = by_creation_.equal_range(command.creation);
  for (auto at = begin; at != end; ++at) {
    if (made(at->second, *find(at->second))) return;
  }
}

uint64_t Catalog::replica_count(BrokerId broker) const {
  const auto found = replica_counts_.find(broker);
  return found == replica_counts_.end() ? 0 : found->second;
}

void Catalog::index(const wire::TopicPartition& where, const CatalogPartition& partition) {
  by_creation_.emplace(partition.creation, where);
  for (const auto& replica : partition.replicas) ++replica_counts_[replica.broker];
  if (!partition.created) creating_.insert(where);
  note_recovery(where, partition);
}

void Catalog::unindex(const wire::TopicPartition& where, const CatalogPartition& partition) {
  auto at = by_creation_.lower_bound(partition.creation);
  while (at->second != where) ++at;
  by_creation_.erase(at);
  for (const auto& replica : partition.replicas) --replica_counts_[replica.broker];
  creating_.erase(where);
  recovering_.erase(where);
}

void Catalog::apply_one(const wire::catalog::WantBroker& command) {
  auto found = brokers_.find(command.broker);
  if (found == brokers_.end()) return;
  found->second.wanted = command.wanted;
  changes_.brokers.insert(command.broker);
}

void Catalog::apply_one(const wire::catalog::ForgetBroker& command) {
  auto found = brokers_.find(command.broker);
  if (found == brokers_.end() || found->second.wanted != wire::Wanted::kLeaving) return;
  if (found->second.address.store != command.store || names(command.broker)) return;
  brokers_.erase(found);
  removed_.insert(command.store);
  note_removal(command.broker, command.store);
  drop_assignments_to(command.broker);
  update_lifetimes();
  changes_.brokers.insert(command.broker);
  forget_lost_in_tombstones();
}

// Their stores are barred as a whole: with some of them back, those that forgot nothing and those
// that went on without them could both have a majority.
void Catalog::apply_one(const wire::catalog::WriteOff& command) {
  CatalogPartition* partition = find(command.where);
  if (!partition || partition->creation != command.creation) return;
  const bool loses_replicas = !command.lost.empty() || !command.faulty.empty();
  // A leader reports each billion that it reaches, so the lost replicas ended below this.
  if (loses_replicas && partition->written_off.empty() && feature_level() >= kLevelSalvage)
    partition->offset_floor = partition->offset_floor.plus(2 * kLossMarkerOffsets);
  for (const Uid faulty : command.faulty) {
    if (partition->find(faulty) != nullptr) partition->written_off.insert(faulty);
  }
  for (const wire::CatalogReplica& lost : command.lost) {
    written_off_.insert(lost.store);
    if (partition->find(lost.uid) != nullptr) partition->written_off.insert(lost.uid);
  }
  if (!loses_replicas) partition->written_off.insert(CatalogPartition::kMissingEntries);
  partition->configuration = Index{};  // those that are left may have a shorter log
  changes_.partitions.insert(command.where);
  if (const CatalogTopic* owner = topic(command.where.topic);
      owner != nullptr && owner->name == wire::kGroupsTopic)
    begin_recovery(command.where, *partition, command.archive);
  forget_lost_in_tombstones();
  cancel_lost_moves();
}

void Catalog::apply_one(const wire::catalog::ReplicaDestroyed& command) {
  for (auto it = tombstones_.begin(); it != tombstones_.end(); ++it) {
    auto& waiting = it->second.waiting;
    auto replica = waiting.lower_bound({command.uid, {}, {}});
    while (replica != waiting.end() && replica->uid == command.uid &&
           replica->store != command.store) {
      ++replica;
    }
    if (replica == waiting.end() || replica->uid != command.uid) continue;
    changes_.tombstones.insert({it->first, *replica});
    waiting.erase(replica);
    if (waiting.empty()) tombstones_.erase(it);
    return;
  }
}

// A store that is gone can confirm nothing: a tombstone does not wait for it.
void Catalog::forget_lost_in_tombstones() {
  for (auto it = tombstones_.begin(); it != tombstones_.end();) {
    std::erase_if(it->second.waiting, [&](const auto& replica) {
      if (!is_lost(replica)) return false;
      changes_.tombstones.insert({it->first, replica});
      return true;
    });
    it = it->second.waiting.empty() ? tombstones_.erase(it) : std::next(it);
  }
}

const CatalogTopic* Catalog::topic_named(const std::string& name) const {
  auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : topic(found->second);
}

const CatalogTopic* Catalog::topic(const TopicId& id) const {
  auto found = topics_.find(id);
  return found == topics_.end() ? nullptr : &found->second;
}

const CatalogPartition* Catalog::partition(const wire::TopicPartition& where) const {
  if (where == kCatalogPartition) return own_.created ? &own_ : nullptr;
  const CatalogTopic* found = topic(where.topic);
  if (!found || where.partition >= found->partitions.size()) return nullptr;
  return &found->partitions[where.partition];
}

wire::Wanted Catalog::wanted(BrokerId broker) const {
  auto found = brokers_.find(broker);
  return found == brokers_.end() ? wire::Wanted::kActive : found->second.wanted;
}

bool Catalog::names(BrokerId broker) const {
  auto is_named = [broker](const CatalogPartition& partition) {
    return partition.on(broker) != nullptr ||
           (partition.move && std::ranges::count(partition.move->learners(), broker,
                                                 &wire::CatalogReplica::broker) > 0);
  };
  const auto has_one = [&](const auto& topic) {
    return std::ranges::any_of(topic.second.partitions, is_named);
  };
  return is_named(own_) || std::ranges::any_of(topics_, has_one) ||
         std::ranges::any_of(deleted_topics_, has_one);
}

void Catalog::apply_one(const wire::catalog::SetLogStart& command) {
  for (const auto& [where, offset] : command.items) {
    CatalogPartition* partition = where == kCatalogPartition ? nullptr : find(where);
    if (!partition || offset <= partition->deleted_below) continue;
    partition->deleted_below = offset;
    changes_.partitions.insert(where);
  }
}

CatalogPartition* Catalog::find(const wire::TopicPartition& where) {
  if (where == kCatalogPartition) return &own_;
  auto found = topics_.find(where.topic);
  if (found == topics_.end() || where.partition >= found->second.partitions.size()) return nullptr;
  return &found->second.partitions[where.partition];
}

void Catalog::doom(const TopicId& topic, const wire::CatalogReplica& replica) {
  if (is_lost(replica)) return;  // nobody is left to confirm it
  tombstones_[topic].waiting.insert(replica);
  changes_.tombstones.insert({topic, replica});
}

bool Catalog::is_doomed(const TopicId& topic, Uid uid) const {
  auto has_it = [uid](const auto& tombstone) {
    auto replica = tombstone.second.waiting.lower_bound({uid, {}, {}});
    return replica != tombstone.second.waiting.end() && replica->uid == uid;
  };
  if (topic.is_nil()) return std::any_of(tombstones_.begin(), tombstones_.end(), has_it);
  auto tombstone = tombstones_.find(topic);
  return tombstone != tombstones_.end() && has_it(*tombstone);
}

bool Catalog::is_lost(const wire::CatalogReplica& replica) const {
  auto found = brokers_.find(replica.broker);
  return found == brokers_.end() || found->second.address.store != replica.store ||
         written_off_.contains(replica.store);
}

std::string name_of(BrokerId broker) { return "broker " + std::to_string(broker.value); }

std::string name_of(const Catalog& catalog, const wire::TopicPartition& where) {
  const CatalogTopic* topic = catalog.topic(where.topic);
  return (topic ? topic->name : kCatalogName) + "/" + std::to_string(where.partition);
}

Result<void> check_topic_name(const std::string& name) {
  if (name.empty() || name.size() > kMaxTopicName) {
    return Error{
        Code::kInvalidArgument,
        "a topic name must have 1 to 249 characters; this one has " + std::to_string(name.size())};
  }
  bool legal = std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  });
  if (!legal || name == "." || name == "..") {
    return Error{Code::kInvalidArgument,
                 "a topic name can contain only letters, digits, '.', '_' and '-'; it cannot be "
                 "'.' or '..'"};
  }
  if (is_internal_topic(name) || name == kConsumerOffsetsTopic)
    return Error{Code::kInvalidArgument, "\"" + name + "\" is the name of an internal topic"};
  return {};
}

}  // namespace strandlog::broker
