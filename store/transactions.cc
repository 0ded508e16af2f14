#include "store/transactions.h"

#include <algorithm>

#include "base/endian.h"
#include "base/mutant.h"
#include "base/record_batch.h"
#include "store/codec.h"

namespace strandlog::store {
namespace {

using Transaction = TransactionTable::Transaction;

// Places in a batch's header.
constexpr size_t kBatchAttributesAt = 21;
constexpr size_t kBatchProducerAt = 43;
constexpr size_t kBatchEpochAt = 51;

void put_transaction(FieldWriter& writer, const Transaction& one) {
  writer.varint(static_cast<uint64_t>(one.producer)).varint(static_cast<uint16_t>(one.epoch));
  writer.varint(one.first_index.value).varint(one.first_offset.value);
  writer.varint(one.marker_index.value).varint(one.marker_offset.value).varint(one.serial);
}

template <class Add>
void get_transactions(FieldReader& reader, const Add& add) {
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    add(Transaction{static_cast<int64_t>(reader.varint()), static_cast<int16_t>(reader.varint()),
                    Index{reader.varint()}, Offset{reader.varint()}, Index{reader.varint()},
                    Offset{reader.varint()}, reader.varint()});
  }
}

}  // namespace

std::optional<int64_t> transactional_producer_of(ByteView batch) {
  if (batch.size() < kBatchHeaderBytes) return std::nullopt;
  if ((load_be<uint16_t>(batch.data() + kBatchAttributesAt) & BatchHeader::kTransactional) == 0)
    return std::nullopt;
  return static_cast<int64_t>(load_be<uint64_t>(batch.data() + kBatchProducerAt));
}

void TransactionTable::add(const EntryHeader& header, ByteView body) {
  if (header.kind == EntryKind::kData) {
    const auto producer = transactional_producer_of(body);
    if (!producer) return;
    const auto epoch = static_cast<int16_t>(load_be<uint16_t>(body.data() + kBatchEpochAt));
    open_.try_emplace(*producer, Transaction{*producer, epoch, header.index, header.base_offset});
    return;
  }
  const auto marker = header.kind == EntryKind::kMarker ? Marker::decode(body) : std::nullopt;
  if (!marker) return;
  const auto opened = open_.extract(marker->producer);
  Transaction ended =
      opened ? opened.mapped() : Transaction{marker->producer, marker->epoch, {}, {}};
  ended.marker_index = header.index;
  ended.marker_offset = header.base_offset;
  if (marker->rest && marker->commits) {
    open_[marker->producer] = {marker->producer, marker->epoch, marker->rest->index,
                               marker->rest->offset};
  } else if (marker->rest) {
    ended.first_offset = marker->rest->offset;  // a restore has not replayed the earlier markers
  }
  if (opened && !marker->commits && !is_mutant(Mutant::kAbortedNotListed)) add_aborted(ended);
  ended.serial = marker->serial;
  set_ended(ended);
}

void TransactionTable::set_ended(const Transaction& transaction) {
  Transaction& last = ended_[transaction.producer];
  by_marker_.erase({last.marker_index, transaction.producer});
  last = transaction;
  by_marker_.emplace(transaction.marker_index, transaction.producer);
  limit_ended(kMaxEnded);
}

void TransactionTable::limit_ended(size_t count) {
  for (; ended_.size() > count; by_marker_.erase(by_marker_.begin()))
    ended_.erase(by_marker_.begin()->second);
}

void TransactionTable::add_aborted(const Transaction& transaction) {
  aborted_.push_back(transaction);
  longest_aborted_ =
      std::max(longest_aborted_, transaction.marker_offset.value - transaction.first_offset.value);
}

void TransactionTable::reopen(Transaction transaction, Index last) {
  if (transaction.first_index == Index{} || transaction.first_index > last) return;
  transaction.marker_index = {};
  transaction.marker_offset = {};
  transaction.serial = 0;
  open_[transaction.producer] = transaction;
}

void TransactionTable::cut(Index last) {
  std::erase_if(open_, [&](const auto& entry) { return entry.second.first_index > last; });
  for (; !aborted_.empty() && aborted_.back().marker_index > last; aborted_.pop_back())
    reopen(aborted_.back(), last);
  while (!by_marker_.empty() && by_marker_.rbegin()->first > last) {
    const Transaction undone = ended_.at(by_marker_.rbegin()->second);
    reopen(undone, last);
    // The producer's earlier transactions had ended before this one began.
    set_ended({undone.producer,
               undone.epoch,
               {},
               {},
               last,
               {},
               std::max<uint64_t>(undone.serial, 1) - 1});
  }
}

void TransactionTable::trim(Index last) {
  const auto is_gone = [&](const Transaction& one) { return one.marker_index <= last; };
  aborted_.erase(aborted_.begin(), std::partition_point(aborted_.begin(), aborted_.end(), is_gone));
}

const Transaction* TransactionTable::last_ended(int64_t producer) const {
  const auto found = ended_.find(producer);
  return found == ended_.end() ? nullptr : &found->second;
}

bool TransactionTable::has_marker_at(Offset offset) const {
  for (auto at = by_marker_.rbegin(); at != by_marker_.rend(); ++at) {
    const Transaction& one = ended_.at(at->second);
    if (one.marker_offset <= offset)
      return one.marker_offset == offset && one.producer != Marker::kGapProducer;
  }
  return false;
}

const Transaction* TransactionTable::first_undecided(Index commit) const {
  if (is_mutant(Mutant::kStableEndIgnoresOpen)) return nullptr;
  const Transaction* first = nullptr;
  const auto consider = [&](const Transaction& one) {
    if (one.first_index == Index{} || one.first_index > commit) return;
    if (first == nullptr || one.first_index < first->first_index) first = &one;
  };
  for (const auto& [producer, one] : open_) consider(one);
  for (auto at = by_marker_.rbegin(); at != by_marker_.rend() && at->first > commit; ++at)
    consider(ended_.at(at->second));
  return first;
}

std::vector<Transaction> TransactionTable::aborted_in(Offset begin, Offset end) const {
  std::vector<Transaction> found;
  const auto is_before = [&](const Transaction& one) { return one.marker_offset < begin; };
  for (auto at = std::partition_point(aborted_.begin(), aborted_.end(), is_before);
       at != aborted_.end() && at->marker_offset < end.plus(longest_aborted_); ++at) {
    if (at->first_offset < end) found.push_back(*at);
  }
  return found;
}

void TransactionTable::encode(FieldWriter& writer) const {
  for (const auto* by_producer : {&open_, &ended_}) {
    writer.varint(by_producer->size());
    for (const auto& [producer, one] : *by_producer) put_transaction(writer, one);
  }
  writer.varint(aborted_.size());
  for (const Transaction& one : aborted_) put_transaction(writer, one);
}

TransactionTable TransactionTable::decode(FieldReader& reader) {
  TransactionTable table;
  get_transactions(reader, [&](const Transaction& one) { table.open_[one.producer] = one; });
  get_transactions(reader, [&](const Transaction& one) { table.set_ended(one); });
  get_transactions(reader, [&](const Transaction& one) { table.add_aborted(one); });
  return table;
}

}  // namespace strandlog::store
