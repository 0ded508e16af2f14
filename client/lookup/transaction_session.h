// TransactionSession: a transactional producer's requests to coordinators.
#pragma once

#include "client/rpc/port.h"
#include "strandlog/producer.h"

namespace strandlog::client {

/// How many offsets with this metadata one transaction can commit for a group.
inline size_t max_pending_offsets(const std::string& metadata) {
  return wire::kMaxPendingBytes / (wire::kPendingOffsetBytes + metadata.size());
}

/// It knows the producer's ID, its epoch, and the number of its current transaction. The brokers
/// add partitions and groups to a transaction when its first records or offsets arrive there.
class TransactionSession {
 public:
  explicit TransactionSession(const ProducerConfig& config) : config_(config) {}

  int64_t producer() const { return producer_; }
  int16_t epoch() const { return epoch_; }
  uint64_t number() const { return number_; }

  /// Gets the next epoch, which aborts any open transaction of the transactional ID.
  Result<void> raise_epoch(Port& port, int64_t timeout_ms);
  void begin() { ++number_; }
  Result<void> send_offsets(Port& port, std::vector<wire::CommittedOffset> offsets,
                            const GroupMetadata& group, int64_t timeout_ms);
  Result<void> commit(Port& port, int64_t timeout_ms);

 private:
  Result<wire::TransactionAnswer> ask(Port& port, wire::TransactionRequest::Action action,
                                      int64_t timeout_ms);

  const ProducerConfig& config_;
  int64_t producer_ = -1;
  int16_t epoch_ = -1;
  uint64_t number_ = 0;
  std::string coordinator_, group_coordinator_;  ///< addresses, as last seen
};

}  // namespace strandlog::client
