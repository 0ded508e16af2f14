// Produce: which transactional batches a partition accepts, and the markers that end them.
#include "broker/catalog/link_rows.h"
#include "broker/keys/key_indexes.h"
#include "broker/partition/produce.h"

namespace strandlog::broker {
namespace {

// A checkpoint lists them all. A partition that has few is not refused for the others.
constexpr size_t kMaxAbortedInAll = 2'000'000;
constexpr size_t kFewAborted = 256;

size_t aborted_in_all(const store::Store& store) {
  size_t count = 0;
  for (const auto& [uid, log] : store.replicas())
    count += log.producers.transactions().aborted_count();
  return count;
}

// Its marker may be among the lost entries. A loss marker takes that many offsets, in a new term.
bool spans_forced_recovery(const Replica& replica,
                           const store::TransactionTable::Transaction& open) {
  return replica.stored->next_offset > open.first_offset.plus(kLossMarkerOffsets) &&
         replica.group->term_at(open.first_index) != replica.group->term();
}

}  // namespace

// The coordinator has confirmed the transaction, and owes the partition a marker. A batch that
// comes after that marker would open a transaction that nobody ends (KIP-890).
Result<void> Produce::check_transaction(const Replica& replica,
                                        const wire::ProduceRequest::Item& item,
                                        const std::vector<Batch>& batches) const {
  if (item.refusal) return *item.refusal;
  for (const Batch& batch : batches) {
    if (store::transactional_producer_of(batch.bytes).has_value() != (item.serial != 0))
      return Error{Code::kInvalidArgument,
                   "a transactional batch needs an open transaction and its transactional ID"};
  }
  if (item.serial == 0) return {};
  const store::ProducerBatch& batch = *batches.front().producer;
  const store::TransactionTable& transactions = replica.stored->producers.transactions();
  const auto* ended = transactions.last_ended(batch.producer);
  if (ended != nullptr && ended->serial >= item.serial)
    return Error{Code::kInvalidArgument, "the transaction has already ended in this partition"};
  if (const auto open = transactions.open().find(batch.producer);
      open != transactions.open().end()) {
    if (spans_forced_recovery(replica, open->second))
      return Error{Code::kInvalidArgument,
                   "this producer's transaction was open during a forced recovery of the "
                   "partition, and may have lost records or its end: abort it"};
    if (open->second.epoch == batch.epoch) return {};
    return Error{Code::kInvalidArgument, "this producer has an open transaction of epoch " +
                                             std::to_string(open->second.epoch) +
                                             " in the partition: see `strandlog help txn abort`"};
  }
  const auto at_limit = [&](const std::string& why) {
    conditions_.raise(condition_kind("transaction-limit"),
                      "refuses transactions in " + replica.spec.topic_name + "/" +
                          std::to_string(replica.spec.partition) + ": " + why);
    return Error{Code::kBusy, why};
  };
  if (transactions.open().size() >= store::TransactionTable::kMaxOpen)
    return at_limit("4096 transactions are open in this partition, which is the limit: retry");
  if (transactions.aborted_count() >= store::TransactionTable::kMaxAborted) {
    return at_limit(
        "this partition holds 500000 aborted transactions, which is the limit: "
        "lower the topic's retention");
  }
  if (transactions.aborted_count() >= kFewAborted && aborted_in_all(store_) >= kMaxAbortedInAll) {
    return at_limit(
        "this broker holds 2000000 aborted transactions, which is the limit: "
        "lower the topic's retention");
  }
  return {};
}

Result<Index> Produce::append_marker(Replica& replica, const wire::WriteMarkersRequest& request) {
  TRY(Replicas::check_second_voter(replica));
  const store::TransactionTable& transactions = replica.stored->producers.transactions();
  const auto* ended = transactions.last_ended(request.producer);
  Marker marker{request.producer, request.epoch, request.serial, request.commits};
  const auto open = transactions.open().find(request.producer);
  if (request.serial == 0) {
    if (open == transactions.open().end() || Marker::is_copied(request.producer) ||
        request.orphan.value_or(open->second.first_offset) != open->second.first_offset)
      return Error{Code::kConflict, "producer " + std::to_string(request.producer) +
                                        " has no open transaction in this partition"};
    if (request.checks_epoch && request.epoch < open->second.epoch)
      return Error{Code::kFenced, "the open transaction has a later epoch"};
    marker = {request.producer, open->second.epoch, ended ? ended->serial : 0, false};
  } else if (ended != nullptr && ended->serial >= request.serial) {
    // A repeated marker would end the producer's next transaction.
    return ended->marker_index;
  }
  // The partition has refused the transaction's records, and the next offset is the source's.
  if (const CatalogTopic* topic = catalog_.stored_topic(replica.spec.topic);
      topic && is_linked(*topic) && open == transactions.open().end())
    return replica.commit;
  marker.has_lost_outcome = !marker.commits && open != transactions.open().end() &&
                            spans_forced_recovery(replica, open->second);
  const std::vector<uint8_t> body = marker.encode(turn_.wall_ms);
  // Readers wait for the marker, so it may use the disk's reserve.
  TRY(store_.room_to_follow(kEntryHeaderBytes + body.size()));
  KeyIndexer* indexer = keys_ != nullptr ? keys_->follow(replica) : nullptr;
  ASSIGN(const EntryHeader header,
         replicas_.propose(replica, EntryKind::kMarker, 1, body, turn_.append_ms()));
  if (indexer != nullptr) indexer->on_append({header.base_offset, header.next_offset(), 0, {}, {}});
  return header.index;
}

void Produce::handle(const ReplyTo& to, const wire::WriteMarkersRequest& request, Time deadline) {
  auto pending = std::make_shared<Pending>();
  pending->to = to;
  pending->arrived = turn_.now;
  pending->deadline = deadline;
  pending->open = request.partitions.size();
  pending->decided.resize(request.partitions.size());
  for (const wire::TopicPartition& where : request.partitions)
    pending->answer.items.push_back({where, std::nullopt, {}, 0});
  for (size_t i = 0; i < request.partitions.size(); ++i) {
    const auto located = locator_.leading_for_marker(request.partitions[i]);
    if (!located.replica) {
      decide(*pending, i, located.error);
      continue;
    }
    Replica& replica = *located.replica;
    const auto index = append_marker(replica, request);
    if (!index.ok()) {
      decide(*pending, i, wire::WireError{index.error().code, index.error().text, {}, {}});
      continue;
    }
    Waiters& waiters = waiters_[replica.spec.uid];
    waiters.term = replica.group->term();
    wait_for(waiters.committed, {*index, pending, i, {}, request.partitions[i]});
    if (*index <= replica.commit) release(waiters.committed, *index);
  }
  if (request.partitions.empty()) decide(*pending, 0, std::nullopt);
  if (!pending->answered) by_deadline_.emplace(deadline, pending);
}

}  // namespace strandlog::broker
