// What each group commit says about the state after it, so that recovery can cross a hole (ADR 72).
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "store/format/journal_format.h"
#include "store/store.h"

namespace strandlog::store {

/// All that a replica has promised to others.
struct ReplicaSummary {
  Life life = Life::kMade;
  Term term;
  Uid vote;
  LogEnd end;  ///< of a truncated log, its former end

  static ReplicaSummary of(const ReplicaState& state) {
    return {state.life, state.term, state.vote, std::max(state.end(), state.had)};
  }
  /// A kSummary has one, and so may the item with the log's last entry.
  static std::optional<ReplicaSummary> in(const Item& item);
};

struct JournalDigest {
  uint64_t sum = 0;         ///< of the hashes of all living replicas' summaries
  Uid highest_dead;         ///< the sum omits dead replicas
  RoundNumber last_note;    ///< the last earlier group commit with a note
  RoundNumber older_image;  ///< segments that only an earlier checkpoint lists may be gone

  static std::optional<JournalDigest> in(const std::vector<Item>& items);
};

/// The summaries of all replicas, and their sum. An update costs one lookup.
class ReplicaSummaries {
 public:
  void set(Uid uid, const ReplicaSummary& summary);
  const std::map<Uid, ReplicaSummary>& all() const { return all_; }
  uint64_t sum() const { return sum_; }
  /// Only for a dead replica.
  void forget(Uid uid) { all_.erase(uid); }

 private:
  std::map<Uid, ReplicaSummary> all_;
  uint64_t sum_ = 0;
};

/// Adds summaries and a digest to the items of group commits.
class SummaryWriter {
 public:
  SummaryWriter() = default;
  SummaryWriter(const std::map<Uid, ReplicaState>& replicas, RoundNumber last_note,
                RoundNumber older_image);

  void set(Uid uid, const ReplicaSummary& summary);
  /// Describes the replicas that `items` change, a few that changed last, and a few more in turn.
  void describe(std::vector<Item>& items, RoundNumber number, RoundNumber older_image);
  /// Describes every replica.
  void describe_all(std::vector<Item>& items, RoundNumber number, RoundNumber older_image);
  /// As of the last group commit.
  Item digest() const;
  Term highest_term() const { return highest_term_; }
  /// For a group commit that gets no description.
  void skip(const std::vector<Item>& items, RoundNumber number);

 private:
  static constexpr size_t kRecent = 12, kInTurn = 12;
  static constexpr size_t kInSeal = 48;  ///< its page has room for more

  void describe(std::vector<Item>& items, std::vector<Uid> uids, RoundNumber number,
                RoundNumber older_image);

  ReplicaSummaries summaries_;
  std::deque<Uid> recent_;  ///< oldest first
  Uid last_in_turn_;
  Uid highest_dead_;
  Term highest_term_;
  RoundNumber last_note_;
  RoundNumber older_image_;  ///< it does not fall when a start finds that checkpoint corrupt
};

}  // namespace strandlog::store
