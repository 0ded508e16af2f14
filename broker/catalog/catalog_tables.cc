// Rows and keys of the catalog, read and written; see catalog_tables.h.
#include "broker/catalog/catalog_tables.h"

#include <utility>

#include "base/endian.h"
#include "base/log.h"
#include "broker/catalog/feature_level.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr std::string_view kMachine = "catalog";
constexpr size_t kPageBytes = 1u << 20;
constexpr uint64_t kFlushEvery = 1000;  // entries a crash makes a start apply again, about

/// Raised when the same command has another effect than before: a copy made by the older build is
/// then replayed. A new kind of command counts by itself, since an older build skipped it.
constexpr uint32_t kMeaning = 9;
constexpr uint32_t kThisMachine =
    kMeaning << 16 | static_cast<uint32_t>(std::variant_size_v<wire::catalog::CommandVariant>);

// ---------------------------------------------------------------------------------------- keys

std::string big_endian(uint64_t value, size_t bytes) {
  std::string out;
  for (size_t i = bytes; i-- > 0;) out.push_back(static_cast<char>(value >> (8 * i)));
  return out;
}

std::string text_of(const TopicId& id) {
  return {reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()};
}

std::string broker_key(BrokerId id) { return "b" + big_endian(id.value, 8); }
std::string topic_key(const TopicId& id) { return "t" + text_of(id); }
std::string partition_key(const wire::TopicPartition& where) {
  return "p" + text_of(where.topic) + big_endian(where.partition, 4);
}
std::string tombstone_key(const TopicId& topic, Uid uid) {
  return "d" + text_of(topic) + big_endian(uid.value, 8);
}

std::string acl_key(const security::Acl& acl) {
  const std::string kind = {static_cast<char>(acl.resource), static_cast<char>(acl.operation),
                            static_cast<char>(acl.is_prefix), static_cast<char>(acl.is_deny)};
  return "a" + kind + acl.user + " " + acl.host + " " + acl.name;
}

std::string config_key(const wire::ConfigEntity& entity) {
  return "c" + big_endian(static_cast<uint64_t>(entity.kind), 1) +
         big_endian(entity.user.size(), 2) + entity.user + entity.name;
}

struct KeyOf {
  using Row = std::string;
  Row operator()(const wire::catalog::TableHead&) const { return "h"; }
  Row operator()(const wire::catalog::BrokerRow& row) const {
    return broker_key(row.address.broker);
  }
  Row operator()(const wire::catalog::TopicRow& row) const { return topic_key(row.topic); }
  Row operator()(const wire::catalog::PartitionRow& row) const {
    return partition_key({row.topic, row.number});
  }
  Row operator()(const wire::catalog::TombstoneRow& row) const {
    return tombstone_key(row.topic, row.replica.uid);
  }
  Row operator()(const security::User& row) const { return "u" + row.name; }
  Row operator()(const security::Acl& row) const { return acl_key(row); }
  Row operator()(const security::Quota& row) const { return "q" + row.user; }
  Row operator()(const wire::catalog::ConfigRow& row) const { return config_key(row.entity); }
  Row operator()(const wire::StoredLink& row) const { return "l" + row.row.name; }
  Row operator()(const wire::SourceClaims& row) const { return "s" + row.cluster; }
};

// ------------------------------------------------------------------------------------- reading

wire::catalog::PartitionRow row_of(const wire::TopicPartition& where,
                                   const CatalogPartition& partition) {
  wire::catalog::PartitionRow row{where.topic,
                                  where.partition,
                                  partition.group,
                                  partition.creation,
                                  partition.replicas,
                                  {partition.made.begin(), partition.made.end()},
                                  partition.created,
                                  partition.configuration,
                                  {},
                                  {}};
  if (const auto& move = partition.move) {
    row.comes = move->to, row.goes = move->from, row.cancelled = move->cancelled;
    row.second = move->second;
  }
  row.copies = partition.copies;
  row.deleted_below = partition.deleted_below;
  row.assigned = partition.assigned;
  row.held_until_ms = partition.held_until_ms;
  row.barred = partition.barred;
  row.offset_floor = partition.offset_floor;
  row.is_relocated = partition.is_relocated;
  row.is_growing = partition.is_growing;
  if (partition.recovery != wire::PartitionRecovery{}) row.recovery = partition.recovery;
  row.written_off = {partition.written_off.begin(), partition.written_off.end()};
  return row;
}

/// Puts rows together, whatever their order.
class Reader {
 public:
  void operator()(wire::catalog::TableHead row) { head = std::move(row); }
  void operator()(wire::catalog::BrokerRow row) {
    BrokerId id = row.address.broker;
    state_.brokers[id] = {std::move(row.address),  row.boot_epoch, row.wanted,   row.start,
                          std::move(row.software), row.displaced,  row.lifetimes};
  }
  void operator()(wire::catalog::TopicRow row) {
    sizes_[row.topic] = row.partitions;
    state_.topics[row.topic] = {row.topic,
                                std::move(row.name),
                                std::move(row.settings),
                                {},
                                row.created_ms,
                                row.deletion,
                                row.epoch_base,
                                row.wanted_replicas,
                                std::move(row.former),
                                row.deleted_ms,
                                std::move(row.keys)};
  }
  void operator()(wire::catalog::PartitionRow row) {
    CatalogPartition partition{row.group,
                               row.creation,
                               std::move(row.replicas),
                               std::set<Uid>(row.made.begin(), row.made.end()),
                               row.created,
                               row.configuration,
                               {}};
    if (row.comes) partition.move = {*row.comes, row.goes, row.cancelled, row.second};
    partition.copies = row.copies;
    partition.deleted_below = row.deleted_below;
    partition.assigned = std::move(row.assigned);
    partition.held_until_ms = row.held_until_ms;
    partition.barred = row.barred;
    partition.offset_floor = row.offset_floor;
    partition.is_relocated = row.is_relocated;
    partition.is_growing = row.is_growing;
    partition.recovery = row.recovery.value_or(wire::PartitionRecovery{});
    partition.written_off = {row.written_off.begin(), row.written_off.end()};
    wire::TopicPartition where{row.topic, row.number};
    (where == kCatalogPartition ? state_.own : partitions_[where]) = std::move(partition);
  }
  void operator()(const wire::catalog::TombstoneRow& row) {
    state_.tombstones[row.topic].waiting.insert(row.replica);
  }
  void operator()(security::User row) { state_.access.add(std::move(row)); }
  void operator()(security::Acl row) { state_.access.add(std::move(row)); }
  void operator()(const security::Quota& row) { state_.access.add(row); }
  void operator()(wire::catalog::ConfigRow row) {
    state_.configs[row.entity] = std::move(row.values);
  }
  void operator()(wire::StoredLink row) {
    state_.links.rows[row.row.name] = row.row;
    state_.links.progress[row.row.name] = std::move(row.progress);
  }
  void operator()(const wire::SourceClaims& row) { state_.links.claims[row.cluster] = row; }

  std::optional<wire::catalog::TableHead> head;
  Result<Catalog> finish(Index applied) {
    for (auto& [where, partition] : partitions_) {
      auto topic = state_.topics.find(where.topic);
      // In order of their numbers: each must be the next one of its topic.
      if (topic == state_.topics.end() || where.partition != topic->second.partitions.size()) {
        return Error{Code::kCorruption, "partition " + std::to_string(where.partition) +
                                            " is missing its topic or a preceding partition"};
      }
      topic->second.partitions.push_back(std::move(partition));
    }
    for (const auto& [id, topic] : state_.topics) {
      if (topic.partitions.size() == sizes_[id]) continue;
      return Error{Code::kCorruption, "topic \"" + topic.name + "\" has " +
                                          std::to_string(topic.partitions.size()) + " of " +
                                          std::to_string(sizes_[id]) + " partitions"};
    }
    if (head->founding && !state_.own.created) {
      return Error{Code::kCorruption, "the catalog's own Raft group is missing"};
    }
    state_.applied = applied;
    state_.founding = std::move(head->founding);
    state_.removed = {head->removed.begin(), head->removed.end()};
    state_.written_off = {head->written_off.begin(), head->written_off.end()};
    state_.chain = head->chain;
    state_.term = head->term;
    state_.forced = std::move(head->forced);
    state_.feature_level = head->feature_level;
    state_.is_balancing_paused = head->is_balancing_paused;
    state_.next_uid = head->next_uid;
    state_.next_creation = head->next_creation;
    state_.next_epoch_base = head->next_epoch_base;
    state_.subscription_base = head->subscription_base;
    state_.repairs = {head->are_repairs_paused, head->broker_count};
    state_.lifetimes = head->lifetimes;
    for (const auto& removal : head->removals) state_.repairs.removals[removal.broker] = removal;
    return Catalog::from(std::move(state_));
  }

 private:
  CatalogState state_;
  std::map<TopicId, uint32_t> sizes_;
  std::map<wire::TopicPartition, CatalogPartition> partitions_;
};

Result<Reader> read_snapshot_rows(const std::vector<std::string>& rows) {
  Reader reader;
  for (const std::string& kept : rows) {
    ASSIGN(wire::catalog::Row row, wire::decode_catalog_row(view_of(kept)));
    std::visit([&](auto& one) { reader(std::move(one)); }, row);
  }
  return reader;
}

Result<void> check_owner(const std::optional<wire::catalog::TableHead>& head,
                         const wire::FoundingDocument& document) {
  if (!head) return Error{Code::kCorruption, "the header row is missing"};
  if (head->cluster != document.cluster || head->group != document.catalog_group) {
    return Error{Code::kWrongIdentity, "the tables belong to cluster " + head->cluster.text() +
                                           ", but this cluster is " + document.cluster.text()};
  }
  return {};
}

Result<void> check_head(const std::optional<wire::catalog::TableHead>& head,
                        const wire::FoundingDocument& document) {
  TRY(check_owner(head, document));
  if (head->machine != kThisMachine) {
    return Error{Code::kUnsupported, "the tables were written by state machine version " +
                                         std::to_string(head->machine) +
                                         ", but this build has version " +
                                         std::to_string(kThisMachine)};
  }
  return {};
}

/// `named` has the fields that make the key.
template <class Row>
void put_or_erase(const Row* present, const Row& named, store::StateBatch& batch) {
  if (present) {
    batch.put(KeyOf()(named), wire::encode(wire::catalog::Row(*present)));
  } else {
    batch.erase(KeyOf()(named));
  }
}

void add_link_rows(const LinkTables& tables, const LinkChanges& changes, store::StateBatch& batch) {
  for (const std::string& name : changes.links) {
    const bool exists = tables.rows.contains(name);
    const wire::StoredLink link{exists ? tables.rows.at(name) : LinkRow{name},
                                tables.progress_of(name)};
    put_or_erase(exists ? &link : nullptr, link, batch);
  }
  for (const std::string& cluster : changes.sources) {
    const SourceClaims& claims = tables.claims_of(cluster);
    put_or_erase(claims.empty() ? nullptr : &claims, SourceClaims{cluster}, batch);
  }
}

void add_access_rows(const AccessTables& tables, const AccessChanges& changes,
                     store::StateBatch& batch) {
  const auto store = [&]<class Row>(const Row* present, const Row& named) {
    put_or_erase(present, named, batch);
  };
  for (const std::string& name : changes.users) store(tables.user(name), security::User{name});
  for (const security::Acl& acl : changes.acls)
    store(tables.acls().contains(acl) ? &acl : nullptr, acl);
  for (const std::string& user : changes.quotas) store(tables.quota(user), security::Quota{user});
}

}  // namespace

std::string catalog_key(const wire::catalog::Row& row) { return std::visit(KeyOf(), row); }

Result<Catalog> catalog_of_rows(const std::vector<std::string>& rows, Index applied) {
  ASSIGN(Reader reader, read_snapshot_rows(rows));
  if (!reader.head) return Error{Code::kCorruption, "the header row is missing"};
  return reader.finish(applied);
}

Result<Catalog> CatalogTables::read(std::optional<Index> durable) const {
  ASSIGN(Index applied, state_.applied(kMachine));
  if (applied == Index{}) return Catalog();
  if (durable && applied > *durable) {
    return Error{Code::kStale, "the tables are at entry " + std::to_string(applied.value) +
                                   ", but the log ends at " + std::to_string(durable->value)};
  }
  Reader reader;
  std::string after;
  for (bool more = true; more;) {
    ASSIGN(store::StatePage page, state_.scan(kMachine, {}, after, kPageBytes));
    for (const store::StateRow& kept : page.rows) {
      ASSIGN(wire::catalog::Row row, wire::decode_catalog_row(kept.value));
      if (catalog_key(row) != kept.key) {
        return Error{Code::kCorruption, "a row is stored under the wrong key"};
      }
      std::visit([&](auto& one) { reader(std::move(one)); }, row);
      after = kept.key;
    }
    more = page.more;
  }
  TRY(check_head(reader.head, document_));
  return reader.finish(applied);
}

Catalog CatalogTables::load(const wire::FoundingDocument& document, std::optional<Index> durable) {
  document_ = document;
  auto catalog = read(durable);
  if (catalog.ok()) {
    saved_ = flushed_ = catalog->applied();
    return std::move(catalog).value();
  }
  return drop(catalog.error().text);
}

Catalog CatalogTables::drop(const std::string& why) {
  LOG(kWarn, "dropping the catalog's tables and rebuilding them from its log", kv("why", why));
  saved_ = flushed_ = Index{};
  if (auto dropped = state_.drop(kMachine); !dropped.ok()) keep_nothing(dropped.error());
  return {};
}

std::vector<std::string> CatalogTables::rows_of(const Catalog& catalog) const {
  std::vector<std::string> rows;
  TopicId next;
  read_rows(catalog, next, SIZE_MAX, rows);
  return rows;
}

bool CatalogTables::read_rows(const Catalog& catalog, TopicId& next, size_t bytes,
                              std::vector<std::string>& rows) const {
  constexpr size_t kPartitionRowBytes = 300;
  const bool is_first = next.is_nil();
  CatalogChanges chosen;
  auto at = catalog.topics().lower_bound(next);
  for (; at != catalog.topics().end() && chosen.partitions.size() * kPartitionRowBytes < bytes;
       ++at)
    chosen.add_whole(at->second);
  if (is_first) {
    CatalogChanges others = catalog.everything_but_topics();
    for (const auto& [id, topic] : catalog.deleted_topics()) others.add_whole(topic);
    others.topics.merge(chosen.topics);
    others.partitions.merge(chosen.partitions);
    chosen = std::move(others);
  }
  // Each step repeats the head row, which a reader takes any number of times.
  const store::StateBatch batch = batch_of(catalog, chosen);
  for (const auto& change : batch.changes()) rows.emplace_back(change.value->text());
  if (at == catalog.topics().end()) return true;
  next = at->first;
  return false;
}

Result<Catalog> CatalogTables::restore(const std::vector<std::string>& rows, Index applied) {
  ASSIGN(Reader reader, read_snapshot_rows(rows));
  TRY(check_owner(reader.head, document_));
  TRY(check_feature_level(reader.head->feature_level, kSupportedFeatureLevel));
  ASSIGN(Catalog catalog, reader.finish(applied));
  drop("the log starts after the last entry in the tables");
  catalog.change_all();
  return catalog;
}

store::StateBatch CatalogTables::batch_of(const Catalog& catalog,
                                          const CatalogChanges& changes) const {
  store::StateBatch batch;
  auto put = [&](const wire::catalog::Row& row) { batch.put(catalog_key(row), wire::encode(row)); };
  std::vector<wire::catalog::Removal> removals;
  for (const auto& [broker, removal] : catalog.repairs().removals) removals.push_back(removal);
  put(wire::catalog::TableHead{document_.cluster,
                               document_.catalog_group,
                               kThisMachine,
                               catalog.founding(),
                               catalog.next_uid(),
                               catalog.next_creation(),
                               {catalog.removed().begin(), catalog.removed().end()},
                               {catalog.written_off().begin(), catalog.written_off().end()},
                               catalog.chain(),
                               catalog.feature_level(),
                               catalog.is_balancing_paused(),
                               catalog.next_epoch_base(),
                               catalog.last_subscription_id().value - catalog.applied().value,
                               catalog.repairs().is_paused,
                               catalog.repairs().broker_count,
                               std::move(removals),
                               catalog.lifetimes(),
                               catalog.term(),
                               catalog.forced_recovery()});
  for (BrokerId id : changes.brokers) {
    auto broker = catalog.brokers().find(id);
    if (broker != catalog.brokers().end()) {
      const CatalogBroker& known = broker->second;
      put(wire::catalog::BrokerRow{known.address, known.boot_epoch, known.wanted, known.start,
                                   known.software, known.displaced, known.lifetimes});
    } else {
      batch.erase(broker_key(id));
    }
  }
  for (const TopicId& id : changes.topics) {
    if (const CatalogTopic* topic = catalog.stored_topic(id)) {
      put(wire::catalog::TopicRow{
          id, topic->name, topic->settings, static_cast<uint32_t>(topic->partitions.size()),
          topic->created_ms, topic->deletion, topic->epoch_base, topic->wanted_replicas,
          topic->former, topic->deleted_ms, topic->keys});
    } else {
      batch.erase(topic_key(id));
    }
  }
  for (const wire::TopicPartition& where : changes.partitions) {
    if (const CatalogPartition* partition = catalog.stored_partition(where)) {
      put(row_of(where, *partition));
    } else {
      batch.erase(partition_key(where));
    }
  }
  for (const auto& [topic, replica] : changes.tombstones) {
    auto tombstone = catalog.tombstones().find(topic);
    if (tombstone != catalog.tombstones().end() && tombstone->second.waiting.contains(replica)) {
      put(wire::catalog::TombstoneRow{topic, replica});
    } else {
      batch.erase(tombstone_key(topic, replica.uid));
    }
  }
  add_access_rows(catalog.access(), changes.access, batch);
  add_link_rows(catalog.links(), changes.links, batch);
  for (const wire::ConfigEntity& entity : changes.configs) {
    if (const SettingMap& values = catalog.configs().of(entity); !values.empty()) {
      put(wire::catalog::ConfigRow{entity, values});
    } else {
      batch.erase(config_key(entity));
    }
  }
  return batch;
}

void CatalogTables::save(Catalog& catalog) {
  if (!keeping_) return catalog.forget_changes();
  if (catalog.applied() == saved_) return;
  auto kept = state_.apply(kMachine, catalog.applied(), batch_of(catalog, catalog.changes()));
  behind_ = !kept.ok();
  if (!kept.ok()) {
    bool later = kept.error().code == Code::kBusy || kept.error().code == Code::kDiskFull;
    if (!later) keep_nothing(kept.error());
    return;
  }
  catalog.forget_changes();
  saved_ = catalog.applied();
  if (catalog.applied() >= flushed_.plus(kFlushEvery)) flush();
}

void CatalogTables::flush() {
  if (flushed_ == saved_) return;
  flushed_ = saved_;
  state_.start_flush();
}

void CatalogTables::keep_nothing(const Error& error) {
  keeping_ = behind_ = false;
  state_.note_abandoned(error);
  LOG(kError, "cannot save the catalog's tables: the next startup will replay its log",
      kv("why", error.text));
}

}  // namespace strandlog::broker
