// Questions several commands ask a cluster, with errors that name the next step.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/record_batch.h"
#include "strandlog/admin.h"
#include "strandlog/consumer.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/position.h"

namespace strandlog::tools {

using Offsets = std::map<client::TopicPartition, int64_t>;

/// A silent broker may run all the same, and say why nobody hears it.
constexpr client::milliseconds kSilentPatience{300};

/// Adds who was asked and what to try next; `list` shows what exists, unless that is said already.
Error explained(const Invocation& invocation, const Error& error,
                const std::string& list = "topic list");

/// The topic's row of the catalog. kNotFound names close ones and how to create it.
Result<client::TopicSummary> find_topic(const Invocation& invocation, client::Admin& admin,
                                        const std::string& topic);

/// kDenied if topics may be hidden from this user, so that a verdict on the cluster could be wrong.
Result<void> require_all_topics(const client::ClusterDescription& cluster);

/// The topic's partitions with these numbers, or all if there are none.
Result<std::vector<client::TopicPartition>> numbered_partitions(
    const client::TopicSummary& topic, const std::vector<std::string>& numbers);

/// What `-p` names of the topic, or all of it.
Result<std::vector<client::TopicPartition>> chosen_partitions(const Invocation& invocation,
                                                              const client::TopicSummary& topic);

/// Each end is the high watermark, whatever transactions are open.
Result<std::map<client::TopicPartition, client::Ends>> log_ends(
    client::Client& client, const std::vector<client::TopicPartition>& partitions);

/// The position in that option. It says on stderr which moment a time is.
Result<client::Bound> bound_of(const Invocation& invocation, const std::string& option,
                               int64_t now_ms);

/// Accepts that a start lies among deleted records.
Option skip_deleted_option();

/// Where the consumer would begin at the position in that option.
Result<Offsets> start_offsets(const Invocation& invocation, client::Consumer& consumer,
                              const std::vector<client::TopicPartition>& partitions,
                              const std::string& option, const client::Bound& bound,
                              bool skips_deleted);

/// A message of the library, with its options named as flags.
std::string with_flags(std::string text);

/// The same for an error about a range, with the next step.
Error explained_range(const Invocation& invocation, Error error);

/// "orders/0"
std::string name_of(const client::TopicPartition& where);

/// For a loop that looks at interrupted() by itself: nothing, then.
Result<client::Polled> poll(client::Consumer& consumer, size_t max_records,
                            client::milliseconds wait);

template <class Value>
std::vector<client::TopicPartition> partitions_in(
    const std::map<client::TopicPartition, Value>& map) {
  std::vector<client::TopicPartition> partitions;
  partitions.reserve(map.size());
  for (const auto& [where, value] : map) partitions.push_back(where);
  return partitions;
}

}  // namespace strandlog::tools
