// Coordinator: questions to the broker that coordinates a group.
#pragma once

#include <string>

#include "client/rpc/port.h"

namespace strandlog::client {

/// Asked until it answers with something that cannot pass by itself, or time is up. The topic that
/// holds the groups is made when the cluster has none yet, or, without `may_create`, is kNotFound.
/// `address` remembers the coordinator between calls, which saves the lookup.
Result<wire::AnswerBody> ask_coordinator(Port& port, const std::string& group,
                                         const wire::RequestBody& request, int64_t timeout_ms,
                                         bool may_create, std::string* address = nullptr);

/// The IDs that every coordinator has.
Result<std::vector<wire::TransactionState>> list_transactional_ids(Port& port, int64_t timeout_ms);

Result<std::vector<wire::DescribeQueuesAnswer::Queue>> list_all_queues(Port& port,
                                                                       int64_t timeout_ms);

/// Like ask_coordinator(), with the same error for a missing queue and a cluster without groups.
Result<wire::AnswerBody> ask_about_queue(Port& port, const std::string& queue,
                                         const wire::RequestBody& request, int64_t timeout_ms);

/// The same of every broker that coordinates some: one answer for each partition of groups.
Result<std::vector<wire::DescribeGroupsAnswer>> ask_all_coordinators(Port& port,
                                                                     int64_t timeout_ms);

/// The groups that the user may describe, with their offsets, in pages that each have `timeout_ms`.
Result<std::vector<wire::GroupState>> describe_all_groups(Port& port, int64_t timeout_ms);

}  // namespace strandlog::client
