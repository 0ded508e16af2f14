// TransactionCoordinator: decides transactions and has their markers written (ADR 53).
#pragma once

#include <deque>

#include "base/metrics.h"
#include "broker/coordinator/coordinator_logs.h"
#include "broker/coordinator/marker_writer.h"
#include "broker/coordinator/transaction_rules.h"
#include "broker/view/producer_ids.h"

namespace strandlog::broker {

/// It coordinates the transactional IDs in the partitions of __groups that this broker leads.
///
/// It decides each request on the state that it has last proposed, proposes the result, and
/// responds when that is applied. It does so even if nothing changes, because a deposed leader must
/// not respond from an old state. The exception is a confirmation that a transaction has a
/// partition, which the partition checks against its markers anyway.
class TransactionCoordinator {
 public:
  TransactionCoordinator(const BrokerConfig& config, const Turn& turn, const Catalog& catalog,
                         CoordinatorLogs& logs, ProducerIds& producer_ids, const Router& router,
                         Metrics& metrics, EventReporter& reporter)
      : config_(config),
        turn_(turn),
        catalog_(catalog),
        logs_(logs),
        producer_ids_(producer_ids),
        router_(router),
        metrics_(metrics),
        reporter_(reporter) {}

  void handle(const ReplyTo& to, const wire::TransactionRequest& request, Time deadline);
  void handle(const ReplyTo& to, const wire::DescribeTransactionsRequest& request);
  /// Aborts transactions that have timed out, retries markers, and expires IDs and requests.
  void tick();
  /// Goes on with the IDs whose state was applied, or whose markers were written.
  void run();
  bool is_ready() const { return !ready_.empty(); }

  /// For a restore point: requests to commit wait until release_commits().
  void hold_commits() { held_.emplace(); }
  void release_commits();
  /// A commit was proposed, and a partition or group may still lack its marker.
  bool is_committing() const;

 private:
  struct Waiting {
    ReplyTo to;
    wire::TransactionRequest request;
    Time deadline;
  };
  /// An ID with work in progress. It is valid for one term of one replica.
  struct Live {
    Uid uid;
    Term term;
    wire::TransactionState latest;  ///< counts while `proposals` is above 0
    size_t proposals = 0;
    std::unique_ptr<MarkerWriter> markers = {};
    std::deque<Waiting> waiting = {};  ///< for the markers
  };

  Result<void> check(const wire::TransactionRequest& request) const;
  Live& live_of(const CoordinatorLogs::Led& log, const std::string& id);
  static wire::TransactionState latest_of(const CoordinatorLogs::Led& log, const Live& live,
                                          const std::string& id);
  Result<void> propose(const CoordinatorLogs::Led& log, Live& live,
                       const wire::TransactionState& state, std::function<void(bool)> done = {});
  void advance(const std::string& id);
  void fail_waiting(Live& live, Time before);
  void abort_if_late(const CoordinatorLogs::Led& log, const std::string& id);
  void abort_if_retired(const CoordinatorLogs::Led& log, const std::string& id);
  void expire_ids(const CoordinatorLogs::Led& log);
  /// Drops the ID that has been idle longest. kBusy if all are in use.
  Result<void> evict_id(const CoordinatorLogs::Led& log);

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  CoordinatorLogs& logs_;
  ProducerIds& producer_ids_;
  const Router router_;
  Metrics& metrics_;
  EventReporter& reporter_;
  std::map<std::string, Live> live_;
  std::set<std::string> ready_;
  std::optional<std::vector<Waiting>> held_;
};

}  // namespace strandlog::broker
