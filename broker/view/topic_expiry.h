// What a topic's settings, its link, a restore and the clock allow to expire.
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/replication/trim_gate.h"

namespace strandlog::broker {

/// Only `ms` and `bytes`, from a topic's effective settings.
ExpiryRule configured_retention(const SettingMap& settings, const wire::Lifetimes& defaults);

/// Makes the gate follow the catalog. The arguments must outlive its last use.
void follow_topic_expiry(TrimGate& gate, const Catalog& catalog, const BrokerConfig& config,
                         const Turn& turn, const BrokerState& state);

}  // namespace strandlog::broker
