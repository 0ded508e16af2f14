// The plan and the receipt of a replay, as users and scripts get them.
#pragma once

#include "strandlog/replay.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// `is_whole` is false if a filter could not decide about some records, or the run has failed.
Json receipt_json(const client::ReplaySpec& spec, const client::ReplayPlan& plan,
                  const client::ReplayReceipt& receipt, bool is_whole);

/// A line for each partition.
std::string plan_table(const client::ReplayPlan& plan);

/// Replaces the file's contents.
Result<void> write_receipt(const std::string& path, const Json& receipt);

}  // namespace strandlog::tools
