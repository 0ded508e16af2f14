// Before against after, since a command that no longer fits changes nothing.
#include "broker/cluster/catalog_news.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

/// Nil while the catalog does not know this broker.
StoreId registered_store(const Catalog& catalog, const Self& self) {
  const auto& brokers = catalog.brokers();
  const auto found = brokers.find(self.address.broker);
  return found == brokers.end() ? StoreId{} : found->second.address.store;
}

/// The partition whose voters a command may change, as it is now.
std::optional<CatalogPartition> changed_by(const Catalog& catalog,
                                           const wire::catalog::Command& command) {
  const CatalogPartition* partition = nullptr;
  if (const auto* members = std::get_if<wire::GroupMembers>(&command)) {
    partition = catalog.partition(members->where);
  } else if (const auto* write_off = std::get_if<wire::catalog::WriteOff>(&command)) {
    partition = catalog.partition(write_off->where);
  }
  return partition ? std::optional(*partition) : std::nullopt;
}

void tell_change(const Self& self, EventReporter& reporter, const CatalogPartition& before,
                 const CatalogPartition& after) {
  for (const wire::CatalogReplica& voter : after.replicas) {
    if (voter.store != self.address.store) continue;
    if (std::count(before.replicas.begin(), before.replicas.end(), voter) == 0) {
      reporter.tell_of(voter.uid, events::kMoveDone, {});
    }
    if (after.written_off.size() > before.written_off.size()) {
      reporter.tell_of(voter.uid, events::kWrittenOff, {kv("lost", after.written_off.size())});
    }
  }
}

/// With what it takes to create the topic again.
std::vector<LogField> fields_of_topic(const CatalogTopic& topic) {
  std::string settings;
  for (const auto& [name, value] : topic.settings)
    settings.append(settings.empty() ? "" : " ").append(name).append("=").append(value);
  return {kv("topic", topic.name), kv("id", topic.id), kv("partitions", topic.partitions.size()),
          kv("replication", topic.partitions.front().copies), kv("settings", settings)};
}

/// Call it before the command is applied.
void report_deletion(const Catalog& catalog, EventReporter& reporter,
                     const wire::catalog::Command& command) {
  if (const TopicId* id = wire::catalog::deleted_by(command)) {
    if (const CatalogTopic* topic = catalog.topic(*id))
      reporter.tell(events::kTopicDeleted, fields_of_topic(*topic));
  } else if (const auto* change = std::get_if<wire::catalog::ChangeDeletion>(&command)) {
    const bool is_purge = change->step == wire::catalog::ChangeDeletion::Step::kPurge;
    if (const CatalogTopic* topic = catalog.subject_of(*change)) {
      reporter.tell(is_purge ? events::kTopicPurged : events::kTopicUndeleted,
                    {kv("topic", topic->name), kv("id", topic->id)});
    }
  }
}

}  // namespace

void apply_and_tell(Catalog& catalog, const Self& self, EventReporter& reporter, Index index,
                    const wire::catalog::Command& command, bool is_replay) {
  const StoreId was = registered_store(catalog, self);
  const bool may_be_told = is_replay && self.boot_epoch != BootEpoch{1};
  const auto before = may_be_told ? std::nullopt : changed_by(catalog, command);
  const uint32_t level_before = catalog.feature_level();
  if (!may_be_told) report_deletion(catalog, reporter, command);
  catalog.apply(index, command);
  if (catalog.feature_level() != level_before && !may_be_told) {
    reporter.tell(events::kFeatureLevelRaised, {kv("level", catalog.feature_level())});
  }
  if (before) tell_change(self, reporter, *before, changed_by(catalog, command).value());

  // A new store reads the catalog only once it is in it: its boot says whether that is news.
  const auto* registration = std::get_if<wire::catalog::RegisterBroker>(&command);
  if (!registration || registration->boot_epoch != self.boot_epoch) return;
  const StoreId& own = self.address.store;
  if (!was.is_nil() && was != own && registered_store(catalog, self) == own) {
    reporter.tell(events::kWiped, {kv("store", own), kv("was", was)});
  }
}

}  // namespace strandlog::broker
