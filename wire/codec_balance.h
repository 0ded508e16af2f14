// Reassignments and the balancer's messages, to structs of the schema and back.
#pragma once

#include "wire/codec_common.h"
#include "wire/schema/client.capnp.h"

namespace strandlog::wire {

void put_brokers(const std::vector<BrokerId>& brokers, capnp::List<uint64_t>::Builder builder);
void put(const Reassignment& item, schema::Reassignment::Builder builder);
void put(const ReportSizesRequest::Item& item, schema::PartitionSize::Builder builder);
void put(const BalanceAnswer& answer, schema::BalanceAnswer::Builder builder);

std::vector<BrokerId> get_brokers(capnp::List<uint64_t>::Reader reader, Reading& reading);
Reassignment get(schema::Reassignment::Reader reader, Reading& reading);
ReportSizesRequest::Item get(schema::PartitionSize::Reader reader, Reading& reading);
BalanceAnswer get(schema::BalanceAnswer::Reader reader, Reading& reading);

}  // namespace strandlog::wire
