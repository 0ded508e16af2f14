#include "wire/queue/codec.h"

namespace strandlog::wire {

static void put(const Acknowledgement& value, schema::Acknowledgement::Builder builder) {
  builder.setFirst(value.first.value);
  builder.setCount(value.count);
  builder.setKind(static_cast<uint8_t>(value.kind));
}

static Acknowledgement get(schema::Acknowledgement::Reader reader, Reading& reading) {
  return {{reader.getFirst()},
          reader.getCount(),
          reading.choice(reader.getKind(), Acknowledgement::Kind::kGap,
                         Acknowledgement::Kind::kRenew, "acknowledgement")};
}

static void put(const AcquiredRange& value, schema::AcquiredRange::Builder builder) {
  builder.setFirst(value.first.value);
  builder.setCount(value.count);
  builder.setDeliveries(value.deliveries);
}

static AcquiredRange get(schema::AcquiredRange::Reader reader, Reading&) {
  return {{reader.getFirst()}, reader.getCount(), reader.getDeliveries()};
}

static void put(const QueueFetchRequest::Item& value, schema::QueueFetchQuery::Builder builder) {
  put(value.where, builder.initWhere());
  builder.setFetches(value.fetches);
  put_all(value.acknowledgements, builder.initAcknowledgements(count_of(value.acknowledgements)));
}

static QueueFetchRequest::Item get(schema::QueueFetchQuery::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), reader.getFetches(),
          reading.all(reader.getAcknowledgements())};
}

void put(const QueueFetchRequest& value, schema::QueueFetchRequest::Builder builder) {
  builder.setQueue(text_ptr(value.queue));
  builder.setMember(text_ptr(value.member));
  put_all(value.items, builder.initItems(count_of(value.items)));
  builder.setMaxRecords(value.max_records);
  builder.setMaxBytes(value.max_bytes);
  builder.setMaxWaitMs(value.max_wait_ms);
  builder.setLeaves(value.leaves);
  builder.setSkipsUnheld(value.skips_unheld);
  builder.setFollowsLeaders(value.follows_leaders);
  builder.setHoldsJobs(value.holds_jobs);
  builder.setMayPark(value.may_park);
  builder.setSession(value.session);
  builder.setCatalogIndex(value.catalog_index);
}

QueueFetchRequest get(schema::QueueFetchRequest::Reader reader, Reading& reading) {
  return {reading.text(reader.getQueue()),
          reading.text(reader.getMember()),
          reading.all(reader.getItems()),
          reader.getMaxRecords(),
          reader.getMaxBytes(),
          reader.getMaxWaitMs(),
          reader.getLeaves(),
          reader.getCatalogIndex(),
          reader.getSkipsUnheld(),
          reader.getFollowsLeaders(),
          reader.getHoldsJobs(),
          reader.getMayPark(),
          reader.getSession()};
}

static void put(const QueueFetchAnswer::Item& value, schema::QueueFetchResult::Builder builder) {
  put(value.where, builder.initWhere());
  if (value.error) put(*value.error, builder.initError());
  if (value.refusal) put(*value.refusal, builder.initRefusal());
  put_all(value.acquired, builder.initAcquired(count_of(value.acquired)));
  builder.setFrames(value.frames);
  builder.setHasMore(value.has_more);
  builder.setIsParked(value.is_parked);
  put_all(value.unheld, builder.initUnheld(count_of(value.unheld)));
}

static QueueFetchAnswer::Item get(schema::QueueFetchResult::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          reader.hasError() ? std::optional(get(reader.getError(), reading)) : std::nullopt,
          reader.hasRefusal() ? std::optional(get(reader.getRefusal(), reading)) : std::nullopt,
          reading.all(reader.getAcquired()),
          reader.getFrames(),
          reader.getHasMore(),
          reading.all(reader.getUnheld()),
          reader.getIsParked()};
}

void put(const QueueFetchAnswer& value, schema::QueueFetchAnswer::Builder builder) {
  put_all(value.items, builder.initItems(count_of(value.items)));
  builder.setLockMs(value.lock_ms);
  builder.setIsIsolated(value.is_isolated);
  builder.setAwaitsIdle(value.awaits_idle);
  builder.setSession(value.session);
  builder.setContinues(value.continues);
}

QueueFetchAnswer get(schema::QueueFetchAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getItems()), reader.getLockMs(),  reader.getIsIsolated(),
          reader.getAwaitsIdle(),         reader.getSession(), reader.getContinues()};
}

static void put(const JobRange& value, schema::JobRange::Builder builder) {
  builder.setBegin(value.begin.value);
  builder.setEnd(value.end.value);
}

static JobRange get(schema::JobRange::Reader reader, Reading&) {
  return {{reader.getBegin()}, {reader.getEnd()}};
}

static ListedJobs::State job_state(uint8_t number, Reading& reading) {
  return reading.choice(number, ListedJobs::State::kWaiting, ListedJobs::State::kDead, "job state");
}

static QueueOffsetsRequest::Action job_action(uint8_t number, Reading& reading) {
  using Action = QueueOffsetsRequest::Action;
  return reading.choice(number, Action::kNone, Action::kPurge, "queue action");
}

static void put(const ListedJobs& value, schema::ListedJobs::Builder builder) {
  put(value.offsets, builder.initOffsets());
  builder.setCount(value.count);
  builder.setState(static_cast<uint8_t>(value.state));
  builder.setDeliveries(value.deliveries);
  builder.setFailures(value.failures);
  builder.setDueMs(value.due_ms);
  builder.setHolder(value.holder);
}

static ListedJobs get(schema::ListedJobs::Reader reader, Reading& reading) {
  return {get(reader.getOffsets(), reading),
          reader.getCount(),
          job_state(reader.getState(), reading),
          reader.getDeliveries(),
          reader.getFailures(),
          reader.getDueMs(),
          reader.getHolder()};
}

static void put(const QueueOffsetsRequest::Item& value,
                schema::QueueOffsetsQuery::Builder builder) {
  put(value.where, builder.initWhere());
  builder.setStart(value.start.value);
  put_all(value.ranges, builder.initRanges(count_of(value.ranges)));
}

static QueueOffsetsRequest::Item get(schema::QueueOffsetsQuery::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), {reader.getStart()}, reading.all(reader.getRanges())};
}

void put(const QueueOffsetsRequest& value, schema::QueueOffsetsRequest::Builder builder) {
  builder.setQueue(text_ptr(value.queue));
  put_all(value.items, builder.initItems(count_of(value.items)));
  builder.setResets(value.resets);
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setMaxJobs(value.max_jobs);
  builder.setFiltersState(value.state.has_value());
  if (value.state) builder.setState(static_cast<uint8_t>(*value.state));
  builder.setCatalogIndex(value.catalog_index);
}

QueueOffsetsRequest get(schema::QueueOffsetsRequest::Reader reader, Reading& reading) {
  return {reading.text(reader.getQueue()),
          reading.all(reader.getItems()),
          reader.getResets(),
          reader.getCatalogIndex(),
          job_action(reader.getAction(), reading),
          reader.getMaxJobs(),
          reader.getFiltersState() ? std::optional(job_state(reader.getState(), reading))
                                   : std::nullopt};
}

static void put(const QueueCounts& value, schema::QueueCounts::Builder builder) {
  builder.setWaiting(value.waiting);
  builder.setInFlight(value.in_flight);
  builder.setDelayed(value.delayed);
  builder.setDying(value.dying);
  builder.setDead(value.dead);
  builder.setOldestMs(value.oldest_ms);
  builder.setRevivable(value.revivable);
}

static QueueCounts get(schema::QueueCounts::Reader reader, Reading&) {
  return {reader.getWaiting(), reader.getInFlight(), reader.getDelayed(),  reader.getDying(),
          reader.getDead(),    reader.getOldestMs(), reader.getRevivable()};
}

static void put(const QueueOffsetsAnswer::Item& value,
                schema::QueueOffsetsResult::Builder builder) {
  put(value.where, builder.initWhere());
  if (value.error) put(*value.error, builder.initError());
  builder.setStart(value.start.value);
  put(value.counts, builder.initCounts());
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setChanged(value.changed);
  put_all(value.expired, builder.initExpired(count_of(value.expired)));
  builder.setForgotten(value.forgotten);
  put_all(value.jobs, builder.initJobs(count_of(value.jobs)));
  builder.setSubscription(value.subscription);
  builder.setOrderedPartitions(value.ordered_partitions);
}

static QueueOffsetsAnswer::Item get(schema::QueueOffsetsResult::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          reader.hasError() ? std::optional(get(reader.getError(), reading)) : std::nullopt,
          {reader.getStart()},
          get(reader.getCounts(), reading),
          job_action(reader.getAction(), reading),
          reader.getChanged(),
          reading.all(reader.getExpired()),
          reader.getForgotten(),
          reading.all(reader.getJobs()),
          reader.getSubscription(),
          reader.getOrderedPartitions()};
}

void put(const QueueOffsetsAnswer& value, schema::QueueOffsetsAnswer::Builder builder) {
  put_all(value.items, builder.initItems(count_of(value.items)));
}

QueueOffsetsAnswer get(schema::QueueOffsetsAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getItems())};
}

static void put(const QueueMember& value, schema::QueueMember::Builder builder) {
  builder.setId(text_ptr(value.id));
  builder.setClient(text_ptr(value.client));
  builder.setHost(text_ptr(value.host));
  put(value.topics, builder.initTopics(count_of(value.topics)));
  put_all(value.assigned, builder.initAssigned(count_of(value.assigned)));
}

static QueueMember get(schema::QueueMember::Reader reader, Reading& reading) {
  return {reading.text(reader.getId()), reading.text(reader.getClient()),
          reading.text(reader.getHost()), reading.all(reader.getTopics()),
          reading.all(reader.getAssigned())};
}

void put(const QueueHeartbeatRequest& value, schema::QueueHeartbeatRequest::Builder builder) {
  builder.setQueue(text_ptr(value.queue));
  builder.setMember(text_ptr(value.member));
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setClient(text_ptr(value.client));
  put(value.topics, builder.initTopics(count_of(value.topics)));
}

QueueHeartbeatRequest get(schema::QueueHeartbeatRequest::Reader reader, Reading& reading) {
  return {reading.text(reader.getQueue()), reading.text(reader.getMember()),
          reading.choice(reader.getAction(), QueueHeartbeatRequest::Action::kWork,
                         QueueHeartbeatRequest::Action::kLeave, "queue action"),
          reading.text(reader.getClient()), reading.all(reader.getTopics())};
}

void put(const QueueHeartbeatAnswer& value, schema::QueueHeartbeatAnswer::Builder builder) {
  builder.setEpoch(value.epoch);
  builder.setIntervalMs(value.interval_ms);
  put(value.topics, builder.initTopics(count_of(value.topics)));
  put_all(value.assigned, builder.initAssigned(count_of(value.assigned)));
  builder.setCatalogIndex(value.catalog_index);
}

QueueHeartbeatAnswer get(schema::QueueHeartbeatAnswer::Reader reader, Reading& reading) {
  return {reader.getEpoch(), reader.getIntervalMs(), reading.all(reader.getTopics()),
          reading.all(reader.getAssigned()), reader.getCatalogIndex()};
}

void put(const AlterQueueRequest& value, schema::AlterQueueRequest::Builder builder) {
  builder.setQueue(text_ptr(value.queue));
  builder.setAction(static_cast<uint8_t>(value.action));
  put(value.topics, builder.initTopics(count_of(value.topics)));
  put(value.configs, builder.initConfigs(count_of(value.configs)));
}

AlterQueueRequest get(schema::AlterQueueRequest::Reader reader, Reading& reading) {
  return {reading.text(reader.getQueue()),
          reading.choice(reader.getAction(), AlterQueueRequest::Action::kCreate,
                         AlterQueueRequest::Action::kDeleteWithConfigs, "queue action"),
          reading.all(reader.getTopics()), get(reader.getConfigs(), reading)};
}

void put(const DescribeQueuesRequest& value, schema::DescribeQueuesRequest::Builder builder) {
  builder.setPartition(value.partition);
  builder.setQueue(text_ptr(value.queue));
}

DescribeQueuesRequest get(schema::DescribeQueuesRequest::Reader reader, Reading& reading) {
  return {reader.getPartition(), reading.text(reader.getQueue())};
}

static void put(const DescribeQueuesAnswer::Queue& value,
                schema::QueueDescription::Builder builder) {
  builder.setName(text_ptr(value.name));
  put(value.topics, builder.initTopics(count_of(value.topics)));
  builder.setEpoch(value.epoch);
  builder.setMemberCount(value.member_count);
  put_all(value.members, builder.initMembers(count_of(value.members)));
  put(value.configs, builder.initConfigs(count_of(value.configs)));
}

static DescribeQueuesAnswer::Queue get(schema::QueueDescription::Reader reader, Reading& reading) {
  return {reading.text(reader.getName()),
          reading.all(reader.getTopics()),
          reader.getEpoch(),
          reader.getMemberCount(),
          reading.all(reader.getMembers()),
          get(reader.getConfigs(), reading)};
}

void put(const DescribeQueuesAnswer& value, schema::DescribeQueuesAnswer::Builder builder) {
  put_all(value.queues, builder.initQueues(count_of(value.queues)));
  builder.setCatalogIndex(value.catalog_index);
}

DescribeQueuesAnswer get(schema::DescribeQueuesAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getQueues()), reader.getCatalogIndex()};
}

}  // namespace strandlog::wire
