// TransactionGate: holds transactional writes until their coordinator confirms the transaction.
#pragma once

#include <deque>
#include <map>

#include "broker/api/append_queue.h"
#include "broker/common/internal_client.h"
#include "broker/coordinator/groups.h"
#include "broker/view/router.h"

namespace strandlog::broker {

/// Before a write of a transaction goes on, the gate asks the coordinator whether the transaction
/// is open and has that partition or group. The coordinator responds with the transaction's serial,
/// a number that grows with each transaction of a producer. The response alone is not enough:
///   1. The coordinator confirms that transaction 7 is open.
///   2. Transaction 7 times out, and its abort marker reaches the partition.
///   3. The confirmation arrives. The write would open a transaction that nobody ends.
/// So the write carries the serial, and the partition or group refuses it if it has that marker.
///
/// The requests of one transactional ID leave in the order of their arrival.
class TransactionGate {
 public:
  TransactionGate(const BrokerConfig& config, const Turn& turn, const Catalog& catalog,
                  const PartitionLocator& locator, AppendQueue& appends, Produce& produce,
                  Groups& groups, const Router& router)
      : config_(config),
        turn_(turn),
        catalog_(catalog),
        locator_(locator),
        appends_(appends),
        produce_(produce),
        groups_(groups),
        router_(router) {}

  /// Each responds to `to` once, perhaps during the call. kBusy if too much waits here, or if the
  /// coordinator cannot be reached; nothing was written then.
  void add(const ReplyTo& to, wire::ProduceRequest request, Time deadline,
           const std::vector<Bytes>& frames);
  void add(const ReplyTo& to, wire::CommitOffsetsRequest request, Time deadline);
  /// Passes on what the coordinators have responded to.
  void run();
  bool is_ready() const { return !ready_.empty(); }

 private:
  struct Held {
    ReplyTo to;
    Time deadline;
    std::variant<wire::ProduceRequest, wire::CommitOffsetsRequest> request;
    std::vector<Bytes> frames = {};
    wire::TransactionRequest question = {};  ///< all that the request writes to
    bool is_asked = false;
    std::optional<Result<uint64_t>> serial = {};  ///< the coordinator's response
  };
  /// A confirmation, which holds until the partition has the marker.
  struct Permit {
    int16_t epoch = 0;
    uint64_t number = 0;
    uint64_t serial = 0;
    Time expires;
  };

  Result<void> check_room(const std::string& id) const;
  void hold(Held held);
  void advance(const std::string& id);
  void ask(Held& held);
  /// The serial, if every partition that this broker leads is still confirmed.
  std::optional<uint64_t> permitted(const wire::TransactionRequest& question) const;
  void remember(const wire::TransactionRequest& question, uint64_t serial);
  void release(Held held);

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  AppendQueue& appends_;
  Produce& produce_;
  Groups& groups_;
  const Router router_;
  std::map<std::string, std::deque<Held>> held_;
  uint64_t held_bytes_ = 0;
  std::set<std::string> ready_;
  std::map<std::pair<wire::TopicPartition, int64_t>, Permit>
      permits_;  ///< by partition and producer
};

}  // namespace strandlog::broker
