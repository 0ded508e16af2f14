// What the Kafka port changes in stored batches as it sends them. No I/O.
#pragma once

#include "base/ids.h"
#include "broker/catalog/leader_epochs.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// Replaces the terms in the batches by the epochs that Metadata reports. Batches below the local
/// start were repacked, or may come from another log, so they count as of `local_start_term` at
/// the latest. Each piece must be one batch, and is no longer afterwards.
void stamp_leader_epochs(kafka::Records& records, const LeaderEpochs& epochs,
                         Offset local_start = {}, Term local_start_term = {});

}  // namespace strandlog::broker
