// TopicSync: gives a link the source's topics, partitions, configs and log starts.
#pragma once

#include "broker/link/source_topics.h"
#include "broker/link/sync_round.h"

namespace strandlog::broker {

constexpr size_t kMaxLinkedTopics = 10'000;

bool matches_glob(const std::vector<std::string>& patterns, const std::string& name);
/// Whether the link's patterns choose it, and it does not belong to the source's brokers.
bool link_selects(const LinkRow& link, const std::string& name, const SourceView::Topic& topic);
/// Its configs make a topic a copy of this one.
CopyState new_copy(const LinkRow& link, const SourceView::Topic& original);

std::vector<SourcePartition> partitions_at_source(const SourceView& view,
                                                  const std::set<std::string>& topics);

class TopicSync {
 public:
  /// Sets the round's `topics`.
  void choose(SyncRound& round);
  /// Creates the new ones. Of the existing ones, an ordinary round reads 200 in turn.
  Async<> follow_topics(SyncRound& round);
  /// Sets the round's `reports` and ends, and stores what the leaders have found. `starts` are the
  /// source's.
  static Async<> follow_partitions(SyncRound& round, uint64_t verification,
                                   const std::map<SourcePartition, Offset>& starts);

 private:
  Async<> follow(SyncRound& round, std::vector<std::string> names);

  std::vector<std::string> due_;  ///< those whose configs this round must read
  std::string last_read_;
  std::map<std::string, std::string> omitted_;  ///< by topic, the configs that are not copied
};

}  // namespace strandlog::broker
