// TopicSync: gives a link the source's topics, partitions, configs and log starts.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

constexpr size_t kMaxLinkedTopics = 10'000;

/// Whether the link's patterns choose it, and it does not belong to the source's brokers.
bool link_selects(const LinkRow& link, const std::string& name, const SourceView::Topic& topic);
/// Its configs make a topic a copy of this one.
CopyState new_copy(const LinkRow& link, const SourceView::Topic& original);

std::vector<SourcePartition> partitions_at_source(const SourceView& view,
                                                  const std::set<std::string>& topics);

using SourceConfigs = std::map<std::string, kafka::DescribeConfigsResponse::Resource>;
/// Without `keys`, it returns all configs.
Async<SourceConfigs> describe_source_topics(SourceClient& client, std::vector<std::string> names,
                                            std::optional<std::vector<std::string>> keys = {});
/// Empty if the topic lacks it.
std::string config_at_source(const kafka::DescribeConfigsResponse::Resource& topic,
                             std::string_view name);

class TopicSync {
 public:
  /// Sets the round's `topics`. Of the existing ones, an ordinary round reads 200 in turn.
  Async<> follow_topics(SyncRound& round);
  /// Sets the round's `reports` and ends, stores what the leaders have found, and moves log starts.
  static Async<> follow_partitions(SyncRound& round, uint64_t verification);

 private:
  /// Returns those whose configs it must read.
  std::vector<std::string> choose(SyncRound& round);
  Async<> follow(SyncRound& round, std::string name,
                 const kafka::DescribeConfigsResponse::Resource& configs);

  std::string last_read_;
  std::map<std::string, std::string> omitted_;  ///< by topic, the configs that are not copied
};

}  // namespace strandlog::broker
