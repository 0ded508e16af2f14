// LifetimeView: the lifetimes that apply on this broker, from the catalog and the brokers' reports.
#pragma once

#include <optional>
#include <vector>

#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// The catalog's lifetimes apply. Until it has some, the longest that any broker reports apply.
class LifetimeView {
 public:
  explicit LifetimeView(const ShardContext& context) : context_(context) {}

  /// Updates `config.lifetimes` and `config.are_lifetimes_known`, and raises their conditions.
  void follow_lifetimes(BrokerConfig& config);

 private:
  std::optional<BrokerId> find_silent_broker() const;
  void report_silence(std::optional<BrokerId> broker);
  void report_disagreement(const wire::Lifetimes& agreed) const;

  const ShardContext& context_;
  std::optional<Time> silent_since_;
};

/// The reports of reachable brokers that the catalog lacks. None below feature level 24.
std::vector<wire::catalog::ReportLifetimes> unstored_lifetimes(const BrokerConfig& config,
                                                               const Catalog& catalog,
                                                               const PeerHealth& health);

}  // namespace strandlog::broker
