// Leaders: who leads which group, as far as heard; the higher term wins.
#pragma once

#include <map>
#include <unordered_map>

#include "base/env.h"
#include "base/ids.h"
#include "wire/messages.h"

namespace strandlog::broker {

class Leaders {
 public:
  /// So many more groups than the last keep_only() left.
  static constexpr size_t kMostNew = 10'000;

  /// True when it changed something.
  bool learn(const wire::LeaderNotice& notice) {
    wire::LeaderNotice& known = known_[notice.group];
    bool news = notice.term > known.term ||
                (notice.term == known.term && known.leader == Uid{} && notice.leader != Uid{});
    // The leader itself saying that it stepped down ends its own term's claim.
    bool ended = notice.term == known.term && notice.leader == Uid{} &&
                 notice.broker == known.broker && known.leader != Uid{};
    if (!news && !ended) return false;
    count(known, -1);
    count(notice, 1);
    known = notice;
    return true;
  }
  /// What a leader says of itself.
  void hear(const wire::LeaderNotice& notice, Time now) {
    wire::LeaderNotice& known = known_[notice.group];
    if (known.term != notice.term || known.leader != notice.leader) learn(notice);
    if (known.leader == Uid{} || known.term != notice.term || known.leader != notice.leader) return;
    heard_at_[notice.group] = now;
    known.out_of_sync = notice.out_of_sync;
  }
  /// When its present leader last said that it leads; long ago if it never did.
  Time heard_at(const GroupId& group) const {
    auto found = heard_at_.find(group);
    return find(group) && found != heard_at_.end() ? found->second : Time{-1'000'000'000};
  }
  void forget(const GroupId& group) {
    if (const auto known = known_.extract(group)) count(known.mapped(), -1);
    heard_at_.erase(group);
  }
  const wire::LeaderNotice* find(const GroupId& group) const {
    auto found = known_.find(group);
    return found == known_.end() || found->second.leader == Uid{} ? nullptr : &found->second;
  }
  /// The highest that was heard of, even if its leader has stepped down.
  Term term_of(const GroupId& group) const {
    auto found = known_.find(group);
    return found == known_.end() ? Term{} : found->second.term;
  }
  /// The number of groups that the broker leads.
  int64_t led_by(BrokerId broker) const {
    const auto found = counts_.find(broker);
    return found == counts_.end() ? 0 : found->second;
  }
  const std::map<GroupId, wire::LeaderNotice>& all() const { return known_; }

  /// Time for keep_only(): kMostNew groups have come.
  bool crowded() const { return known_.size() >= kept_ + kMostNew; }
  template <class IsGroup>
  void keep_only(IsGroup is_group) {
    std::erase_if(known_, [&](const auto& entry) {
      if (is_group(entry.first)) return false;
      count(entry.second, -1);
      return true;
    });
    std::erase_if(heard_at_, [&](const auto& entry) { return !known_.contains(entry.first); });
    kept_ = known_.size();
  }

 private:
  void count(const wire::LeaderNotice& notice, int change) {
    if (notice.leader != Uid{} && (counts_[notice.broker] += change) == 0)
      counts_.erase(notice.broker);
  }

  std::map<BrokerId, int64_t> counts_;
  std::map<GroupId, wire::LeaderNotice> known_;
  std::unordered_map<GroupId, Time> heard_at_;  // order never escapes
  size_t kept_ = 0;
};

}  // namespace strandlog::broker
