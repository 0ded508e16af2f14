// Client requests to frames and back.
#include "wire/backup/codec.h"
#include "wire/codec_balance.h"
#include "wire/codec_groups.h"
#include "wire/link/codec.h"
#include "wire/queue/codec.h"
#include "wire/schema/client.capnp.h"
#include "wire/security/codec.h"
#include "wire/transaction/codec.h"

namespace strandlog::wire {

using Step = FoundRequest::Step;

// ------------------------------------------------------------------------------------ building

static void put(const ProduceRequest::Item& item, schema::ProduceRequest::Item::Builder builder) {
  put(item.where, builder.getWhere());
  builder.setFrames(item.frames);
  builder.setAttempt(item.attempt);
}

static void put(const FetchRequest::Item& item, schema::FetchRequest::Item::Builder builder) {
  put(item.where, builder.getWhere());
  builder.setFrom(item.from.value);
  builder.setMaxBytes(item.max_bytes);
}

static void put(const ListOffsetsRequest::Item& item, schema::ListOffsetsItem::Builder builder) {
  put(item.where, builder);
  builder.setAppendedMs(item.appended_ms);
}

static void put(const OffsetsForTimesRequest::Item& item, schema::TimeQuery::Builder builder) {
  put(item.where, builder.initWhere());
  builder.setTimestampMs(item.timestamp_ms);
}

static void put(const CountRecordsRequest::Item& item, schema::CountQuery::Builder builder) {
  builder.setLast(item.last);
  put(item.where, builder.initWhere());
  builder.setFrom(item.from.value);
}

static void put(const TrimRequest::Item& item, schema::TrimRequest::Item::Builder builder) {
  put(item.where, builder.getWhere());
  builder.setBefore(item.before.value);
}

namespace {
/// Puts the body of a request, by its type.
struct PutRequest {
  schema::Request::Body::Builder body;

  void operator()(const MetadataRequest& request) {
    auto builder = body.initMetadata();
    put(request.topics, builder.initTopics(count_of(request.topics)));
    builder.setAll(request.all);
    builder.setComplete(request.complete);
    builder.setPagePartitions(request.page_partitions);
    if (!request.after.empty()) builder.setAfter(text_ptr(request.after));
    builder.setPartitions(request.partitions);
  }
  void operator()(const ProduceRequest& request) {
    auto builder = body.initProduce();
    builder.setAcks(request.acks);
    put_all(request.items, builder.initItems(count_of(request.items)));
    if (!request.transactional_id.empty())
      builder.setTransactionalId(text_ptr(request.transactional_id));
    builder.setTransaction(request.transaction);
  }
  void operator()(const FetchRequest& request) {
    auto builder = body.initFetch();
    builder.setMaxWaitMs(request.max_wait_ms);
    builder.setMinBytes(request.min_bytes);
    builder.setMaxBytes(request.max_bytes);
    put_all(request.items, builder.initItems(count_of(request.items)));
    builder.setOfCopy(request.of_copy);
    builder.setReadsCompacted(request.reads_compacted);
    builder.setReadsThinned(request.reads_thinned);
    builder.setReadsCommitted(request.reads_committed);
    builder.setReadsLarge(request.reads_large);
    builder.setMayPark(request.may_park);
    builder.setSession(request.session);
    if (!request.rack.empty()) builder.setRack(text_ptr(request.rack));
  }
  void operator()(const ListOffsetsRequest& request) {
    put_all(request.items, body.initListOffsets(count_of(request.items)));
  }
  template <class Builder>
  static void put_assignments(const ReplicaAssignments& assignments, Builder builder) {
    if (assignments.empty()) return;
    auto list = builder.initAssignments(count_of(assignments));
    for (unsigned i = 0; i < list.size(); ++i) {
      auto brokers = list[i].initBrokers(count_of(assignments[i]));
      for (unsigned j = 0; j < brokers.size(); ++j) brokers.set(j, assignments[i][j].value);
    }
  }
  void operator()(const CreateTopicRequest& request) {
    auto builder = body.initCreateTopic();
    builder.setName(text_ptr(request.name));
    builder.setPartitions(request.partitions);
    builder.setReplication(request.replication);
    put(request.settings, builder.initSettings(count_of(request.settings)));
    put_assignments(request.assignments, builder);
  }
  void operator()(const AlterTopicRequest& request) {
    auto builder = body.initAlterTopic();
    builder.setName(text_ptr(request.name));
    put(request.set, builder.initSet(count_of(request.set)));
    put(request.unset, builder.initUnset(count_of(request.unset)));
    put_assignments(request.assignments, builder);
    builder.setPartitions(request.partitions);
  }
  void operator()(const TrimRequest& request) {
    auto builder = body.initTrim();
    put_all(request.items, builder.initItems(count_of(request.items)));
    builder.setOnlyPlan(request.only_plan);
  }
  void operator()(const DeleteTopicRequest& request) {
    body.setDeleteTopic(text_ptr(request.name));
  }
  void operator()(const DescribePartitionsRequest& request) {
    put_all(request.items, body.initDescribePartitions(count_of(request.items)));
  }
  void operator()(const StatusRequest&) { body.setStatus(); }
  void operator()(const EventsRequest& request) {
    auto builder = body.initEvents();
    builder.setSeries(request.series);
    builder.setAfter(request.after);
  }
  void operator()(const OffsetsForTimesRequest& request) {
    put_all(request.items, body.initOffsetsForTimes(count_of(request.items)));
  }
  void operator()(const QueueFetchRequest& request) { put(request, body.initQueueFetch()); }
  void operator()(const QueueOffsetsRequest& request) { put(request, body.initQueueOffsets()); }
  void operator()(const QueueHeartbeatRequest& request) { put(request, body.initQueueHeartbeat()); }
  void operator()(const AlterQueueRequest& request) { put(request, body.initAlterQueue()); }
  void operator()(const DescribeQueuesRequest& request) { put(request, body.initDescribeQueues()); }
  void operator()(const BackupRequest& request) { put(request, body.initBackup()); }
  void operator()(const BackupStepRequest& request) { put(request, body.initBackupStep()); }
  void operator()(const LinkRequest& request) { put(request, body.initLink()); }
  void operator()(const LinkStepRequest& request) { put(request, body.initLinkStep()); }
  void operator()(const CountRecordsRequest& request) {
    put_all(request.items, body.initCountRecords(count_of(request.items)));
  }
  void operator()(const SetLogStartRequest& request) {
    put_all(request.items, body.initSetLogStart(count_of(request.items)));
  }
  void operator()(const ReassignRequest& request) {
    put_all(request.items, body.initReassign(count_of(request.items)));
  }
  void operator()(const BalanceRequest& request) {
    body.setBalance(static_cast<schema::BalanceAction>(request.action));
  }
  void operator()(const ChangeConfigs& request) { put(request, body.initChangeConfigs()); }
  void operator()(const UndeleteTopicRequest& request) {
    auto builder = body.initUndeleteTopic();
    builder.setName(text_ptr(request.name));
    builder.setId(text_ptr(request.id));
  }
  void operator()(const AlterAccessRequest& request) {
    put(request.change, body.initAlterAccess());
  }
  void operator()(const DescribeAccessRequest& request) { put(request, body.initDescribeAccess()); }
  void operator()(const ReportSizesRequest& request) {
    put_all(request.items, body.initReportSizes(count_of(request.items)));
  }
  void operator()(const CompactRequest& request) {
    put_all(request.items, body.initCompact(count_of(request.items)));
  }
  void operator()(const TransactionRequest& request) { put(request, body.initTransaction()); }
  void operator()(const WriteMarkersRequest& request) { put(request, body.initWriteMarkers()); }
  void operator()(const DescribeTransactionsRequest& request) {
    put(request, body.initDescribeTransactions());
  }
  void operator()(const ProducerIdRequest&) { body.setProducerId(); }
  void operator()(const GroupHeartbeatRequest& request) {
    auto builder = body.initGroupHeartbeat();
    builder.setGroup(text_ptr(request.group));
    put(request.member, builder.initMember());
    builder.setGeneration(request.generation);
    put_all(request.owned, builder.initOwned(count_of(request.owned)));
    builder.setWaitMs(request.wait_ms);
    builder.setLeaves(request.leaves);
    builder.setIncremental(request.is_incremental);
    builder.setKeepsTopics(request.keeps_topics);
    builder.setKeepsPattern(request.keeps_pattern);
    builder.setKeepsOwned(request.keeps_owned);
  }
  void operator()(const CommitOffsetsRequest& request) {
    put(request.commit, body.initCommitOffsets());
  }
  void operator()(const DescribeGroupsRequest& request) {
    auto builder = body.initDescribeGroups();
    builder.setOmitsMembers(request.omits_members);
    builder.setPartition(request.partition);
    put(request.names, builder.initNames(count_of(request.names)));
  }
  void operator()(const DeleteGroupRequest& request) {
    body.setDeleteGroup(text_ptr(request.group));
  }
  void operator()(const FoundRequest& request) {
    auto builder = body.initFound();
    builder.setStep(static_cast<schema::FoundRequest::Step>(request.step));
    if (request.document) put(*request.document, builder.initDocument());
  }
  void operator()(const WantBrokerRequest& request) {
    auto builder = body.initWantBroker();
    builder.setBroker(request.broker.value);
    builder.setWanted(static_cast<schema::Wanted>(request.wanted));
  }
  void operator()(const MoveReplicaRequest& request) {
    auto builder = body.initMoveReplica();
    put(request.where, builder.initWhere());
    builder.setFrom(request.from.value);
    builder.setTo(request.to.value);
    builder.setDryRun(request.dry_run);
  }
  void operator()(const CancelMoveRequest& request) { put(request.where, body.initCancelMove()); }
  void operator()(const WriteOffRequest& request) {
    auto builder = body.initWriteOff();
    put(request.where, builder.initWhere());
    builder.setDryRun(request.dry_run);
  }
  void operator()(const TransferLeaderRequest& request) {
    auto builder = body.initTransferLeader();
    builder.setBalancing(request.is_balancing);
    put(request.where, builder.initWhere());
    builder.setTo(request.to.value);
  }
};
}  // namespace

// ------------------------------------------------------------------------------------- reading

static ProduceRequest::Item get(schema::ProduceRequest::Item::Reader reader, Reading&) {
  return {get_where(reader.getWhere()), reader.getFrames(), reader.getAttempt()};
}

static FetchRequest::Item get(schema::FetchRequest::Item::Reader reader, Reading&) {
  return {get_where(reader.getWhere()), {reader.getFrom()}, reader.getMaxBytes()};
}

static TrimRequest::Item get(schema::TrimRequest::Item::Reader reader, Reading&) {
  return {get_where(reader.getWhere()), {reader.getBefore()}};
}

static MetadataRequest get(schema::MetadataRequest::Reader reader, Reading& reading) {
  return {reading.all(reader.getTopics()),
          reader.getAll(),
          reader.getComplete(),
          reader.getPartitions(),
          reader.getPagePartitions(),
          reading.text(reader.getAfter())};
}

static ProduceRequest get(schema::ProduceRequest::Reader reader, Reading& reading) {
  return {reader.getAcks(), reading.all(reader.getItems()),
          reading.text(reader.getTransactionalId()), reader.getTransaction()};
}

static FetchRequest get(schema::FetchRequest::Reader reader, Reading& reading) {
  return {reader.getMaxWaitMs(),      reader.getMinBytes(),
          reader.getMaxBytes(),       reading.all(reader.getItems()),
          reader.getOfCopy(),         reading.text(reader.getRack()).substr(0, kMaxRackBytes),
          reader.getReadsCompacted(), reader.getReadsCommitted(),
          reader.getReadsLarge(),     false,
          reader.getMayPark(),        reader.getSession(),
          reader.getReadsThinned()};
}

static ReplicaAssignments get_assignments(capnp::List<schema::ReplicaAssignment>::Reader list,
                                          Reading& reading) {
  ReplicaAssignments assignments;
  if (!reading.admit(list.size())) return assignments;
  for (const auto one : list) {
    if (!reading.admit(one.getBrokers().size())) break;
    std::vector<BrokerId>& brokers = assignments.emplace_back();
    for (const uint64_t broker : one.getBrokers()) brokers.push_back({broker});
  }
  return assignments;
}

// No entity has so many configs. Building and copying a larger map would delay other clients.
static bool admit_configs(capnp::List<schema::Setting>::Reader configs, Reading& reading) {
  constexpr size_t kMaxConfigs = 1000;
  if (configs.size() > kMaxConfigs)
    reading.fail(Code::kInvalidArgument, "a request can set at most 1000 configs");
  return configs.size() <= kMaxConfigs;
}

static CreateTopicRequest get(schema::CreateTopicRequest::Reader reader, Reading& reading) {
  CreateTopicRequest request;
  if (!admit_configs(reader.getSettings(), reading)) return request;
  request.name = reading.text(reader.getName());
  request.partitions = reader.getPartitions();
  request.replication = reader.getReplication();
  request.settings = get(reader.getSettings(), reading);
  request.assignments = get_assignments(reader.getAssignments(), reading);
  return request;
}

static AlterTopicRequest get(schema::AlterTopicRequest::Reader reader, Reading& reading) {
  AlterTopicRequest request;
  if (!admit_configs(reader.getSet(), reading)) return request;
  request.name = reading.text(reader.getName());
  request.set = get(reader.getSet(), reading);
  request.unset = reading.all(reader.getUnset());
  request.assignments = get_assignments(reader.getAssignments(), reading);
  request.partitions = reader.getPartitions();
  return request;
}

static FoundRequest get(schema::FoundRequest::Reader reader, Reading& reading) {
  FoundRequest request;
  request.step =
      reading.choice(reader.getStep(), Step::kInspect, Step::kCommit, "initialization step");
  if (reader.hasDocument()) request.document = get(reader.getDocument(), reading);
  return request;
}

static MoveReplicaRequest get(schema::MoveReplicaRequest::Reader reader, Reading& reading) {
  return {
      get(reader.getWhere(), reading), {reader.getFrom()}, {reader.getTo()}, reader.getDryRun()};
}

static ListOffsetsRequest::Item get(schema::ListOffsetsItem::Reader reader, Reading&) {
  return {get_where(reader), reader.getAppendedMs()};
}

static OffsetsForTimesRequest::Item get(schema::TimeQuery::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), reader.getTimestampMs()};
}

static CountRecordsRequest::Item get(schema::CountQuery::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), {reader.getFrom()}, reader.getLast()};
}

static RequestBody get_body(schema::Request::Body::Reader body, Reading& reading) {
  using Which = schema::Request::Body::Which;
  switch (body.which()) {
    case Which::METADATA:
      return get(body.getMetadata(), reading);
    case Which::PRODUCE:
      return get(body.getProduce(), reading);
    case Which::FETCH:
      return get(body.getFetch(), reading);
    case Which::LIST_OFFSETS:
      return ListOffsetsRequest{reading.all(body.getListOffsets())};
    case Which::CREATE_TOPIC:
      return get(body.getCreateTopic(), reading);
    case Which::DELETE_TOPIC:
      return DeleteTopicRequest{reading.text(body.getDeleteTopic())};
    case Which::DESCRIBE_PARTITIONS:
      return DescribePartitionsRequest{reading.all(body.getDescribePartitions())};
    case Which::STATUS:
      return StatusRequest{};
    case Which::EVENTS:
      return EventsRequest{body.getEvents().getSeries(), body.getEvents().getAfter()};
    case Which::OFFSETS_FOR_TIMES:
      return OffsetsForTimesRequest{reading.all(body.getOffsetsForTimes())};
    case Which::QUEUE_FETCH:
      return get(body.getQueueFetch(), reading);
    case Which::QUEUE_OFFSETS:
      return get(body.getQueueOffsets(), reading);
    case Which::QUEUE_HEARTBEAT:
      return get(body.getQueueHeartbeat(), reading);
    case Which::ALTER_QUEUE:
      if (!admit_configs(body.getAlterQueue().getConfigs(), reading)) return {};
      return get(body.getAlterQueue(), reading);
    case Which::DESCRIBE_QUEUES:
      return get(body.getDescribeQueues(), reading);
    case Which::BACKUP:
      return get(body.getBackup(), reading);
    case Which::BACKUP_STEP:
      return get(body.getBackupStep(), reading);
    case Which::LINK:
      return get(body.getLink(), reading);
    case Which::LINK_STEP:
      return get(body.getLinkStep(), reading);
    case Which::COUNT_RECORDS:
      return CountRecordsRequest{reading.all(body.getCountRecords())};
    case Which::SET_LOG_START:
      return SetLogStartRequest{reading.all(body.getSetLogStart())};
    case Which::REASSIGN:
      return ReassignRequest{reading.all(body.getReassign())};
    case Which::BALANCE:
      return BalanceRequest{reading.choice(body.getBalance(), BalanceRequest::Action::kDescribe,
                                           BalanceRequest::Action::kResume, "balance action")};
    case Which::REPORT_SIZES:
      return ReportSizesRequest{reading.all(body.getReportSizes())};
    case Which::ALTER_ACCESS:
      return AlterAccessRequest{get(body.getAlterAccess(), reading)};
    case Which::UNDELETE_TOPIC:
      return UndeleteTopicRequest{reading.text(body.getUndeleteTopic().getName()),
                                  reading.text(body.getUndeleteTopic().getId())};
    case Which::CHANGE_CONFIGS:
      if (!admit_configs(body.getChangeConfigs().getSet(), reading)) return {};
      return get(body.getChangeConfigs(), reading);
    case Which::DESCRIBE_ACCESS:
      return get(body.getDescribeAccess(), reading);
    case Which::COMPACT:
      return CompactRequest{reading.all(body.getCompact())};
    case Which::TRANSACTION:
      return get(body.getTransaction(), reading);
    case Which::WRITE_MARKERS:
      return get(body.getWriteMarkers(), reading);
    case Which::DESCRIBE_TRANSACTIONS:
      return get(body.getDescribeTransactions(), reading);
    case Which::PRODUCER_ID:
      return ProducerIdRequest{};
    case Which::GROUP_HEARTBEAT: {
      auto reader = body.getGroupHeartbeat();
      return GroupHeartbeatRequest{reading.text(reader.getGroup()),
                                   get(reader.getMember(), reading),
                                   reader.getGeneration(),
                                   reading.all(reader.getOwned()),
                                   reader.getWaitMs(),
                                   reader.getLeaves(),
                                   reader.getIncremental(),
                                   reader.getKeepsTopics(),
                                   reader.getKeepsPattern(),
                                   reader.getKeepsOwned()};
    }
    case Which::COMMIT_OFFSETS:
      return CommitOffsetsRequest{get(body.getCommitOffsets(), reading)};
    case Which::DESCRIBE_GROUPS:
      return DescribeGroupsRequest{body.getDescribeGroups().getPartition(),
                                   reading.all(body.getDescribeGroups().getNames()),
                                   {},
                                   body.getDescribeGroups().getOmitsMembers()};
    case Which::DELETE_GROUP:
      return DeleteGroupRequest{reading.text(body.getDeleteGroup())};
    case Which::FOUND:
      return get(body.getFound(), reading);
    case Which::ALTER_TOPIC:
      return get(body.getAlterTopic(), reading);
    case Which::TRIM:
      return TrimRequest{reading.all(body.getTrim().getItems()), body.getTrim().getOnlyPlan()};
    case Which::WANT_BROKER: {
      auto reader = body.getWantBroker();
      return WantBrokerRequest{{reader.getBroker()}, get(reader.getWanted(), reading)};
    }
    case Which::MOVE_REPLICA:
      return get(body.getMoveReplica(), reading);
    case Which::CANCEL_MOVE:
      return CancelMoveRequest{get(body.getCancelMove(), reading)};
    case Which::WRITE_OFF: {
      auto reader = body.getWriteOff();
      return WriteOffRequest{get(reader.getWhere(), reading), reader.getDryRun()};
    }
    case Which::TRANSFER_LEADER: {
      auto reader = body.getTransferLeader();
      return TransferLeaderRequest{
          get(reader.getWhere(), reading), {reader.getTo()}, reader.getBalancing()};
    }
  }
  reading.fail(Code::kUnsupported,
               "unknown request " + std::to_string(static_cast<unsigned>(body.which())));
  return {};
}

Bytes encode(const Request& request) {
  FrameBuilder frame;
  auto root = frame.root<schema::Request>(schema::RootKind::REQUEST);
  root.setId(request.id);
  root.setDeadlineMs(request.deadline_ms);
  put_uuid(request.cluster, root.getCluster());
  root.setClientId(text_ptr(request.client_id));
  root.setTraceId(request.trace_id);
  root.setMinimumCatalogIndex(request.minimum_catalog_index);
  if (request.on_behalf_of) put(*request.on_behalf_of, root.initOnBehalfOf());
  std::visit(PutRequest{root.getBody()}, request.body);
  return frame.finish();
}

uint64_t request_id_of(ByteView frame) {
  auto flat = open_frame(frame);
  if (!flat.ok()) return 0;
  try {
    FrameReader message(*flat);
    auto root = message.root<schema::Request>();
    return root.getKind() == schema::RootKind::REQUEST ? root.getId() : 0;
  } catch (const kj::Exception&) {
    return 0;
  }
}

Result<Request> decode_request(ByteView frame) {
  return decode_frame<schema::Request>(
      frame, schema::RootKind::REQUEST, [](schema::Request::Reader root, Reading& reading) {
        Request request;
        request.id = root.getId();
        request.deadline_ms = root.getDeadlineMs();
        request.cluster = get_uuid<ClusterId>(root.getCluster());
        request.client_id = reading.text(root.getClientId());
        request.trace_id = root.getTraceId();
        request.minimum_catalog_index = root.getMinimumCatalogIndex();
        if (root.hasOnBehalfOf()) request.on_behalf_of = get(root.getOnBehalfOf(), reading);
        request.body = get_body(root.getBody(), reading);
        return request;
      });
}

}  // namespace strandlog::wire
