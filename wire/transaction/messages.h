// Transactions, as plain structs: what the coordinator's log holds, and the requests about them.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/committed_offset.h"
#include "wire/topic_partition.h"

namespace strandlog::wire {

constexpr size_t kMaxTransactionalId = 255;
/// No producer ever gets this epoch.
constexpr int16_t kRetiredEpoch = INT16_MAX;

/// Kafka's states of a transactional ID.
enum class TransactionPhase : uint8_t {
  kEmpty = 0,
  kOngoing = 1,
  kPrepareCommit = 2,
  kPrepareAbort = 3,
  kCompleteCommit = 4,
  kCompleteAbort = 5,
  kDead = 6  ///< as a command: the coordinator forgets the ID
};

/// Kafka's name.
constexpr const char* name_of(TransactionPhase phase) {
  constexpr std::array kNames = {"Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
                                 "CompleteCommit", "CompleteAbort", "Dead"};
  return kNames.at(static_cast<size_t>(phase));
}

/// A transactional ID. As a command in __groups, it replaces the ID's previous state.
struct TransactionState {
  std::string id;
  TransactionPhase phase = TransactionPhase::kDead;
  int64_t producer = -1;
  int16_t epoch = 0;
  /// The producer with this ID and epoch may take over the current ones. Its epoch was raised at
  /// its own request, by the end of its transaction, or by a timeout.
  int64_t previous_producer = -1;
  int16_t previous_epoch = -1;
  uint32_t timeout_ms = 0;
  // Of the last transaction:
  uint64_t serial = 0;  ///< see Marker
  uint64_t number = 0;  ///< see TransactionRequest
  int64_t started_ms = 0;
  int64_t updated_ms = 0;
  uint64_t catalog_index = 0;                   ///< this catalog had all of `partitions`
  std::vector<TopicPartition> partitions = {};  ///< sorted; empty once it is complete
  std::vector<std::string> groups = {};         ///< the same
  bool operator==(const TransactionState&) const = default;

  bool is_prepared() const {
    return phase == TransactionPhase::kPrepareCommit || phase == TransactionPhase::kPrepareAbort;
  }
  bool is_active() const { return phase == TransactionPhase::kOngoing || is_prepared(); }

  /// After a forced recovery, any later epoch may have been used. With the last epoch, no request
  /// is its owner's, and the next producer gets a new ID. Every release treats it so.
  void retire_producer() {
    epoch = kRetiredEpoch;
    previous_producer = -1;
    previous_epoch = -1;
  }
  bool has_retired_producer() const { return epoch == kRetiredEpoch && previous_producer < 0; }
};

/// For the coordinator of `id`, which is that of a consumer group with the same name.
struct TransactionRequest {
  enum class Action : uint8_t {
    kInit = 0,  ///< aborts the open transaction and raises the epoch; `producer` may be -1
    kAdd = 1,   ///< begins a transaction if none is open, and adds partitions and groups
    kCommit = 2,
    kAbort = 3,
    kVerify = 4,     ///< fails unless the open transaction has the partitions and groups
    kTerminate = 5,  ///< an operator aborts the open transaction, whoever has it
  };
  Action action = Action::kInit;
  std::string id = {};
  int64_t producer = -1;
  int16_t epoch = -1;
  /// A native producer counts the transactions of an epoch from 1, so that a late request cannot
  /// affect the next one. 0: a Kafka producer, which does not count.
  uint64_t number = 0;
  uint32_t timeout_ms = 0;  ///< for kInit
  std::vector<TopicPartition> partitions = {};
  std::vector<std::string> groups = {};
  /// Only inside a broker, never encoded. Kafka's transaction version 2: a commit or an abort
  /// raises the epoch, so that a late request cannot affect the next transaction.
  bool raises_epoch = false;
  bool operator==(const TransactionRequest&) const = default;
};

struct TransactionAnswer {
  int64_t producer = -1;
  int16_t epoch = -1;
  uint64_t serial = 0;
  bool operator==(const TransactionAnswer&) const = default;
};

/// Ends a transaction in `partitions`, which gets a ProduceAnswer, or else in the offsets of
/// `group`, which gets a DoneAnswer. As a command in __groups it does the latter.
struct WriteMarkersRequest {
  int64_t producer = -1;
  int16_t epoch = -1;
  /// Only a coordinator sets it. With 0, an operator aborts whatever the producer has open.
  uint64_t serial = 0;
  bool commits = false;
  std::vector<TopicPartition> partitions = {};
  std::string group = {};
  /// Only inside a broker, never encoded. An operator's abort spares a transaction of a later
  /// epoch.
  bool checks_epoch = false;
  /// Likewise. It spares all but the transaction with this first offset, which no coordinator has.
  std::optional<Offset> orphan = {};
  /// In the log of `group`: what the marker commits, for readers of __consumer_offsets only.
  std::vector<CommittedOffset> offsets = {};
  bool operator==(const WriteMarkersRequest&) const = default;
};

struct DescribeTransactionsRequest {
  uint32_t partition = 0;  ///< of kGroupsTopic
  std::string id = {};     ///< empty: all IDs in `partition`, without partitions and groups
  uint32_t page = 0;       ///< of the listing; an ID that comes or goes may shift the pages
  /// As `page`: only the IDs with a transaction in progress.
  static constexpr uint32_t kActivePage = UINT32_MAX;
  bool operator==(const DescribeTransactionsRequest&) const = default;
};

struct DescribeTransactionsAnswer {
  std::vector<TransactionState> transactions;
  bool has_more = false;  ///< there is another page
  bool operator==(const DescribeTransactionsAnswer&) const = default;
};

/// A transaction as one partition knows it.
struct TransactionRange {
  int64_t producer = -1;
  int16_t epoch = 0;
  Offset first;
  Offset marker;  ///< 0 while it is open
  bool operator==(const TransactionRange&) const = default;
};

}  // namespace strandlog::wire
