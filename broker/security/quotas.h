// Quotas: each user's rates and connections on this broker, for all protocols together.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/principal.h"
#include "broker/common/token_bucket.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

enum class Traffic : uint8_t { kProduce, kFetch };

/// A user may send a second's worth at once. A request is charged in full, and the next one waits
/// until the debt is paid. The default user's quotas do not apply to the key file's administrators.
/// A Kafka client may have a quota by its client ID instead, in Kafka's order of precedence.
class Quotas {
 public:
  /// Clients beyond this number of IDs with a recent request share one allowance.
  static constexpr size_t kMaxClients = 100'000;

  /// A Kafka connection counts while it holds one.
  using Slot = std::shared_ptr<const void>;

  Quotas(const BrokerConfig& config, const Turn& turn, const Catalog& catalog, Transport& transport,
         Metrics& metrics)
      : config_(config), turn_(turn), catalog_(catalog), transport_(transport), metrics_(metrics) {}

  /// Nothing: no limit.
  std::optional<uint64_t> bytes_per_second(const Principal& principal, Traffic traffic) const;
  void charge(const Principal& principal, Traffic traffic, size_t bytes);
  /// When the user's present debt is paid. A connection waits until then and not for later debt, so
  /// that the user's connections take turns.
  Time paid_at(const Principal& principal, Traffic traffic) const;
  /// How long a client should pause before its next request.
  uint32_t throttle_ms(const Principal& principal, Traffic traffic) const;
  /// For a request on a native link. False if it comes before its turn.
  bool admit(const Principal& principal, Traffic traffic, LinkId link);

  /// kBusy at the limit.
  Result<Slot> open_connection(const Principal& principal);
  /// For each request on a native link. kBusy if the link is beyond the limit.
  Result<void> use_link(const Principal& principal, LinkId link);

  /// Users without debt or connections are forgotten whenever this number has doubled.
  size_t tracked_users() const { return usage_.size(); }

 private:
  struct Usage {
    std::array<TokenBucket, 2> buckets;
    std::map<std::pair<LinkId, Traffic>, Time> turns;  ///< of links that were refused
    Slot slots = std::make_shared<bool>();             ///< the use count includes this one
    std::set<LinkId> links;  ///< only while the user has a connection limit
    Time full_at;            ///< from then on, new buckets would be the same
  };

  struct Allowance {
    uint64_t bytes_per_second;
    /// The client ID, and the user if the quota names one. Nothing: all the user's clients share
    /// it.
    std::optional<wire::ConfigEntity> client = {};
  };
  struct ClientUsage {
    std::array<TokenBucket, 2> buckets;
    Time full_at;  ///< from then on, new buckets would be the same
  };

  std::optional<Allowance> allowance_of(const Principal& principal, Traffic traffic) const;
  std::optional<uint64_t> limit_of(const Principal& principal,
                                   std::optional<uint64_t> security::Quota::*limit) const;
  void forget_idle_clients();
  Usage& usage_of(const Principal& principal);
  Result<void> check_room(const Principal& principal, Usage& usage);

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  Transport& transport_;
  Metrics& metrics_;
  std::map<std::string, Usage> usage_;  ///< by user
  size_t forget_users_at_ = 0;          ///< when there are this many
  std::map<wire::ConfigEntity, ClientUsage> clients_;
  size_t forget_clients_at_ = 0;  ///< when there are this many
  Time next_forgetting_;          ///< or then
};

}  // namespace strandlog::broker
