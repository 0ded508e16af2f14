// What the Kafka port changes in stored batches as it sends them. No I/O.
#pragma once

#include "base/ids.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// librdkafka moves its position only past records and markers, and applications wait for it to
/// reach the end offset. So if the batches reach `end` without either at their last offset, that
/// offset becomes a marker of no transaction. Each piece must be one batch.
void mark_empty_end(kafka::Records& records, Offset end);

}  // namespace strandlog::broker
