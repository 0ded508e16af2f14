#include "wire/codec_balance.h"

namespace strandlog::wire {

void put_brokers(const std::vector<BrokerId>& brokers, capnp::List<uint64_t>::Builder builder) {
  for (unsigned i = 0; i < builder.size(); ++i) builder.set(i, brokers[i].value);
}

std::vector<BrokerId> get_brokers(capnp::List<uint64_t>::Reader reader, Reading& reading) {
  std::vector<BrokerId> brokers;
  if (!reading.admit(reader.size())) return brokers;
  for (const uint64_t id : reader) brokers.push_back({id});
  return brokers;
}

void put(const Reassignment& item, schema::Reassignment::Builder builder) {
  put(item.where, builder.initWhere());
  builder.setAction(static_cast<schema::Reassignment::Action>(item.action));
  builder.setCopies(item.copies);
  put_brokers(item.brokers, builder.initBrokers(count_of(item.brokers)));
}

Reassignment get(schema::Reassignment::Reader reader, Reading& reading) {
  using Action = Reassignment::Action;
  return {get(reader.getWhere(), reading),
          reading.choice(reader.getAction(), Action::kHold, Action::kCancel, "reassignment"),
          reader.getCopies(), get_brokers(reader.getBrokers(), reading)};
}

void put(const ReportSizesRequest::Item& item, schema::PartitionSize::Builder builder) {
  put(item.where, builder.initWhere());
  builder.setBytes(item.bytes);
}

ReportSizesRequest::Item get(schema::PartitionSize::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), reader.getBytes()};
}

static void put(const BalanceAnswer::Broker& broker,
                schema::BalanceAnswer::Broker::Builder builder) {
  builder.setBroker(broker.broker.value);
  builder.setRack(text_ptr(broker.rack));
  builder.setLeaders(broker.leaders);
  builder.setReplicas(broker.replicas);
  builder.setBytes(broker.bytes);
}

static BalanceAnswer::Broker get(schema::BalanceAnswer::Broker::Reader reader, Reading& reading) {
  return {{reader.getBroker()},
          reading.text(reader.getRack()),
          reader.getLeaders(),
          reader.getReplicas(),
          reader.getBytes()};
}

static void put(const BalanceAnswer::Step& step, schema::BalanceAnswer::Step::Builder builder) {
  builder.setTopic(text_ptr(step.topic));
  builder.setPartition(step.partition);
  builder.setFrom(step.from.value);
  builder.setTo(step.to.value);
  builder.setBytes(step.bytes);
  builder.setRunning(step.is_running);
}

static BalanceAnswer::Step get(schema::BalanceAnswer::Step::Reader reader, Reading& reading) {
  return {reading.text(reader.getTopic()),
          reader.getPartition(),
          {reader.getFrom()},
          {reader.getTo()},
          reader.getBytes(),
          reader.getRunning()};
}

void put(const BalanceAnswer& answer, schema::BalanceAnswer::Builder builder) {
  builder.setState(text_ptr(answer.state));
  builder.setReason(text_ptr(answer.reason));
  put_all(answer.brokers, builder.initBrokers(count_of(answer.brokers)));
  put_all(answer.moves, builder.initMoves(count_of(answer.moves)));
  put_all(answer.transfers, builder.initTransfers(count_of(answer.transfers)));
  builder.setHeldPartitions(answer.held_partitions);
  builder.setMovesStarted(answer.moves_started);
  builder.setBytesStarted(answer.bytes_started);
}

BalanceAnswer get(schema::BalanceAnswer::Reader reader, Reading& reading) {
  return {reading.text(reader.getState()),    reading.text(reader.getReason()),
          reading.all(reader.getBrokers()),   reading.all(reader.getMoves()),
          reading.all(reader.getTransfers()), reader.getHeldPartitions(),
          reader.getMovesStarted(),           reader.getBytesStarted()};
}

}  // namespace strandlog::wire
