// Transactions to structs of the schema and back.
#pragma once

#include "wire/codec_common.h"
#include "wire/schema/groups.capnp.h"

namespace strandlog::wire {

void put(const TransactionState& value, schema::TransactionState::Builder builder);
void put(const WriteMarkersRequest& value, schema::WriteMarkers::Builder builder);
void put(const TransactionRequest& value, schema::TransactionRequest::Builder builder);
void put(const TransactionAnswer& value, schema::TransactionAnswer::Builder builder);
void put(const DescribeTransactionsRequest& value,
         schema::DescribeTransactionsRequest::Builder builder);
void put(const DescribeTransactionsAnswer& value,
         schema::DescribeTransactionsAnswer::Builder builder);
void put(const TransactionRange& value, schema::TransactionRange::Builder builder);

TransactionState get(schema::TransactionState::Reader reader, Reading& reading);
WriteMarkersRequest get(schema::WriteMarkers::Reader reader, Reading& reading);
TransactionRequest get(schema::TransactionRequest::Reader reader, Reading& reading);
TransactionAnswer get(schema::TransactionAnswer::Reader reader, Reading& reading);
DescribeTransactionsRequest get(schema::DescribeTransactionsRequest::Reader reader,
                                Reading& reading);
DescribeTransactionsAnswer get(schema::DescribeTransactionsAnswer::Reader reader, Reading& reading);
TransactionRange get(schema::TransactionRange::Reader reader, Reading& reading);

}  // namespace strandlog::wire
