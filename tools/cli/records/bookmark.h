// Bookmark: how far a replay has come, by a name, so that the next one goes on there.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "strandlog/consumer.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/records/misses.h"

namespace strandlog::tools {

/// The name of a replay's group, and its transactional ID.
inline std::string replay_id(const std::string& name) { return "replay." + name; }

/// Kept as the offsets of a group without members, replay.NAME. Without open() it does nothing.
class Bookmark {
 public:
  using Clock = std::chrono::steady_clock;

  /// Its client is its own: an interrupt is no reason to forget.
  Result<void> open(const Invocation& invocation, const std::string& name,
                    const std::vector<client::TopicPartition>& partitions);
  /// Saves positions in the producer's open transaction, commits that, and begins the next one.
  void save_with(client::Producer& producer) { producer_ = &producer; }
  /// Where it was in those partitions that the name knows. What is gone from there is a miss.
  Result<Offsets> remembered(const std::map<client::TopicPartition, client::Ends>& ends,
                             Misses& misses);
  /// At once, so that a partition without a record so far has its beginning, too.
  Result<void> begin(const Offsets& from);
  void pass(const client::TopicPartition& where, int64_t next);
  bool is_due(Clock::time_point now) const { return consumer_ && now >= due_; }
  /// What was passed has arrived, but for what begins at `refused`. kConflict when somebody else
  /// has moved the bookmark: then it stays where they put it.
  Result<void> save(const Offsets& refused = {});
  /// Skips a save that is due.
  Result<void> postpone();

 private:
  Result<void> check_target(client::Client& client,
                            const std::vector<client::TopicPartition>& partitions) const;
  Result<void> check_unmoved();
  Result<void> commit(const Offsets& offsets);
  std::string name_;
  std::string target_;  ///< stored as the metadata of the offsets
  std::optional<client::Consumer> consumer_;
  client::Producer* producer_ = nullptr;
  Offsets passed_;
  Offsets saved_;
  Offsets tried_;  ///< the last save, which may count though it failed
  Clock::time_point due_;
};

}  // namespace strandlog::tools
