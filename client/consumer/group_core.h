// GroupCore: a consumer as a member of its group: it says that it lives, and hears what to read.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/group_commits.h"
#include "client/consumer/topic_patterns.h"
#include "client/rpc/any_broker.h"
#include "client/rpc/request_table.h"
#include "client/rpc/router.h"
#include "strandlog/producer.h"

namespace strandlog::client {

/// Where a member's news go. In a program: behind a lock, to the consumer's own thread.
class GroupSink {
 public:
  virtual ~GroupSink() = default;
  /// It is to read exactly these; what it reads besides it lets go of.
  virtual void assigned(std::set<TopicPartition> partitions) = 0;
  /// Others may read what it read: it begins anew as another member.
  virtual void lost(Error why) = 0;
  /// It asks to be a member, and nobody has answered for long. Told once; it goes on asking.
  virtual void unheard(Error why) = 0;
  /// A topic that it subscribed to by name. Told once; if it is made anew, it is read again.
  virtual void gone(const std::string& topic, Error why) = 0;
};

struct GroupSettings {
  std::string group;
  std::string instance;
  int64_t session_ms = 45'000;
  int64_t max_poll_ms = 300'000;
  int64_t untold_ms = 0;  ///< so long after a call of polled() there may be polls without one
  int64_t request_timeout_ms = 5'000;
  int64_t metadata_max_age_ms = 30'000;
  std::string offset_metadata = {};
};

/// One heartbeat is under way at a time; the coordinator answers it when there is news. A consumer
/// that does not poll for max_poll_ms leaves by itself until it polls again.
class GroupCore : private GroupCommits::Owner {
 public:
  using Committed = GroupCommits::Committed;

  /// `new_id` makes ids of members, never the same twice.
  GroupCore(RequestTable& requests, Router& router, AnyBroker& any, GroupSink& sink,
            GroupSettings settings, std::function<std::string()> new_id);
  ~GroupCore() override;
  GroupCore(const GroupCore&) = delete;
  GroupCore& operator=(const GroupCore&) = delete;

  /// None: it leaves, once it reads nothing any more. What patterns match is known after a moment,
  /// and then looked for again.
  void subscribe(std::set<std::string> topics, std::vector<Expression> patterns = {});
  /// The application reads these, and will read what it was told of the rest: all else others may
  /// have at once.
  void reads(const std::set<TopicPartition>& partitions);
  /// It has heard that it was lost; what it commits before that does not count.
  void knows_loss() { is_loss_unheard_ = false; }
  /// It was a member, and its coordinator has heard that it goes; or never was one.
  bool is_out() const { return !has_spoken_ && !leaving_ && former_.empty(); }
  /// None while it is no member.
  std::optional<GroupMetadata> metadata() const {
    if (is_loss_unheard_ || generation_ == 0) return std::nullopt;
    return GroupMetadata{settings_.group, id_, generation_};
  }
  bool has_commits() const { return !commits_.empty(); }
  std::set<wire::TopicPartition> committing() const { return commits_.partitions(); }
  /// Its address; empty unless it is known and connected.
  std::string coordinator(Time now);
  /// As Router::explain_leader().
  std::string explain_coordinator() const;
  void polled(Time now) { polled_at_ = now; }
  /// Offsets of the next records to read. kFenced: some belong to another member by now, and these
  /// alone were not committed.
  void commit(Time now, const std::map<TopicPartition, int64_t>& offsets, Committed done);
  void turn(Time now);
  Time next_deadline() const;

 private:
  /// With the topic that it was, whatever has that name now.
  using Partitions = std::map<TopicPartition, TopicId>;

  Time idle_at() const { return polled_at_.plus_ms(settings_.max_poll_ms + settings_.untold_ms); }
  static bool has_topic(const Partitions& partitions, const std::string& topic) {
    const auto first = partitions.lower_bound({topic, 0});
    return first != partitions.end() && first->first.topic == topic;
  }
  void choose_topics();
  void leave_silent(Time now);
  void tell_silence(Time now);
  void tell_gone(Time now);
  void make_topic(Time now);
  void beat(Time now, const std::string& address);
  /// The member stops trying to join.
  void give_up(Error why);
  void on_heartbeat(Reply reply);
  void take(const std::vector<wire::TopicPartition>& assigned);
  void lose(Error why);
  void become_another();
  /// The same, and says first that this one is gone.
  void leave_behind();
  /// lose(), and as an instance it asks first whether its place is still free.
  void lose_place(Error why);
  void on_commit_failed() override { try_later(now_); }
  void on_commit_ended() override;
  bool wants_to_speak() const {
    if (!former_.empty()) return !is_loss_unheard_;
    if (returning_ > 0 && is_loss_unheard_) return false;  // the application still reads
    const bool may_go = commits_.empty() && (leaves_idle_ || may_read_.empty());
    return leaving_ ? may_go : !topics_.empty() && !is_idle_;
  }
  /// Until the application reads what it is to read there is nothing new to say.
  bool has_news() const {
    return leaving_ || !former_.empty() ||
           (!is_unnamed_ && keeps_.empty() && (is_settled_ || !told_));
  }
  std::optional<TopicId> topic_of(const TopicPartition& where) const;
  wire::GroupMember member() const;
  void try_later(Time now);

  RequestTable& requests_;
  Router& router_;
  AnyBroker& any_;
  GroupSink& sink_;
  GroupSettings settings_;
  std::function<std::string()> new_id_;
  std::string id_;
  /// Its coordinator may still wait for this one: it says first that it is gone.
  std::string former_;
  std::set<std::string> names_;  ///< subscribed to by name
  std::set<std::string> gone_;   ///< of those, and told
  Time looks_at_;                ///< for more of them
  bool is_second_look_ = false;
  TopicPatterns patterns_;
  std::set<std::string> topics_;                ///< all that it wants to read
  std::vector<wire::TopicPartition> assigned_;  ///< as last heard
  bool is_unnamed_ = false;                     ///< not all of it is known by name yet
  std::optional<Partitions> told_;
  Partitions may_read_;      ///< told, and not known to be let go of since
  bool is_settled_ = false;  ///< the application reads what it was told
  bool is_loss_unheard_ = false;
  uint64_t generation_ = 0;
  uint64_t returning_ = 0;  ///< the last one of an instance that lost its place
  bool leaving_ = false;
  bool has_spoken_ = false;  ///< its coordinator may know this id
  bool leaves_idle_ = false;
  bool is_idle_ = false;  ///< it left because nobody polls
  bool wants_to_be_in_ = false;
  std::optional<Time> asks_since_;  ///< without an answer
  bool is_silence_told_ = false;
  Time now_, spoke_at_, heard_at_, polled_at_, beat_at_, retry_at_;
  Backoff backoff_;
  /// Let go of, and told to be read until what is committed there is through.
  std::set<wire::TopicPartition> keeps_;
  uint64_t heartbeat_ = 0;  ///< under way …
  std::string asked_;       ///< … to this coordinator
  uint64_t making_topic_ = 0;
  GroupCommits commits_;
};

}  // namespace strandlog::client
