// The rows of the catalog's tables.
#include "wire/codec_balance.h"
#include "wire/codec_common.h"
#include "wire/schema/catalog.capnp.h"
#include "wire/security/codec.h"

namespace strandlog::wire {
namespace {

using Stores = capnp::List<schema::TableHead::Store>;

void put_stores(const std::vector<StoreId>& stores, Stores::Builder builder) {
  for (unsigned i = 0; i < builder.size(); ++i) put_uuid(stores[i], builder[i].getId());
}

void put_uids(const std::vector<Uid>& uids, capnp::List<uint64_t>::Builder builder) {
  for (unsigned i = 0; i < builder.size(); ++i) builder.set(i, uids[i].value);
}

std::vector<StoreId> get_stores(Stores::Reader reader, Reading& reading) {
  std::vector<StoreId> stores;
  if (!reading.admit(reader.size())) return stores;
  for (auto store : reader) stores.push_back(get_uuid<StoreId>(store.getId()));
  return stores;
}

std::vector<Uid> get_uids(capnp::List<uint64_t>::Reader reader, Reading& reading) {
  std::vector<Uid> uids;
  if (!reading.admit(reader.size())) return uids;
  for (uint64_t uid : reader) uids.push_back({uid});
  return uids;
}

/// Puts the body of a row, by its type.
struct PutRow {
  schema::CatalogRow::Body::Builder body;

  void operator()(const catalog::TableHead& row) {
    auto builder = body.initHead();
    put_uuid(row.cluster, builder.getCluster());
    put_uuid(row.group, builder.getGroup());
    builder.setMachine(row.machine);
    if (row.founding) put(*row.founding, builder.initFounding());
    builder.setNextUid(row.next_uid.value);
    builder.setNextCreation(row.next_creation);
    put_stores(row.removed, builder.initRemoved(count_of(row.removed)));
    put_stores(row.written_off, builder.initWrittenOff(count_of(row.written_off)));
    builder.setChain(row.chain);
    builder.setFeatureLevel(row.feature_level);
    builder.setBalancingPaused(row.is_balancing_paused);
    builder.setNextEpochBase(row.next_epoch_base);
  }
  void operator()(const security::User& row) { put(row, body.initUser()); }
  void operator()(const security::Acl& row) { put(row, body.initAcl()); }
  void operator()(const security::Quota& row) { put(row, body.initQuota()); }
  void operator()(const catalog::ConfigRow& row) {
    auto builder = body.initConfig();
    put(row.entity, builder.initEntity());
    put(row.values, builder.initValues(count_of(row.values)));
  }
  void operator()(const catalog::BrokerRow& row) {
    auto builder = body.initBroker();
    put(row.address, builder.initAddress());
    builder.setBootEpoch(row.boot_epoch.value);
    builder.setWanted(static_cast<schema::Wanted>(row.wanted));
    builder.setStart(row.start);
    put(row.software, builder.initSoftware());
  }
  void operator()(const catalog::TopicRow& row) {
    auto builder = body.initTopic();
    put_uuid(row.topic, builder.getTopic());
    builder.setName(text_ptr(row.name));
    put(row.settings, builder.initSettings(count_of(row.settings)));
    builder.setPartitions(row.partitions);
    builder.setCreatedMs(row.created_ms);
    builder.setDeletion(row.deletion.value);
    builder.setEpochBase(row.epoch_base);
  }
  void operator()(const catalog::PartitionRow& row) {
    auto builder = body.initPartition();
    put_uuid(row.topic, builder.getTopic());
    builder.setNumber(row.number);
    put_uuid(row.group, builder.getGroup());
    builder.setCreation(row.creation);
    put_all(row.replicas, builder.initReplicas(count_of(row.replicas)));
    put_uids(row.made, builder.initMade(count_of(row.made)));
    builder.setCreated(row.created);
    builder.setConfiguration(row.configuration.value);
    if (row.comes) put(*row.comes, builder.initComes());
    builder.setGoes(row.goes.value);
    builder.setCancelled(row.cancelled);
    builder.setCopies(row.copies);
    builder.setDeletedBelow(row.deleted_below.value);
    put_brokers(row.assigned, builder.initAssigned(count_of(row.assigned)));
    builder.setHeldUntilMs(row.held_until_ms);
    put_uids(row.written_off, builder.initWrittenOff(count_of(row.written_off)));
  }
  void operator()(const catalog::TombstoneRow& row) {
    auto builder = body.initTombstone();
    put_uuid(row.topic, builder.getTopic());
    put(row.replica, builder.initReplica());
  }
};

catalog::TableHead get_row(schema::TableHead::Reader reader, Reading& reading) {
  catalog::TableHead row;
  row.cluster = get_uuid<ClusterId>(reader.getCluster());
  row.group = get_uuid<GroupId>(reader.getGroup());
  row.machine = reader.getMachine();
  if (reader.hasFounding()) row.founding = get(reader.getFounding(), reading);
  row.next_uid = {reader.getNextUid()};
  row.next_creation = reader.getNextCreation();
  row.removed = get_stores(reader.getRemoved(), reading);
  row.written_off = get_stores(reader.getWrittenOff(), reading);
  row.chain = reader.getChain();
  row.feature_level = reader.getFeatureLevel();
  row.is_balancing_paused = reader.getBalancingPaused();
  row.next_epoch_base = reader.getNextEpochBase();
  return row;
}

catalog::BrokerRow get_row(schema::BrokerRow::Reader reader, Reading& reading) {
  return {get(reader.getAddress(), reading),
          {reader.getBootEpoch()},
          get(reader.getWanted(), reading),
          reader.getStart(),
          get(reader.getSoftware(), reading)};
}

catalog::TopicRow get_row(schema::TopicRow::Reader reader, Reading& reading) {
  catalog::TopicRow row;
  row.topic = get_uuid<TopicId>(reader.getTopic());
  row.name = reading.text(reader.getName());
  row.settings = get(reader.getSettings(), reading);
  row.partitions = reader.getPartitions();
  row.created_ms = reader.getCreatedMs();
  row.deletion = {reader.getDeletion()};
  row.epoch_base = reader.getEpochBase();
  return row;
}

catalog::PartitionRow get_row(schema::PartitionRow::Reader reader, Reading& reading) {
  catalog::PartitionRow row;
  row.topic = get_uuid<TopicId>(reader.getTopic());
  row.number = reader.getNumber();
  row.group = get_uuid<GroupId>(reader.getGroup());
  row.creation = reader.getCreation();
  row.replicas = reading.all(reader.getReplicas());
  row.made = get_uids(reader.getMade(), reading);
  row.created = reader.getCreated();
  row.configuration = {reader.getConfiguration()};
  if (reader.hasComes()) row.comes = get(reader.getComes(), reading);
  row.goes = {reader.getGoes()};
  row.cancelled = reader.getCancelled();
  row.copies = reader.getCopies();
  row.deleted_below = {reader.getDeletedBelow()};
  row.assigned = get_brokers(reader.getAssigned(), reading);
  row.held_until_ms = reader.getHeldUntilMs();
  row.written_off = get_uids(reader.getWrittenOff(), reading);
  return row;
}

catalog::TombstoneRow get_row(schema::TombstoneRow::Reader reader, Reading& reading) {
  return {get_uuid<TopicId>(reader.getTopic()), get(reader.getReplica(), reading)};
}

catalog::Row get_body(schema::CatalogRow::Body::Reader body, Reading& reading) {
  using Which = schema::CatalogRow::Body::Which;
  switch (body.which()) {
    case Which::HEAD:
      return get_row(body.getHead(), reading);
    case Which::BROKER:
      return get_row(body.getBroker(), reading);
    case Which::TOPIC:
      return get_row(body.getTopic(), reading);
    case Which::PARTITION:
      return get_row(body.getPartition(), reading);
    case Which::TOMBSTONE:
      return get_row(body.getTombstone(), reading);
    case Which::USER:
      return get(body.getUser(), reading);
    case Which::ACL:
      return get(body.getAcl(), reading);
    case Which::QUOTA:
      return get(body.getQuota(), reading);
    case Which::CONFIG:
      return catalog::ConfigRow{get(body.getConfig().getEntity(), reading),
                                get(body.getConfig().getValues(), reading)};
    case Which::NONE:
      break;
  }
  reading.fail(Code::kUnsupported,
               "unknown catalog row " + std::to_string(static_cast<unsigned>(body.which())));
  return {};
}

}  // namespace

Bytes encode(const catalog::Row& row) {
  FrameBuilder frame;
  auto root = frame.root<schema::CatalogRow>(schema::RootKind::CATALOG_ROW);
  std::visit(PutRow{root.getBody()}, row);
  return frame.finish();
}
Result<catalog::Row> decode_catalog_row(ByteView frame) {
  return decode_frame<schema::CatalogRow>(
      frame, schema::RootKind::CATALOG_ROW,
      [](auto root, Reading& reading) { return get_body(root.getBody(), reading); });
}

}  // namespace strandlog::wire
