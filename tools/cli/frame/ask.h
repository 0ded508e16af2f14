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

/// What `-p` names of the topic, or all of it.
Result<std::vector<client::TopicPartition>> chosen_partitions(const Invocation& invocation,
                                                              const client::TopicSummary& topic);

/// Each end is the high watermark, whatever transactions are open.
Result<std::map<client::TopicPartition, client::Ends>> log_ends(
    client::Client& client, const std::vector<client::TopicPartition>& partitions);

/// The offsets that a position means in partitions with these ends; says on stderr what a time is.
/// An offset stays as it is, inside or not. A group begins at the start where it never committed.
Result<Offsets> offsets_of(const Invocation& invocation, client::Client& client,
                           const std::string& option, const PositionText& position,
                           const std::map<client::TopicPartition, client::Ends>& ends);

/// As offsets_of(). kOutOfRange for an offset that a partition does not have; `may_be_ahead`: one
/// beyond the end will do.
Result<Offsets> offsets_inside(const Invocation& invocation, client::Client& client,
                               const std::string& option, const PositionText& position,
                               const std::map<client::TopicPartition, client::Ends>& ends,
                               bool may_be_ahead = false);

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
