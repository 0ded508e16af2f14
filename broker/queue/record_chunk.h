// RecordChunk: the result of one read, indexed by record. Pure, and usable on any thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/entry.h"
#include "broker/queue/queued_record.h"
#include "wire/transaction/messages.h"

namespace strandlog::broker {

/// It has every record in [begin(), end()) that the queue must deliver.
class RecordChunk {
 public:
  struct Input {
    GroupId group;
    std::string topic, queue;
    Offset from;
    std::vector<Bytes> entries = {};  ///< as a fetch returns them
    std::vector<wire::TransactionRange> aborted = {};
    size_t max_unpacked_bytes = 0;
    bool keeps_first_batch = false;  ///< also its records before `from`

    bool has_compressed_batch() const;
  };
  using Record = QueuedRecord;

  /// Stops early at 4 MiB of memory, but not inside a batch.
  explicit RecordChunk(const Input& input);
  /// For offsets whose records no replica has.
  RecordChunk(Offset begin, Offset end)
      : begin_(begin), end_(end), has_loss_(true), is_unreadable_(true) {}

  Offset begin() const { return begin_; }
  Offset end() const { return end_; }
  bool has_loss() const { return has_loss_; }
  /// Otherwise a loss is that of a marker, whose forced recovery or restore has reported it.
  bool is_unreadable() const { return is_unreadable_; }
  size_t memory_bytes() const { return batch_bytes_ + records_.size() * sizeof(Record); }
  std::span<const Record> records_from(Offset offset) const;
  /// Null if the offset has no record.
  const Record* find(Offset offset) const;
  /// Requires that the record has one.
  std::string_view key_of(const Record& record) const {
    return batches_[record.batch].records.text().substr(record.key_position, record.key_bytes);
  }
  /// A batch with these records, which must ascend and be of one stored batch. It is the stored
  /// batch if that is no larger.
  Bytes pack(std::span<const Record* const> records) const;

 private:
  struct Batch {
    Bytes stored;
    Bytes records;  ///< uncompressed; empty if they cannot be decoded
  };
  void add_batch(const Input& input, const EntryHeader& entry, Bytes stored);

  Offset begin_, end_;
  bool has_loss_ = false;
  bool is_unreadable_ = false;
  std::vector<Batch> batches_;
  std::vector<Record> records_;
  size_t batch_bytes_ = 0;
};

}  // namespace strandlog::broker
