// Catalog: deleting, undeleting and purging topics.
#include <algorithm>

#include "base/mutant.h"
#include "broker/catalog/catalog.h"

namespace strandlog::broker {

void Catalog::apply_one(const wire::catalog::DeleteTopic& command) {
  if (!topics_.contains(command.topic)) return;
  hide_topic(command.topic, command.next_epoch_base);
  purge_topic(command.topic);
}

void Catalog::apply_one(const wire::catalog::ChangeDeletion& command) {
  using Step = wire::catalog::ChangeDeletion::Step;
  if (command.step == Step::kDelete && topics_.contains(command.topic)) {
    topics_.at(command.topic).deleted_ms = command.deleted_ms;
    hide_topic(command.topic, command.next_epoch_base);
  }
  if (command.step == Step::kUndelete && subject_of(command))
    undelete_topic(command.topic, command.next_epoch_base);
  if (command.step == Step::kPurge && subject_of(command)) purge_topic(command.topic);
}

const CatalogTopic* Catalog::subject_of(const wire::catalog::ChangeDeletion& command) const {
  const auto found = deleted_topics_.find(command.topic);
  if (found == deleted_topics_.end() || found->second.deletion != command.deletion) return nullptr;
  const bool needs_name = command.step == wire::catalog::ChangeDeletion::Step::kUndelete;
  return needs_name && by_name_.contains(found->second.name) ? nullptr : &found->second;
}

// A move stays in its partition, because its new replica may vote already.
void Catalog::hide_topic(const TopicId& id, uint64_t next_epoch_base) {
  next_epoch_base_ = std::max(next_epoch_base_, next_epoch_base);
  CatalogTopic& topic = deleted_topics_.insert(topics_.extract(id)).position->second;
  topic.deletion = applied_;
  by_name_.erase(topic.name);
  changes_.topics.insert(id);
  for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
    moving_.erase({id, number});
    unindex({id, number}, topic.partitions[number]);
    if (is_mutant(Mutant::kDeletionDestroysReplicas)) {
      for (const auto& replica : topic.partitions[number].replicas) doom(id, replica);
    }
  }
}

// A deletion may have been applied since the controller planned the base.
void Catalog::raise_epoch_base(CatalogTopic& topic, uint64_t planned) const {
  if (planned != 0) topic.epoch_base = std::max(planned, next_epoch_base_);
}

// Brokers may have lost their disks or been removed since the deletion.
void Catalog::undelete_topic(const TopicId& id, uint64_t epoch_base) {
  CatalogTopic& topic = topics_.insert(deleted_topics_.extract(id)).position->second;
  topic.deletion = {};
  topic.deleted_ms = 0;
  raise_epoch_base(topic, epoch_base);
  by_name_[topic.name] = id;
  changes_.topics.insert(id);
  const auto is_removed = [this](BrokerId broker) { return !brokers_.contains(broker); };
  for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
    CatalogPartition& partition = topic.partitions[number];
    if (std::ranges::any_of(partition.assigned, is_removed)) partition.clear_assignment();
    note_move({id, number}, partition);
    index({id, number}, partition);
  }
  cancel_lost_moves();
}

void Catalog::purge_topic(const TopicId& id) {
  const CatalogTopic topic = std::move(deleted_topics_.extract(id).mapped());
  changes_.topics.insert(id);
  for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
    const CatalogPartition& partition = topic.partitions[number];
    for (const auto& replica : partition.replicas) doom(id, replica);
    for (const auto& learner : partition.move.value_or(CatalogMove{}).learners()) doom(id, learner);
    changes_.partitions.insert({id, number});
    changes_.ended_groups.push_back(partition.group);
  }
}

const CatalogTopic* Catalog::stored_topic(const TopicId& id) const {
  const auto deleted = deleted_topics_.find(id);
  return deleted == deleted_topics_.end() ? topic(id) : &deleted->second;
}

const CatalogPartition* Catalog::stored_partition(const wire::TopicPartition& where) const {
  if (!is_deleted(where.topic)) return partition(where);
  const auto& partitions = deleted_topics_.at(where.topic).partitions;
  return where.partition < partitions.size() ? &partitions[where.partition] : nullptr;
}

}  // namespace strandlog::broker
