// EndComparison: on a leader, whether the source continues its logs where they end.
#pragma once

#include "broker/link/source_client.h"

namespace strandlog::broker {

/// It asks for many partitions in each request. After 20 seconds it marks the rest as pending, and
/// remembers the equal ones for ten minutes, so that a repeated request gets further.
class EndComparison {
 public:
  explicit EndComparison(LinkContext& context) : context_(context) {}

  /// Sets `is_checked`, `needs_verification`, `has_diverged` or `is_pending`, and the problem.
  Async<> run(SourceClient& client, SharedView view, std::vector<wire::CopyReport>& reports);
  void forget_old();

 private:
  struct Item {
    wire::CopyReport* report = nullptr;
    SourceClient::Wanted wanted;
    OffsetContent ours = {};
  };
  struct Equal {
    TopicId source_topic;
    int64_t end = 0;
    Time until;
  };

  Result<Item> begin(const SourceView& view, wire::CopyReport& report) const;
  /// Returns those whose last records must be compared.
  std::vector<Item> check_lengths(std::vector<Item> items, const SourceClient::Offsets& ends);
  Async<> read_own_records(std::vector<Item>& items, Time deadline);
  /// They have one leader at the source.
  Async<> compare_records(SourceClient& client, std::vector<Item> items, Time deadline);
  /// False if the last record is gone on one side. kConflict if it differs.
  Result<bool> match(const Item& item, const kafka::FetchResponse::Partition& fetched) const;
  void finish(const Item& item, const Result<bool>& result);

  LinkContext& context_;
  std::map<wire::TopicPartition, Equal> equal_;
};

}  // namespace strandlog::broker
