// Client answers to frames and back.
#include "wire/backup/codec.h"
#include "wire/codec_balance.h"
#include "wire/codec_groups.h"
#include "wire/link/codec.h"
#include "wire/queue/codec.h"
#include "wire/schema/client.capnp.h"
#include "wire/security/codec.h"
#include "wire/transaction/codec.h"

namespace strandlog::wire {

// ------------------------------------------------------------------------------------ building

// A client of wire version 1 drops a whole response that has a code it does not know.
constexpr Code kLastCodeOfWireVersion1 = Code::kUnknownProducer;

/// A later code travels as a code of version 1 that makes the client do the right thing.
static Code code_for_wire_version_1(Code code) {
  if (code <= kLastCodeOfWireVersion1) return code;
  return is_retriable(code) ? Code::kBusy : Code::kUnsupported;
}

void put(const WireError& error, schema::WireError::Builder builder) {
  builder.setCode(static_cast<uint16_t>(code_for_wire_version_1(error.code)));
  builder.setText(text_ptr(error.text));
  builder.setLeader(error.leader.value);
  builder.setLeaderAddress(text_ptr(error.leader_address));
}

/// The two fields that every item about a partition begins with.
template <class Item, class Builder>
static void put_head(const Item& item, Builder builder) {
  put(item.where, builder.getWhere());
  if (item.error) put(*item.error, builder.initError());
}

static void put(const MetadataAnswer::Broker& broker,
                schema::MetadataAnswer::Broker::Builder builder) {
  put(broker.address, builder.initAddress());
  builder.setAlive(broker.alive);
  builder.setWanted(static_cast<schema::Wanted>(broker.wanted));
  builder.setCrowded(broker.crowded);
  put(broker.software, builder.initSoftware());
}

static void put(const Condition& condition, schema::StatusAnswer::Condition::Builder builder) {
  builder.setName(text_ptr(condition.name));
  builder.setCause(text_ptr(condition.cause));
  builder.setRunbook(text_ptr(condition.runbook));
}

static void put(const MetadataAnswer::Replica& replica,
                schema::MetadataAnswer::Replica::Builder builder) {
  builder.setBroker(replica.broker.value);
  builder.setUid(replica.uid.value);
  builder.setLost(replica.lost);
  builder.setFaulty(replica.faulty);
  builder.setOutOfSync(replica.out_of_sync);
}

static void put(const MetadataAnswer::Move& move, schema::MetadataAnswer::Move::Builder builder) {
  builder.setTo(move.to.value);
  builder.setUid(move.uid.value);
  builder.setFrom(move.from.value);
  builder.setMade(move.made);
  builder.setCancelled(move.cancelled);
}

static void put(const MetadataAnswer::Partition& partition,
                schema::MetadataAnswer::Partition::Builder builder) {
  builder.setPartition(partition.partition);
  put_uuid(partition.group, builder.getGroup());
  builder.setCreated(partition.created);
  builder.setLeader(partition.leader.value);
  builder.setTerm(partition.term.value);
  put_all(partition.replicas, builder.initReplicas(count_of(partition.replicas)));
  if (partition.move) put(*partition.move, builder.initMove());
  builder.setCopies(partition.copies);
  if (!partition.assigned.empty())
    put_brokers(partition.assigned, builder.initAssigned(count_of(partition.assigned)));
}

static void put(const MetadataAnswer::Topic& topic,
                schema::MetadataAnswer::Topic::Builder builder) {
  builder.setName(text_ptr(topic.name));
  put_uuid(topic.id, builder.getId());
  if (topic.error) put(*topic.error, builder.initError());
  put(topic.settings, builder.initSettings(count_of(topic.settings)));
  put_all(topic.partitions, builder.initPartitions(count_of(topic.partitions)));
}

static void put(const ProduceAnswer::Item& item, schema::ProduceAnswer::Item::Builder builder) {
  put_head(item, builder);
  builder.setBaseOffset(item.base_offset.value);
  builder.setAppendTimeMs(item.append_time_ms);
  if (item.offsets.empty()) return;
  unsigned i = 0;
  auto offsets = builder.initOffsets(count_of(item.offsets));
  for (Offset offset : item.offsets) offsets.set(i++, offset.value);
}

static void put(const FetchAnswer::Item& item, schema::FetchAnswer::Item::Builder builder) {
  put_head(item, builder);
  builder.setHighWatermark(item.high_watermark.value);
  builder.setStableEnd(item.stable_end.value);
  builder.setLogStart(item.log_start.value);
  builder.setFrames(item.frames);
  builder.setIsEnd(item.is_end);
  builder.setIsCompacted(item.is_compacted);
  builder.setIsParked(item.is_parked);
  if (!item.aborted.empty()) put_all(item.aborted, builder.initAborted(count_of(item.aborted)));
  if (item.follower == BrokerId{}) return;
  builder.setFollower(item.follower.value);
  builder.setFollowerAddress(text_ptr(item.follower_address));
}

static void put(const ListOffsetsAnswer::Item& item,
                schema::ListOffsetsAnswer::Item::Builder builder) {
  put_head(item, builder);
  builder.setStart(item.start.value);
  builder.setEnd(item.end.value);
  builder.setUnstable(item.unstable);
}

static void put(const OffsetsForTimesAnswer::Item& item, schema::TimeResult::Builder builder) {
  put_head(item, builder);
  builder.setOffset(item.offset.value);
  builder.setFound(item.timestamp_ms.has_value());
  builder.setTimestampMs(item.timestamp_ms.value_or(0));
}

static void put(const CountRecordsAnswer::Item& item, schema::CountResult::Builder builder) {
  put_head(item, builder);
  builder.setEnd(item.end.value);
  builder.setRecords(item.records);
  builder.setOffsetsBack(item.offsets_back);
}

static void put(const TrimAnswer::Item& item, schema::TrimAnswer::Item::Builder builder) {
  put_head(item, builder);
  builder.setStart(item.start.value);
  builder.setNext(item.next.value);
}

static void put(const DescribePartitionsAnswer::Replica& replica,
                schema::DescribePartitionsAnswer::Replica::Builder builder) {
  builder.setBroker(replica.broker.value);
  builder.setUid(replica.uid.value);
  builder.setCondition(static_cast<schema::ReplicaCondition>(replica.condition));
  builder.setMatch(replica.match.value);
  builder.setBytes(replica.bytes);
}

static void put(const DescribePartitionsAnswer::Hold& hold,
                schema::DescribePartitionsAnswer::Hold::Builder builder) {
  builder.setName(text_ptr(hold.name));
  builder.setFrom(hold.from.value);
}

static void put(const DescribePartitionsAnswer::Item& item,
                schema::DescribePartitionsAnswer::Item::Builder builder) {
  put_head(item, builder);
  builder.setTerm(item.term.value);
  put_all(item.replicas, builder.initReplicas(count_of(item.replicas)));
  builder.setStart(item.start.value);
  builder.setHighWatermark(item.high_watermark.value);
  builder.setEnd(item.end.value);
  builder.setBytes(item.bytes);
  builder.setCompactedTo(item.compacted_to.value);
  builder.setRemoteBytes(item.remote_bytes);
  builder.setLocalStart(item.local_start.value);
  if (!item.holds.empty()) put_all(item.holds, builder.initHolds(count_of(item.holds)));
  const auto& open = item.open_transactions;
  if (!open.empty()) put_all(open, builder.initOpenTransactions(count_of(open)));
}

static void put(const std::pair<const std::string, uint64_t>& counter,
                schema::StatusAnswer::Counter::Builder builder) {
  builder.setName(text_ptr(counter.first));
  builder.setValue(counter.second);
}

static void put(const std::pair<const std::string, StatusAnswer::Histogram>& histogram,
                schema::StatusAnswer::Histogram::Builder builder) {
  builder.setName(text_ptr(histogram.first));
  builder.setCount(histogram.second.count);
  builder.setSum(histogram.second.sum);
  builder.setP50(histogram.second.p50);
  builder.setP99(histogram.second.p99);
  builder.setP999(histogram.second.p999);
  builder.setMax(histogram.second.max);
}

static void put(const Event& event, schema::Event::Builder builder) {
  builder.setTimeMs(event.time_ms);
  builder.setLevel(text_ptr(event.level));
  builder.setName(text_ptr(event.name));
  builder.setText(text_ptr(event.text));
  put(event.fields, builder.initFields(count_of(event.fields)));
}

namespace {
/// Puts the body of an answer, by its type.
struct PutAnswer {
  schema::Answer::Body::Builder body;

  template <class Items, class Builder>
  void put_each(const Items& items, Builder list) {
    for (unsigned i = 0; i < list.size(); ++i) put(items[i], list[i]);
  }

  void operator()(std::monostate) { body.setNone(); }
  void operator()(const MetadataAnswer& answer) {
    auto builder = body.initMetadata();
    put_uuid(answer.cluster, builder.getCluster());
    builder.setCatalogLeader(answer.catalog_leader.value);
    builder.setFeatureLevel(answer.feature_level);
    if (!answer.continue_after.empty()) builder.setContinueAfter(text_ptr(answer.continue_after));
    builder.setMayHideTopics(answer.may_hide_topics);
    builder.setCatalogIndex(answer.catalog_index);
    put_all(answer.brokers, builder.initBrokers(count_of(answer.brokers)));
    put_all(answer.topics, builder.initTopics(count_of(answer.topics)));
  }
  void operator()(const ProduceAnswer& answer) {
    put_all(answer.items, body.initProduce().initItems(count_of(answer.items)));
  }
  void operator()(const FetchAnswer& answer) {
    auto builder = body.initFetch();
    builder.setSession(answer.session);
    builder.setContinues(answer.continues);
    put_all(answer.items, builder.initItems(count_of(answer.items)));
  }
  void operator()(const ListOffsetsAnswer& answer) {
    put_all(answer.items, body.initListOffsets().initItems(count_of(answer.items)));
  }
  void operator()(const CreateTopicAnswer& answer) {
    auto builder = body.initCreateTopic();
    put_uuid(answer.topic, builder.getTopic());
    builder.setCatalogIndex(answer.catalog_index);
    builder.setReplication(answer.replication);
  }
  void operator()(const DeleteTopicAnswer& answer) {
    body.initDeleteTopic().setCatalogIndex(answer.catalog_index);
  }
  void operator()(const TrimAnswer& answer) {
    put_all(answer.items, body.initTrim().initItems(count_of(answer.items)));
  }
  void operator()(const DescribePartitionsAnswer& answer) {
    put_all(answer.items, body.initDescribePartitions().initItems(count_of(answer.items)));
  }
  void operator()(const StatusAnswer& answer) {
    auto builder = body.initStatus();
    builder.setBroker(answer.broker.value);
    put_uuid(answer.store, builder.getStore());
    put_uuid(answer.cluster, builder.getCluster());
    builder.setFounding(static_cast<schema::FoundingState>(answer.founding));
    builder.setVersion(text_ptr(answer.version));
    builder.setState(text_ptr(answer.state));
    builder.setBootEpoch(answer.boot_epoch.value);
    unsigned i = 0;
    auto conditions = builder.initConditions(count_of(answer.conditions));
    for (const auto& condition : answer.conditions) put(condition, conditions[i++]);
    i = 0;
    auto counters = builder.initCounters(count_of(answer.counters));
    for (const auto& counter : answer.counters) put(counter, counters[i++]);
    i = 0;
    auto histograms = builder.initHistograms(count_of(answer.histograms));
    for (const auto& histogram : answer.histograms) put(histogram, histograms[i++]);
  }
  void operator()(const EventsAnswer& answer) {
    auto builder = body.initEvents();
    builder.setBroker(answer.broker.value);
    builder.setSeries(answer.series);
    builder.setLast(answer.last);
    builder.setMissed(answer.missed);
    put_each(answer.events, builder.initEvents(count_of(answer.events)));
  }
  void operator()(const FoundAnswer& answer) {
    auto builder = body.initFound();
    builder.setState(static_cast<schema::FoundingState>(answer.state));
    put(answer.address, builder.initAddress());
    if (answer.document) put(*answer.document, builder.initDocument());
  }
  void operator()(const DescribeAccessAnswer& answer) { put(answer, body.initDescribeAccess()); }
  void operator()(const TransactionAnswer& answer) { put(answer, body.initTransaction()); }
  void operator()(const DescribeTransactionsAnswer& answer) {
    put(answer, body.initDescribeTransactions());
  }
  void operator()(const BalanceAnswer& answer) { put(answer, body.initBalance()); }
  void operator()(const OffsetsForTimesAnswer& answer) {
    put_all(answer.items, body.initOffsetsForTimes(count_of(answer.items)));
  }
  void operator()(const QueueFetchAnswer& answer) { put(answer, body.initQueueFetch()); }
  void operator()(const QueueOffsetsAnswer& answer) { put(answer, body.initQueueOffsets()); }
  void operator()(const QueueHeartbeatAnswer& answer) { put(answer, body.initQueueHeartbeat()); }
  void operator()(const DescribeQueuesAnswer& answer) { put(answer, body.initDescribeQueues()); }
  void operator()(const BackupAnswer& answer) { put(answer, body.initBackup()); }
  void operator()(const BackupStepAnswer& answer) { put(answer, body.initBackupStep()); }
  void operator()(const LinkAnswer& answer) { put(answer, body.initLink()); }
  void operator()(const LinkStepAnswer& answer) { put(answer, body.initLinkStep()); }
  void operator()(const CountRecordsAnswer& answer) {
    put_all(answer.items, body.initCountRecords(count_of(answer.items)));
  }
  void operator()(const ProducerIdAnswer& answer) { body.setProducerId(answer.id); }
  void operator()(const GroupHeartbeatAnswer& answer) {
    auto builder = body.initGroupHeartbeat();
    builder.setGeneration(answer.generation);
    put_all(answer.assigned, builder.initAssigned(count_of(answer.assigned)));
    builder.setUnchanged(answer.is_unchanged);
  }
  void operator()(const CommitOffsetsAnswer& answer) {
    put_all(answer.refused, body.initCommitOffsets(count_of(answer.refused)));
  }
  void operator()(const DescribeGroupsAnswer& answer) {
    put_all(answer.groups, body.initDescribeGroups(count_of(answer.groups)));
  }
  void operator()(const DoneAnswer& answer) {
    auto builder = body.initDone();
    builder.setCatalogIndex(answer.catalog_index);
    builder.setConfiguration(answer.configuration.value);
  }
};
}  // namespace

// ------------------------------------------------------------------------------------- reading

WireError get(schema::WireError::Reader reader, Reading& reading) {
  WireError error;
  error.code =
      reading.choice(reader.getCode(), Code::kInternal, kLastCodeOfWireVersion1, "error code");
  error.text = reading.text(reader.getText());
  error.leader = {reader.getLeader()};
  error.leader_address = reading.text(reader.getLeaderAddress());
  return error;
}

/// Item begins with `where` and `error`, see put_head().
template <class Item, class Reader>
static Item get_head(Reader reader, Reading& reading) {
  Item item;
  item.where = get_where(reader.getWhere());
  if (reader.hasError()) item.error = get(reader.getError(), reading);
  return item;
}

static MetadataAnswer::Broker get(schema::MetadataAnswer::Broker::Reader reader, Reading& reading) {
  return {get(reader.getAddress(), reading), reader.getAlive(), get(reader.getWanted(), reading),
          reader.getCrowded(), get(reader.getSoftware(), reading)};
}

static MetadataAnswer::Replica get(schema::MetadataAnswer::Replica::Reader reader, Reading&) {
  return {{reader.getBroker()},
          {reader.getUid()},
          reader.getLost(),
          reader.getFaulty(),
          reader.getOutOfSync()};
}

static MetadataAnswer::Move get(schema::MetadataAnswer::Move::Reader reader, Reading&) {
  return {{reader.getTo()},
          {reader.getUid()},
          {reader.getFrom()},
          reader.getMade(),
          reader.getCancelled()};
}

static MetadataAnswer::Partition get(schema::MetadataAnswer::Partition::Reader reader,
                                     Reading& reading) {
  MetadataAnswer::Partition partition;
  partition.partition = reader.getPartition();
  partition.group = get_uuid<GroupId>(reader.getGroup());
  partition.created = reader.getCreated();
  partition.leader = {reader.getLeader()};
  partition.term = {reader.getTerm()};
  partition.replicas = reading.all(reader.getReplicas());
  if (reader.hasMove()) partition.move = get(reader.getMove(), reading);
  partition.copies = reader.getCopies();
  partition.assigned = get_brokers(reader.getAssigned(), reading);
  return partition;
}

static MetadataAnswer::Topic get(schema::MetadataAnswer::Topic::Reader reader, Reading& reading) {
  MetadataAnswer::Topic topic;
  topic.name = reading.text(reader.getName());
  topic.id = get_uuid<TopicId>(reader.getId());
  if (reader.hasError()) topic.error = get(reader.getError(), reading);
  topic.settings = get(reader.getSettings(), reading);
  topic.partitions = reading.all(reader.getPartitions());
  return topic;
}

static MetadataAnswer get(schema::MetadataAnswer::Reader reader, Reading& reading) {
  MetadataAnswer answer;
  answer.cluster = get_uuid<ClusterId>(reader.getCluster());
  answer.catalog_leader = {reader.getCatalogLeader()};
  answer.feature_level = reader.getFeatureLevel();
  answer.continue_after = reading.text(reader.getContinueAfter());
  answer.may_hide_topics = reader.getMayHideTopics();
  answer.catalog_index = reader.getCatalogIndex();
  answer.brokers = reading.all(reader.getBrokers());
  answer.topics = reading.all(reader.getTopics());
  return answer;
}

static ProduceAnswer::Item get(schema::ProduceAnswer::Item::Reader reader, Reading& reading) {
  auto item = get_head<ProduceAnswer::Item>(reader, reading);
  item.base_offset = {reader.getBaseOffset()};
  item.append_time_ms = reader.getAppendTimeMs();
  for (uint64_t offset : reader.getOffsets()) item.offsets.push_back({offset});
  return item;
}

static FetchAnswer::Item get(schema::FetchAnswer::Item::Reader reader, Reading& reading) {
  auto item = get_head<FetchAnswer::Item>(reader, reading);
  item.high_watermark = {reader.getHighWatermark()};
  item.stable_end = {reader.getStableEnd()};
  item.log_start = {reader.getLogStart()};
  item.frames = reader.getFrames();
  item.is_end = reader.getIsEnd();
  item.is_compacted = reader.getIsCompacted();
  item.is_parked = reader.getIsParked();
  item.aborted = reading.all(reader.getAborted());
  item.follower = {reader.getFollower()};
  item.follower_address = reading.text(reader.getFollowerAddress());
  return item;
}

static ListOffsetsAnswer::Item get(schema::ListOffsetsAnswer::Item::Reader reader,
                                   Reading& reading) {
  auto item = get_head<ListOffsetsAnswer::Item>(reader, reading);
  item.start = {reader.getStart()};
  item.end = {reader.getEnd()};
  item.unstable = reader.getUnstable();
  return item;
}

static OffsetsForTimesAnswer::Item get(schema::TimeResult::Reader reader, Reading& reading) {
  auto item = get_head<OffsetsForTimesAnswer::Item>(reader, reading);
  item.offset = {reader.getOffset()};
  if (reader.getFound()) item.timestamp_ms = reader.getTimestampMs();
  return item;
}

static CountRecordsAnswer::Item get(schema::CountResult::Reader reader, Reading& reading) {
  auto item = get_head<CountRecordsAnswer::Item>(reader, reading);
  item.end = {reader.getEnd()};
  item.records = reader.getRecords();
  item.offsets_back = reader.getOffsetsBack();
  return item;
}

static TrimAnswer::Item get(schema::TrimAnswer::Item::Reader reader, Reading& reading) {
  auto item = get_head<TrimAnswer::Item>(reader, reading);
  item.start = {reader.getStart()};
  item.next = {reader.getNext()};
  return item;
}

static DescribePartitionsAnswer::Replica get(
    schema::DescribePartitionsAnswer::Replica::Reader reader, Reading& reading) {
  return {{reader.getBroker()},
          {reader.getUid()},
          reading.choice(reader.getCondition(), ReplicaCondition::kInSync,
                         ReplicaCondition::kOffline, "replica condition"),
          {reader.getMatch()},
          reader.getBytes()};
}

static DescribePartitionsAnswer::Hold get(schema::DescribePartitionsAnswer::Hold::Reader reader,
                                          Reading& reading) {
  return {reading.text(reader.getName()), {reader.getFrom()}};
}

static DescribePartitionsAnswer::Item get(schema::DescribePartitionsAnswer::Item::Reader reader,
                                          Reading& reading) {
  auto item = get_head<DescribePartitionsAnswer::Item>(reader, reading);
  item.term = {reader.getTerm()};
  item.replicas = reading.all(reader.getReplicas());
  item.start = {reader.getStart()};
  item.high_watermark = {reader.getHighWatermark()};
  item.end = {reader.getEnd()};
  item.bytes = reader.getBytes();
  item.compacted_to = {reader.getCompactedTo()};
  item.remote_bytes = reader.getRemoteBytes();
  item.local_start = {reader.getLocalStart()};
  item.holds = reading.all(reader.getHolds());
  item.open_transactions = reading.all(reader.getOpenTransactions());
  return item;
}

static CreateTopicAnswer get(schema::CreateTopicAnswer::Reader reader, Reading&) {
  return {get_uuid<TopicId>(reader.getTopic()), reader.getCatalogIndex(), reader.getReplication()};
}

static Condition get(schema::StatusAnswer::Condition::Reader reader, Reading& reading) {
  return {reading.text(reader.getName()), reading.text(reader.getCause()),
          reading.text(reader.getRunbook())};
}

static StatusAnswer get(schema::StatusAnswer::Reader reader, Reading& reading) {
  StatusAnswer answer;
  answer.conditions = reading.all(reader.getConditions());
  answer.broker = {reader.getBroker()};
  answer.store = get_uuid<StoreId>(reader.getStore());
  answer.cluster = get_uuid<ClusterId>(reader.getCluster());
  answer.founding = get(reader.getFounding(), reading);
  answer.version = reading.text(reader.getVersion());
  answer.state = reading.text(reader.getState());
  answer.boot_epoch = {reader.getBootEpoch()};
  auto name = [](auto item) { return item.getName(); };
  answer.counters = reading.named<uint64_t>(reader.getCounters(), name,
                                            [](auto item) { return item.getValue(); });
  answer.histograms = reading.named<StatusAnswer::Histogram>(
      reader.getHistograms(), name, [](auto item) -> StatusAnswer::Histogram {
        return {item.getCount(), item.getSum(),  item.getP50(),
                item.getP99(),   item.getP999(), item.getMax()};
      });
  return answer;
}

static Event get(schema::Event::Reader reader, Reading& reading) {
  return {reader.getTimeMs(), reading.text(reader.getLevel()), reading.text(reader.getName()),
          reading.text(reader.getText()), get(reader.getFields(), reading)};
}

static EventsAnswer get(schema::EventsAnswer::Reader reader, Reading& reading) {
  return {BrokerId{reader.getBroker()}, reader.getSeries(), reader.getLast(), reader.getMissed(),
          reading.all(reader.getEvents())};
}

static FoundAnswer get(schema::FoundAnswer::Reader reader, Reading& reading) {
  FoundAnswer answer;
  answer.state = get(reader.getState(), reading);
  answer.address = get(reader.getAddress(), reading);
  if (reader.hasDocument()) answer.document = get(reader.getDocument(), reading);
  return answer;
}

static AnswerBody get_body(schema::Answer::Body::Reader body, Reading& reading) {
  using Which = schema::Answer::Body::Which;
  switch (body.which()) {
    case Which::NONE:
      return {};
    case Which::METADATA:
      return get(body.getMetadata(), reading);
    case Which::PRODUCE:
      return ProduceAnswer{reading.all(body.getProduce().getItems())};
    case Which::FETCH:
      return FetchAnswer{reading.all(body.getFetch().getItems()), body.getFetch().getSession(),
                         body.getFetch().getContinues()};
    case Which::LIST_OFFSETS:
      return ListOffsetsAnswer{reading.all(body.getListOffsets().getItems())};
    case Which::CREATE_TOPIC:
      return get(body.getCreateTopic(), reading);
    case Which::DELETE_TOPIC:
      return DeleteTopicAnswer{body.getDeleteTopic().getCatalogIndex()};
    case Which::DESCRIBE_PARTITIONS:
      return DescribePartitionsAnswer{reading.all(body.getDescribePartitions().getItems())};
    case Which::STATUS:
      return get(body.getStatus(), reading);
    case Which::EVENTS:
      return get(body.getEvents(), reading);
    case Which::FOUND:
      return get(body.getFound(), reading);
    case Which::GROUP_HEARTBEAT:
      return GroupHeartbeatAnswer{body.getGroupHeartbeat().getGeneration(),
                                  reading.all(body.getGroupHeartbeat().getAssigned()),
                                  body.getGroupHeartbeat().getUnchanged()};
    case Which::COMMIT_OFFSETS:
      return CommitOffsetsAnswer{reading.all(body.getCommitOffsets())};
    case Which::DESCRIBE_GROUPS:
      return DescribeGroupsAnswer{reading.all(body.getDescribeGroups())};
    case Which::DESCRIBE_ACCESS:
      return get(body.getDescribeAccess(), reading);
    case Which::TRANSACTION:
      return get(body.getTransaction(), reading);
    case Which::DESCRIBE_TRANSACTIONS:
      return get(body.getDescribeTransactions(), reading);
    case Which::BALANCE:
      return get(body.getBalance(), reading);
    case Which::OFFSETS_FOR_TIMES:
      return OffsetsForTimesAnswer{reading.all(body.getOffsetsForTimes())};
    case Which::QUEUE_FETCH:
      return get(body.getQueueFetch(), reading);
    case Which::QUEUE_OFFSETS:
      return get(body.getQueueOffsets(), reading);
    case Which::QUEUE_HEARTBEAT:
      return get(body.getQueueHeartbeat(), reading);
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
      return CountRecordsAnswer{reading.all(body.getCountRecords())};
    case Which::PRODUCER_ID:
      return ProducerIdAnswer{body.getProducerId()};
    case Which::DONE:
      return DoneAnswer{body.getDone().getCatalogIndex(), {body.getDone().getConfiguration()}};
    case Which::TRIM:
      return TrimAnswer{reading.all(body.getTrim().getItems())};
  }
  reading.fail(Code::kUnsupported,
               "unknown response " + std::to_string(static_cast<unsigned>(body.which())));
  return {};
}

static Bytes encode_whole(const Answer& answer) {
  FrameBuilder frame;
  auto root = frame.root<schema::Answer>(schema::RootKind::ANSWER);
  root.setId(answer.id);
  put_uuid(answer.cluster, root.getCluster());
  root.setThrottleMs(answer.throttle_ms);
  if (answer.error) put(*answer.error, root.initError());
  std::visit(PutAnswer{root.getBody()}, answer.body);
  if (!answer.forwarded_frames.empty()) {
    auto blobs = root.initForwardedFrames(count_of(answer.forwarded_frames));
    for (unsigned i = 0; i < blobs.size(); ++i) blobs.set(i, data_ptr(answer.forwarded_frames[i]));
  }
  return frame.finish();
}

Bytes encode(const Answer& answer) {
  Bytes frame = encode_whole(answer);
  if (frame.size() <= kMaxControlFrame) return frame;
  if (std::holds_alternative<DescribeGroupsAnswer>(answer.body)) {
    Answer shorter = answer;
    for (GroupState& group : std::get<DescribeGroupsAnswer>(shorter.body).groups)
      group.share_topics();
    frame = encode_whole(shorter);
    if (frame.size() <= kMaxControlFrame) return frame;
  }
  // No receiver would read it: an error that arrives is better than an answer that does not.
  Answer refusal{answer.id, answer.cluster, answer.throttle_ms, WireError{}, {}};
  refusal.error->code = Code::kTooLarge;
  refusal.error->text = "the response has " + std::to_string(frame.size()) +
                        " bytes and the limit is " + std::to_string(kMaxControlFrame) +
                        "; request less at a time";
  return encode_whole(refusal);
}

Result<Answer> decode_answer(ByteView frame) {
  return decode_frame<schema::Answer>(frame, schema::RootKind::ANSWER,
                                      [](schema::Answer::Reader root, Reading& reading) {
                                        Answer answer;
                                        answer.id = root.getId();
                                        answer.cluster = get_uuid<ClusterId>(root.getCluster());
                                        answer.throttle_ms = root.getThrottleMs();
                                        if (root.hasError())
                                          answer.error = get(root.getError(), reading);
                                        answer.body = get_body(root.getBody(), reading);
                                        if (reading.admit(root.getForwardedFrames().size())) {
                                          for (auto blob : root.getForwardedFrames())
                                            answer.forwarded_frames.push_back(Reading::data(blob));
                                        }
                                        return answer;
                                      });
}

}  // namespace strandlog::wire
