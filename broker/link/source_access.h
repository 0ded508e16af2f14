// Reads a source's ACLs and quotas through Kafka's requests, into a StateImage.
#pragma once

#include "broker/link/sync_round.h"
#include "broker/state/state_move.h"

namespace strandlog::broker {

/// What a round has read about access.
struct SourceAccess {
  StateImage image;
  LinkScope scope;
};

Async<kafka::DescribeAclsResponse> describe_source_acls(SourceClient& client);

/// The round gets findings for those that cannot be copied. After an error, none may be added.
Result<void> add_source_acls(SyncRound& round, const kafka::DescribeAclsResponse& listed,
                             SourceAccess& access);

Result<void> add_source_quotas(SyncRound& round, const kafka::DescribeClientQuotasResponse& listed,
                               SourceAccess& access);

}  // namespace strandlog::broker
