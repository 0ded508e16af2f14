// What several commands show of a partition, and how one is named.
#pragma once

#include <string>

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

Json partition_json(const client::PartitionDescription& partition);
/// "1(behind) 2* 3": the leader is starred, what is not in sync says so.
/// Only the leader knows offsets and sizes, so without one it gives "-".
std::string figure_text(const client::PartitionDescription& partition, std::string figure);
std::string replicas_text(const client::PartitionDescription& partition);

struct PartitionName {
  std::string topic;
  int32_t partition = 0;
};
/// TOPIC/NUMBER; kInvalidArgument otherwise.
Result<PartitionName> partition_name(const std::string& text);
/// kNotFound unless all positionals name partitions that there are: of others nobody says that they
/// are well.
Result<void> check_partitions(const Invocation& invocation, client::Admin& admin);

}  // namespace strandlog::tools
