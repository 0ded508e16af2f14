#include "wire/transaction/codec.h"

#include "wire/codec.h"
#include "wire/codec_groups.h"

namespace strandlog::wire {

void put(const TransactionState& value, schema::TransactionState::Builder builder) {
  builder.setId(text_ptr(value.id));
  builder.setPhase(static_cast<uint8_t>(value.phase));
  builder.setProducer(value.producer);
  builder.setEpoch(value.epoch);
  builder.setPreviousProducer(value.previous_producer);
  builder.setPreviousEpoch(value.previous_epoch);
  builder.setTimeoutMs(value.timeout_ms);
  builder.setSerial(value.serial);
  builder.setNumber(value.number);
  builder.setStartedMs(value.started_ms);
  builder.setUpdatedMs(value.updated_ms);
  builder.setCatalogIndex(value.catalog_index);
  put_all(value.partitions, builder.initPartitions(count_of(value.partitions)));
  put(value.groups, builder.initGroups(count_of(value.groups)));
}

TransactionState get(schema::TransactionState::Reader reader, Reading& reading) {
  return {reading.text(reader.getId()),
          reading.choice(reader.getPhase(), TransactionPhase::kEmpty, TransactionPhase::kDead,
                         "transaction state"),
          reader.getProducer(),
          reader.getEpoch(),
          reader.getPreviousProducer(),
          reader.getPreviousEpoch(),
          reader.getTimeoutMs(),
          reader.getSerial(),
          reader.getNumber(),
          reader.getStartedMs(),
          reader.getUpdatedMs(),
          reader.getCatalogIndex(),
          reading.all(reader.getPartitions()),
          reading.all(reader.getGroups())};
}

void put(const WriteMarkersRequest& value, schema::WriteMarkers::Builder builder) {
  builder.setProducer(value.producer);
  builder.setEpoch(value.epoch);
  builder.setSerial(value.serial);
  builder.setCommits(value.commits);
  put_all(value.partitions, builder.initPartitions(count_of(value.partitions)));
  builder.setGroup(text_ptr(value.group));
}

WriteMarkersRequest get(schema::WriteMarkers::Reader reader, Reading& reading) {
  return {reader.getProducer(),
          reader.getEpoch(),
          reader.getSerial(),
          reader.getCommits(),
          reading.all(reader.getPartitions()),
          reading.text(reader.getGroup())};
}

void put(const TransactionRequest& value, schema::TransactionRequest::Builder builder) {
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setId(text_ptr(value.id));
  builder.setProducer(value.producer);
  builder.setEpoch(value.epoch);
  builder.setNumber(value.number);
  builder.setTimeoutMs(value.timeout_ms);
  put_all(value.partitions, builder.initPartitions(count_of(value.partitions)));
  put(value.groups, builder.initGroups(count_of(value.groups)));
}

TransactionRequest get(schema::TransactionRequest::Reader reader, Reading& reading) {
  using Action = TransactionRequest::Action;
  return {reading.choice(reader.getAction(), Action::kInit, Action::kTerminate, "transaction step"),
          reading.text(reader.getId()),
          reader.getProducer(),
          reader.getEpoch(),
          reader.getNumber(),
          reader.getTimeoutMs(),
          reading.all(reader.getPartitions()),
          reading.all(reader.getGroups())};
}

void put(const TransactionAnswer& value, schema::TransactionAnswer::Builder builder) {
  builder.setProducer(value.producer);
  builder.setEpoch(value.epoch);
  builder.setSerial(value.serial);
}

TransactionAnswer get(schema::TransactionAnswer::Reader reader, Reading&) {
  return {reader.getProducer(), reader.getEpoch(), reader.getSerial()};
}

void put(const DescribeTransactionsRequest& value,
         schema::DescribeTransactionsRequest::Builder builder) {
  builder.setPartition(value.partition);
  builder.setId(text_ptr(value.id));
  builder.setPage(value.page);
}

DescribeTransactionsRequest get(schema::DescribeTransactionsRequest::Reader reader,
                                Reading& reading) {
  return {reader.getPartition(), reading.text(reader.getId()), reader.getPage()};
}

void put(const DescribeTransactionsAnswer& value,
         schema::DescribeTransactionsAnswer::Builder builder) {
  put_all(value.transactions, builder.initTransactions(count_of(value.transactions)));
  builder.setHasMore(value.has_more);
}

DescribeTransactionsAnswer get(schema::DescribeTransactionsAnswer::Reader reader,
                               Reading& reading) {
  return {reading.all(reader.getTransactions()), reader.getHasMore()};
}

void put(const TransactionRange& value, schema::TransactionRange::Builder builder) {
  builder.setProducer(value.producer);
  builder.setEpoch(value.epoch);
  builder.setFirst(value.first.value);
  builder.setMarker(value.marker.value);
}

TransactionRange get(schema::TransactionRange::Reader reader, Reading&) {
  return {reader.getProducer(), reader.getEpoch(), {reader.getFirst()}, {reader.getMarker()}};
}

Bytes encode_transaction_row(const TransactionRow& row) {
  FrameBuilder frame;
  auto body = frame.root<schema::TransactionRow>(schema::RootKind::TRANSACTION_ROW).getBody();
  if (const auto* pending = std::get_if<PendingOffsets>(&row)) {
    auto builder = body.initOffsets();
    builder.setGroup(text_ptr(pending->group));
    builder.setProducer(pending->producer);
    builder.setSerial(pending->serial);
    builder.setEndedMs(pending->ended_ms);
    put_all(pending->offsets, builder.initOffsets(count_of(pending->offsets)));
  } else {
    put(std::get<TransactionState>(row), body.initState());
  }
  return frame.finish();
}

Result<TransactionRow> decode_transaction_row(ByteView frame) {
  return decode_frame<schema::TransactionRow>(
      frame, schema::RootKind::TRANSACTION_ROW, [](auto root, Reading& reading) -> TransactionRow {
        if (root.getBody().isState()) return get(root.getBody().getState(), reading);
        if (!root.getBody().isOffsets()) {
          reading.fail(Code::kUnsupported, "unknown row of transactions");
          return {};
        }
        const auto reader = root.getBody().getOffsets();
        return PendingOffsets{reading.text(reader.getGroup()), reader.getProducer(),
                              reader.getSerial(), reader.getEndedMs(),
                              reading.all(reader.getOffsets())};
      });
}

}  // namespace strandlog::wire
