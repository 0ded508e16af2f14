// Catalog commands, the founding document, configurations and remembered stores.
#include "wire/codec_balance.h"
#include "wire/codec_groups.h"
#include "wire/security/codec.h"

namespace strandlog::wire {

void put(const SnapshotPart& part, schema::SnapshotPart::Builder builder) {
  builder.setNumber(part.number);
  builder.setParts(part.parts);
  auto rows = builder.initRows(count_of(part.rows));
  for (unsigned i = 0; i < rows.size(); ++i) {
    const std::string& row = part.rows[i];
    rows.set(i, {reinterpret_cast<const kj::byte*>(row.data()), row.size()});
  }
}

SnapshotPart get(schema::SnapshotPart::Reader reader, Reading& reading) {
  SnapshotPart part{reader.getNumber(), reader.getParts(), {}};
  if (!reading.admit(reader.getRows().size())) return part;
  for (auto row : reader.getRows()) {
    part.rows.emplace_back(reinterpret_cast<const char*>(row.begin()), row.size());
  }
  return part;
}

static void put(const catalog::CreateTopic::Partition& partition,
                schema::CreateTopic::Partition::Builder builder) {
  put_uuid(partition.group, builder.getGroup());
  builder.setCreation(partition.creation);
  put_all(partition.replicas, builder.initReplicas(count_of(partition.replicas)));
  builder.setCopies(partition.copies);
  builder.setPinned(partition.is_pinned);
}

static void put(const std::vector<catalog::CreateTopic::Partition>& partitions,
                capnp::List<schema::CreateTopic::Partition>::Builder builder) {
  for (unsigned i = 0; i < builder.size(); ++i) put(partitions[i], builder[i]);
}

namespace {
/// Puts the body of a command, by its type.
struct PutCatalogCommand {
  schema::Command::Body::Builder body;

  void operator()(const catalog::Found& command) { put(command.document, body.initFound()); }
  void operator()(const catalog::RegisterBroker& command) {
    auto builder = body.initRegisterBroker();
    put(command.address, builder.initAddress());
    builder.setBootEpoch(command.boot_epoch.value);
    put(command.software, builder.initSoftware());
  }
  void operator()(const catalog::CreateTopic& command) {
    auto builder = body.initCreateTopic();
    put_uuid(command.topic, builder.getTopic());
    builder.setName(text_ptr(command.name));
    put(command.settings, builder.initSettings(count_of(command.settings)));
    put(command.partitions, builder.initPartitions(count_of(command.partitions)));
    builder.setCreatedMs(command.created_ms);
    builder.setEpochBase(command.epoch_base);
  }
  void operator()(const catalog::ReplicaCreated& command) {
    auto builder = body.initReplicaCreated();
    builder.setUid(command.uid.value);
    put_uuid(command.store, builder.getStore());
    builder.setCreation(command.creation);
  }
  void operator()(const catalog::DeleteTopic& command) {
    auto builder = body.initDeleteTopic();
    put_uuid(command.topic, builder.getTopic());
    builder.setNextEpochBase(command.next_epoch_base);
  }
  void operator()(const catalog::RestartCreation& command) {
    auto builder = body.initRestartCreation();
    put_uuid(command.topic, builder.getTopic());
    builder.setPartition(command.partition);
    builder.setCreation(command.creation);
    put(command.next, builder.initNext());
  }
  void operator()(const catalog::MoveReplica& command) {
    auto builder = body.initMoveReplica();
    put(command.where, builder.initWhere());
    builder.setCreation(command.creation);
    builder.setFrom(command.from.value);
    put(command.to, builder.initTo());
    builder.setHeldUntilMs(command.held_until_ms);
  }
  void operator()(const catalog::AlterTopic& command) {
    auto builder = body.initAlterTopic();
    put_uuid(command.topic, builder.getTopic());
    put(command.set, builder.initSet(count_of(command.set)));
    put(command.unset, builder.initUnset(count_of(command.unset)));
    builder.setFirst(command.first);
    put(command.partitions, builder.initPartitions(count_of(command.partitions)));
  }
  void operator()(const GroupMembers& command) { put(command, body.initGroupMembers()); }
  void operator()(const catalog::ReplicaDestroyed& command) {
    auto builder = body.initReplicaDestroyed();
    builder.setUid(command.uid.value);
    put_uuid(command.store, builder.getStore());
  }
  void operator()(const catalog::WantBroker& command) {
    auto builder = body.initWantBroker();
    builder.setBroker(command.broker.value);
    builder.setWanted(static_cast<schema::Wanted>(command.wanted));
  }
  void operator()(const catalog::SetLogStart& command) {
    put_all(command.items, body.initSetLogStart(count_of(command.items)));
  }
  void operator()(const catalog::Reassign& command) {
    auto builder = body.initReassign();
    put_all(command.items, builder.initItems(count_of(command.items)));
    builder.setHeldUntilMs(command.held_until_ms);
  }
  void operator()(const ChangeAccess& command) { put(command, body.initChangeAccess()); }
  void operator()(const ChangeConfigs& command) { put(command, body.initChangeConfigs()); }
  void operator()(const catalog::ChangeDeletion& command) {
    auto builder = body.initChangeDeletion();
    put_uuid(command.topic, builder.getTopic());
    builder.setStep(static_cast<schema::ChangeDeletion::Step>(command.step));
    builder.setDeletion(command.deletion.value);
    builder.setNextEpochBase(command.next_epoch_base);
  }
  void operator()(const catalog::PauseBalancing& command) {
    body.setPauseBalancing(command.is_paused);
  }
  void operator()(const catalog::SetFeatureLevel& command) {
    body.setSetFeatureLevel(command.level);
  }
  void operator()(const catalog::ForgetBroker& command) {
    auto builder = body.initForgetBroker();
    builder.setBroker(command.broker.value);
    put_uuid(command.store, builder.getStore());
  }
  void operator()(const catalog::WriteOff& command) {
    auto builder = body.initWriteOff();
    put(command.where, builder.initWhere());
    builder.setCreation(command.creation);
    put_all(command.lost, builder.initLost(count_of(command.lost)));
  }
  void operator()(const SnapshotPart& part) { put(part, body.initSnapshotPart()); }
  void operator()(const catalog::CancelMove& command) {
    auto builder = body.initCancelMove();
    put(command.where, builder.initWhere());
    builder.setCreation(command.creation);
    builder.setTo(command.to.value);
  }
};
}  // namespace

static catalog::CreateTopic::Partition get(schema::CreateTopic::Partition::Reader reader,
                                           Reading& reading) {
  return {get_uuid<GroupId>(reader.getGroup()), reader.getCreation(),
          reading.all(reader.getReplicas()), reader.getCopies(), reader.getPinned()};
}

static catalog::CreateTopic get(schema::CreateTopic::Reader reader, Reading& reading) {
  catalog::CreateTopic command;
  command.topic = get_uuid<TopicId>(reader.getTopic());
  command.name = reading.text(reader.getName());
  command.settings = get(reader.getSettings(), reading);
  command.partitions = reading.all(reader.getPartitions());
  command.created_ms = reader.getCreatedMs();
  command.epoch_base = reader.getEpochBase();
  return command;
}

static catalog::AlterTopic get(schema::AlterTopic::Reader reader, Reading& reading) {
  catalog::AlterTopic command;
  command.topic = get_uuid<TopicId>(reader.getTopic());
  command.set = get(reader.getSet(), reading);
  command.unset = reading.all(reader.getUnset());
  command.first = reader.getFirst();
  command.partitions = reading.all(reader.getPartitions());
  return command;
}

static catalog::RegisterBroker get(schema::RegisterBroker::Reader reader, Reading& reading) {
  return {get(reader.getAddress(), reading),
          {reader.getBootEpoch()},
          get(reader.getSoftware(), reading)};
}

static catalog::ReplicaCreated get(schema::ReplicaCreated::Reader reader, Reading&) {
  return {{reader.getUid()}, get_uuid<StoreId>(reader.getStore()), reader.getCreation()};
}

static catalog::RestartCreation get(schema::RestartCreation::Reader reader, Reading& reading) {
  return {get_uuid<TopicId>(reader.getTopic()), reader.getPartition(), reader.getCreation(),
          get(reader.getNext(), reading)};
}

static catalog::MoveReplica get(schema::MoveReplica::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          reader.getCreation(),
          {reader.getFrom()},
          get(reader.getTo(), reading),
          reader.getHeldUntilMs()};
}

static catalog::Command get_body(schema::Command::Body::Reader body, Reading& reading) {
  using Which = schema::Command::Body::Which;
  switch (body.which()) {
    case Which::FOUND:
      return catalog::Found{get(body.getFound(), reading)};
    case Which::REGISTER_BROKER:
      return get(body.getRegisterBroker(), reading);
    case Which::CREATE_TOPIC:
      return get(body.getCreateTopic(), reading);
    case Which::REPLICA_CREATED:
      return get(body.getReplicaCreated(), reading);
    case Which::DELETE_TOPIC:
      return catalog::DeleteTopic{get_uuid<TopicId>(body.getDeleteTopic().getTopic()),
                                  body.getDeleteTopic().getNextEpochBase()};
    case Which::REPLICA_DESTROYED: {
      auto reader = body.getReplicaDestroyed();
      return catalog::ReplicaDestroyed{{reader.getUid()}, get_uuid<StoreId>(reader.getStore())};
    }
    case Which::RESTART_CREATION:
      return get(body.getRestartCreation(), reading);
    case Which::MOVE_REPLICA:
      return get(body.getMoveReplica(), reading);
    case Which::GROUP_MEMBERS:
      return get(body.getGroupMembers(), reading);
    case Which::ALTER_TOPIC:
      return get(body.getAlterTopic(), reading);
    case Which::WANT_BROKER: {
      auto reader = body.getWantBroker();
      return catalog::WantBroker{{reader.getBroker()}, get(reader.getWanted(), reading)};
    }
    case Which::FORGET_BROKER: {
      auto reader = body.getForgetBroker();
      return catalog::ForgetBroker{{reader.getBroker()}, get_uuid<StoreId>(reader.getStore())};
    }
    case Which::SET_FEATURE_LEVEL:
      return catalog::SetFeatureLevel{body.getSetFeatureLevel()};
    case Which::SET_LOG_START:
      return catalog::SetLogStart{reading.all(body.getSetLogStart())};
    case Which::REASSIGN:
      return catalog::Reassign{reading.all(body.getReassign().getItems()),
                               body.getReassign().getHeldUntilMs()};
    case Which::CHANGE_ACCESS:
      return get(body.getChangeAccess(), reading);
    case Which::CHANGE_CONFIGS:
      return get(body.getChangeConfigs(), reading);
    case Which::CHANGE_DELETION: {
      using Step = catalog::ChangeDeletion::Step;
      const auto reader = body.getChangeDeletion();
      return catalog::ChangeDeletion{
          get_uuid<TopicId>(reader.getTopic()),
          reading.choice(reader.getStep(), Step::kDelete, Step::kPurge, "step of a deletion"),
          {reader.getDeletion()},
          reader.getNextEpochBase()};
    }
    case Which::PAUSE_BALANCING:
      return catalog::PauseBalancing{body.getPauseBalancing()};
    case Which::WRITE_OFF: {
      auto reader = body.getWriteOff();
      return catalog::WriteOff{get(reader.getWhere(), reading), reader.getCreation(),
                               reading.all(reader.getLost())};
    }
    case Which::SNAPSHOT_PART:
      return get(body.getSnapshotPart(), reading);
    case Which::CANCEL_MOVE: {
      auto reader = body.getCancelMove();
      return catalog::CancelMove{
          get(reader.getWhere(), reading), reader.getCreation(), {reader.getTo()}};
    }
    case Which::NONE:
      break;
  }
  reading.fail(Code::kUnsupported,
               "unknown command " + std::to_string(static_cast<unsigned>(body.which())));
  return {};
}

static void put(const RememberedStore& remembered, schema::RememberedStore::Builder builder) {
  put_uuid(remembered.store, builder.getStore());
  builder.setBootEpoch(remembered.boot_epoch.value);
  builder.setBootId(remembered.boot_id.value);
  builder.setDurableRound(remembered.durable_round.value);
}

static RememberedStore get(schema::RememberedStore::Reader reader, Reading&) {
  return {get_uuid<StoreId>(reader.getStore()),
          {reader.getBootEpoch()},
          {reader.getBootId()},
          {reader.getDurableRound()}};
}

Bytes encode(const catalog::Command& command) {
  FrameBuilder frame;
  auto root = frame.root<schema::Command>(schema::RootKind::COMMAND);
  std::visit(PutCatalogCommand{root.getBody()}, command);
  return frame.finish();
}
Result<catalog::Command> decode_command(ByteView frame) {
  return decode_frame<schema::Command>(
      frame, schema::RootKind::COMMAND,
      [](auto root, Reading& reading) { return get_body(root.getBody(), reading); });
}

Bytes encode(const FoundingDocument& document) {
  FrameBuilder frame;
  auto root = frame.root<schema::FoundingFrame>(schema::RootKind::FOUNDING_DOCUMENT);
  put(document, root.initDocument());
  return frame.finish();
}
Result<FoundingDocument> decode_founding_document(ByteView frame) {
  return decode_frame<schema::FoundingFrame>(
      frame, schema::RootKind::FOUNDING_DOCUMENT,
      [](auto root, Reading& reading) { return get(root.getDocument(), reading); });
}

Bytes encode(const Configuration& configuration) {
  FrameBuilder frame;
  auto root = frame.root<schema::Configuration>(schema::RootKind::CONFIGURATION);
  put_all(configuration.voters, root.initVoters(count_of(configuration.voters)));
  put_all(configuration.outgoing, root.initOutgoing(count_of(configuration.outgoing)));
  put_all(configuration.learners, root.initLearners(count_of(configuration.learners)));
  return frame.finish();
}
Result<Configuration> decode_configuration(ByteView frame) {
  return decode_frame<schema::Configuration>(
      frame, schema::RootKind::CONFIGURATION, [](auto root, Reading& reading) {
        Configuration configuration;
        configuration.voters = reading.all(root.getVoters());
        configuration.outgoing = reading.all(root.getOutgoing());
        configuration.learners = reading.all(root.getLearners());
        return configuration;
      });
}

Bytes encode(const std::vector<RememberedStore>& stores) {
  FrameBuilder frame;
  auto root = frame.root<schema::RememberedStores>(schema::RootKind::REMEMBERED_STORES);
  put_all(stores, root.initStores(count_of(stores)));
  return frame.finish();
}
Result<std::vector<RememberedStore>> decode_remembered_stores(ByteView frame) {
  return decode_frame<schema::RememberedStores>(
      frame, schema::RootKind::REMEMBERED_STORES,
      [](auto root, Reading& reading) { return reading.all(root.getStores()); });
}

}  // namespace strandlog::wire
