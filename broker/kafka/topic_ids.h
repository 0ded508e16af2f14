// Topic IDs in requests (KIP-516). The access rules and the adapters see only names.
#pragma once

#include <functional>

#include "broker/catalog/catalog.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// Puts the IDs into the response, and adds UNKNOWN_TOPIC_ID for the topics that were removed.
template <class Request>
using RestoreIds = std::function<void(typename Request::Response&)>;

/// These replace each topic's ID by its name, and remove the topics that the catalog does not have.
/// The adapter must look the names up in the same turn, before one can belong to a new topic.
RestoreIds<kafka::ProduceRequest> use_names(const Catalog& catalog, kafka::ProduceRequest& request);
RestoreIds<kafka::FetchRequest> use_names(const Catalog& catalog, kafka::FetchRequest& request);
RestoreIds<kafka::OffsetCommitRequest> use_names(const Catalog& catalog,
                                                 kafka::OffsetCommitRequest& request);
RestoreIds<kafka::OffsetFetchRequest> use_names(const Catalog& catalog,
                                                kafka::OffsetFetchRequest& request);
RestoreIds<kafka::TxnOffsetCommitRequest> use_names(const Catalog& catalog,
                                                    kafka::TxnOffsetCommitRequest& request);

}  // namespace strandlog::broker
