// Turns the entries of a native fetch into one partition of a Kafka response.
#pragma once

#include <span>

#include "broker/kafka/apis.h"

namespace strandlog::broker {

/// Each piece of the response's records is one batch afterwards.
void fill_fetched_partition(const KafkaCall& call, const GroupId& group, Offset from,
                            const wire::FetchAnswer::Item& item, std::span<const Bytes> runs,
                            kafka::FetchResponse::Partition& response);

}  // namespace strandlog::broker
