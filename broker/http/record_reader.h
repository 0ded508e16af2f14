// RecordReader: reads one partition forward for the JSON API.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/entry.h"
#include "base/record_batch.h"
#include "broker/http/cluster_reader.h"
#include "broker/http/json.h"

namespace strandlog::http {

/// It includes the records of open and aborted transactions.
class RecordReader {
 public:
  struct Visitor {
    /// Asked before each record and note, with its offset.
    std::function<bool(Offset)> wants;
    /// `transaction` is "aborted", "pending" from the last stable offset on, or null.
    std::function<void(const RecordView&, const char* transaction)> on_record;
    /// A marker, or a range that cannot be read.
    std::function<void(Json)> on_note;
  };

  RecordReader(ClusterReader& cluster, const TopicId& topic, const Metadata::Partition& partition,
               Offset from, Visitor visitor)
      : cluster_(cluster),
        topic_(topic),
        partition_(partition),
        next_(from),
        visitor_(std::move(visitor)) {}

  /// Visits the result of one fetch. kTooLarge if only the leader's HTTP port can read the batch.
  Result<void> fetch(uint32_t max_bytes, uint32_t wait_ms = 0);
  Offset next() const { return next_; }
  /// As of the last fetch that began below it.
  Offset log_start() const { return log_start_; }

 private:
  const char* transaction_of(const EntryView& entry) const;
  void visit_entry(const EntryView& entry);
  void visit_batch(ByteView batch, Offset end, const char* transaction = nullptr);
  void skip_to(Offset end, const char* kind, const std::string& text);

  ClusterReader& cluster_;
  TopicId topic_;
  const Metadata::Partition& partition_;
  Offset next_, log_start_;
  bool is_stable_ = true;  ///< below the last stable offset, where fetches list the aborted
  std::vector<wire::TransactionRange> aborted_;
  Visitor visitor_;
  std::vector<uint8_t> scratch_;
};

constexpr size_t kMaxUnpackedBytes = 16u << 20;

/// Decoding can be slow, or wait for the registry. A read takes no further record after this long.
constexpr std::chrono::seconds kMaxReadTime{3};

}  // namespace strandlog::http
