// The source's side of a link's cut: a moment at which every transaction is whole or open.
#pragma once

#include "broker/kafka/apis.h"

namespace strandlog::broker {

/// A cut pauses the commits of all transactions, so it needs Describe on the cluster.
Result<void> check_serves_cuts(const Backend& backend);

/// Adds the ends and the open transactions of these topics. If any of them has had transactions, it
/// also adds the groups' offsets at that moment.
Async<> add_cut(const KafkaCall& call, std::set<std::string> topics,
                kafka::LinkStateResponse& response);

}  // namespace strandlog::broker
