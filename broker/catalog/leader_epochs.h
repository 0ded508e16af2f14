// The leader epochs that Kafka clients see (docs/design/replication.md, "Leader epochs").
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"

namespace strandlog::broker {

/// An epoch is a Raft term plus a base that rises whenever a topic takes a name. Clients compare
/// epochs with each other and with those that they saw before, so all must come from here.
class LeaderEpochs {
 public:
  static constexpr int32_t kNone = -1;

  /// Of the catalog's own partition, and of a topic that is gone, the base is 0.
  LeaderEpochs(const Catalog& catalog, const TopicId& topic);

  int32_t of(Term term) const;
  uint64_t base() const { return base_; }

 private:
  uint64_t base_ = 0;
};

/// For elections that the controller has not heard of when it plans a command.
constexpr uint64_t kUnheardTerms = 100;
/// The base that the clock alone gives.
uint64_t epoch_base_at(int64_t time_ms);

// For the controller's commands.
/// A base above every epoch that clients can see of the topic until it is deleted.
uint64_t epoch_base_after(const Catalog& catalog, const Leaders& leaders,
                          const CatalogTopic& topic);
/// The base for a topic that takes this name, by creation, restore or undeletion.
uint64_t epoch_base_for(const Catalog& catalog, const Leaders& leaders, const std::string& name,
                        int64_t now_ms);

}  // namespace strandlog::broker
