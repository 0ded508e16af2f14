// Heartbeats and assignments; see group_core.h.
#include "client/consumer/group_core.h"

#include <algorithm>

#include "client/rpc/error.h"
#include "client/rpc/settings.h"

namespace strandlog::client {
namespace {

constexpr int64_t kLongestWaitMs = 3'000;
constexpr int64_t kLookAgainMs = 50;
constexpr int64_t kLookForTopicMs = 5'000;  // of which it reads nothing
constexpr int64_t kLookForGoneMs = 200;     // once it was asked for

const std::string kGroups = wire::kGroupsTopic;

// Another took its place, or it asks for what nobody gives: saying it again would not help.
bool is_final(strandlog::Code code) {
  return !is_retriable(code) && !is_no_coordinator(code) && code != strandlog::Code::kFenced &&
         code != strandlog::Code::kNotFound;
}

Error nobody_polled(int64_t most_ms) {
  return public_error(
      strandlog::Code::kTimeout,
      "poll() was not called within max.poll.interval.ms = " + std::to_string(most_ms) +
          ": the group reassigns this consumer's partitions");
}

}  // namespace

GroupCore::GroupCore(RequestTable& requests, Router& router, AnyBroker& any, GroupSink& sink,
                     GroupSettings settings, std::function<std::string()> new_id)
    : requests_(requests),
      router_(router),
      any_(any),
      sink_(sink),
      settings_(std::move(settings)),
      new_id_(std::move(new_id)),
      id_(new_id_()),
      patterns_(any, settings_.metadata_max_age_ms),
      commits_(requests, *this) {}

GroupCore::~GroupCore() {
  requests_.cancel(heartbeat_);
  any_.cancel(making_topic_);
}

void GroupCore::subscribe(std::set<std::string> topics, std::vector<Expression> patterns) {
  names_ = std::move(topics);
  gone_.clear();
  looks_at_ = {};
  const bool is_known = patterns.empty();
  wants_to_be_in_ = !names_.empty() || !is_known;
  patterns_.look_for(std::move(patterns));
  if (is_known) choose_topics();
}

void GroupCore::choose_topics() {
  std::set<std::string> topics = names_;
  topics.insert(patterns_.topics().begin(), patterns_.topics().end());
  if (topics == topics_ && !topics.empty()) return;
  // Its coordinator may have heard that it leaves.
  if (leaving_ && heartbeat_ != 0) leave_behind();
  topics_ = std::move(topics);
  for (const std::string& topic : topics_) router_.want(topic);
  leaving_ = topics_.empty() && has_spoken_;
  leaves_idle_ = false;
  requests_.cancel(std::exchange(heartbeat_, 0));
  retry_at_ = {};
  if (!leaving_ || may_read_.empty()) return;
  told_ = Partitions{};  // it goes once the application has let go of all
  is_settled_ = false;
  sink_.assigned({});
}

void GroupCore::reads(const std::set<TopicPartition>& partitions) {
  Partitions may_read;
  for (const auto& one : may_read_) {
    if (partitions.contains(one.first)) may_read.insert(one);
  }
  const bool was_settled = std::exchange(is_settled_, told_ == may_read);
  if (told_) may_read.insert(told_->begin(), told_->end());
  const bool lets_go = may_read.size() < may_read_.size();
  may_read_ = std::move(may_read);
  if (!lets_go && (was_settled || !is_settled_)) return;
  beat_at_ = now_;
  requests_.cancel(std::exchange(heartbeat_, 0));
}

// --------------------------------------------------------------------------------- coordinator

std::string GroupCore::coordinator(Time now) {
  const TopicRoute* route = router_.topic(kGroups);
  if (route == nullptr) {
    const auto gone = router_.why_gone({kGroups, 0});
    if (gone && gone->code != Code::kDenied) make_topic(now);
    if (gone && gone->code == Code::kDenied && wants_to_be_in_)
      give_up(gone->text.find(kGroups) == std::string::npos ? *gone : no_group_permission());
    router_.want(kGroups);
    return {};
  }
  const auto count = static_cast<uint32_t>(route->partitions.size());
  std::string address =
      router_.leader_of(kGroups, wire::partition_of_group(settings_.group, count));
  if (!address.empty()) requests_.want(now, address);
  if (!address.empty() && requests_.is_up(address)) return address;
  router_.want(kGroups);
  return {};
}

std::string GroupCore::explain_coordinator() const {
  const TopicRoute* route = router_.topic(kGroups);
  const auto count = route ? static_cast<uint32_t>(route->partitions.size()) : 1;
  return router_.explain_leader(
      {kGroups, static_cast<int32_t>(wire::partition_of_group(settings_.group, count))});
}

// It may be paused or cut off, or have given the group away: nobody has to wait for its answer
// then.
void GroupCore::leave_silent(Time now) {
  const std::optional<std::string> asked = heartbeat_ != 0 ? asked_ : commits_.asked();
  if (!asked) return;
  if (requests_.is_silent(now, *asked)) router_.doubt(kGroups);
  const std::string address = coordinator(now);
  if (address.empty()) return;
  if (address != asked_) requests_.cancel(std::exchange(heartbeat_, 0));
  if (address != commits_.asked()) commits_.give_up_attempt();
}

void GroupCore::tell_silence(Time now) {
  const bool has_no_topic = topics_.empty() && patterns_.match_nothing();
  if (!wants_to_be_in_ || generation_ > 0 || is_idle_ || has_no_topic) {
    asks_since_.reset();
    is_silence_told_ = false;
    return;
  }
  if (!asks_since_) asks_since_ = now;
  if (is_silence_told_ || now < asks_since_->plus_ms(kLongSilenceMs)) return;
  is_silence_told_ = true;
  sink_.unheard(public_error(strandlog::Code::kUnreachable,
                             "the group coordinator has not responded for " +
                                 std::to_string(kLongSilenceMs / 1000) +
                                 " s; the consumer keeps trying to join" + explain_coordinator()));
}

// What it reads of a topic ends with that, by the word of whoever led it or because the group takes
// it back: then nobody says why.
void GroupCore::tell_gone(Time now) {
  if (!told_ || now < looks_at_) return;
  looks_at_ = kNoDeadline;
  // What is asked for now is known a moment later, and believed for a second.
  is_second_look_ = !is_second_look_;
  const int64_t wait_ms = is_second_look_ ? kLookForGoneMs : kLookForTopicMs;
  for (const std::string& topic : names_) {
    const bool is_read = has_topic(*told_, topic);
    if (is_read) gone_.erase(topic);
    if (is_read || gone_.contains(topic)) continue;
    router_.want_if_older(topic, kLookForTopicMs);
    if (auto why = router_.why_gone({topic, 0})) {
      gone_.insert(topic);
      sink_.gone(topic, std::move(*why));
    } else {
      looks_at_ = now.plus_ms(wait_ms);
    }
  }
}

// The first group of a cluster; whoever comes second hears that it is there.
void GroupCore::make_topic(Time now) {
  if (making_topic_ != 0) return;
  making_topic_ = any_.ask(now, wire::CreateTopicRequest{kGroups, 1, 0, {}},
                           now.plus_ms(settings_.request_timeout_ms), [this](const AnyReply&) {
                             making_topic_ = 0;
                             router_.want(kGroups);
                           });
}

void GroupCore::try_later(Time now) {
  router_.want(kGroups);
  retry_at_ = now.plus_ms(backoff_.next_ms());
}

// ---------------------------------------------------------------------------------- membership

wire::GroupMember GroupCore::member() const {
  return {id_,
          settings_.instance,
          "",
          {topics_.begin(), topics_.end()},
          static_cast<uint32_t>(settings_.session_ms)};
}

void GroupCore::turn(Time now) {
  now_ = now;
  if (patterns_.turn(now)) choose_topics();
  const bool belongs = generation_ > 0;
  if (belongs && now >= heard_at_.plus_ms(settings_.session_ms)) {
    const std::string former = id_;
    lose_place(public_error(
        strandlog::Code::kTimeout,
        "the group coordinator did not respond within session.timeout.ms" + explain_coordinator()));
    if (settings_.instance.empty()) former_ = former;  // nobody has to wait for its session
  }
  is_idle_ = !topics_.empty() && now >= idle_at();
  if (is_idle_ && generation_ > 0 && !leaving_) {
    leaving_ = leaves_idle_ = true;
    requests_.cancel(std::exchange(heartbeat_, 0));
  }
  if (is_unnamed_) take(assigned_);
  tell_silence(now);
  tell_gone(now);
  commits_.turn(now);
  leave_silent(now);
  if ((!wants_to_speak() && commits_.empty()) || now < retry_at_) return;
  const std::string address = coordinator(now);
  if (address.empty()) {
    retry_at_ = now.plus_ms(kLookAgainMs);
    return;
  }
  const bool is_member = !topics_.empty() || generation_ > 0;
  if (commits_.is_due()) {
    const std::vector<PartitionRoute>& routes = router_.topic(kGroups)->partitions;
    const Term term =
        routes[wire::partition_of_group(settings_.group, static_cast<uint32_t>(routes.size()))]
            .term;
    commits_.send(now, address, term, settings_.group, is_member ? id_ : "");
  }
  const bool is_due = has_news() || now >= beat_at_;
  if (wants_to_speak() && heartbeat_ == 0 && is_due) beat(now, address);
}

void GroupCore::beat(Time now, const std::string& address) {
  wire::GroupHeartbeatRequest request;
  request.group = settings_.group;
  request.member = member();
  request.generation = std::max(generation_, returning_);
  request.leaves = leaving_ || !former_.empty();
  if (!former_.empty()) request.member.id = former_;
  for (const auto& [where, topic] : may_read_) {
    request.owned.push_back({topic, static_cast<uint32_t>(where.partition)});
  }
  // It will read what it was told of once it knows its name.
  if (is_unnamed_) {
    request.owned.insert(request.owned.end(), assigned_.begin(), assigned_.end());
  }
  std::sort(request.owned.begin(), request.owned.end());
  request.owned.erase(std::unique(request.owned.begin(), request.owned.end()), request.owned.end());
  // Whoever reads on there begins behind what is committed.
  const std::set<wire::TopicPartition> committing = commits_.partitions();
  keeps_.clear();
  std::set_difference(committing.begin(), committing.end(), request.owned.begin(),
                      request.owned.end(), std::inserter(keeps_, keeps_.end()));
  request.owned.insert(request.owned.end(), keeps_.begin(), keeps_.end());
  std::sort(request.owned.begin(), request.owned.end());
  const int64_t wait_ms = std::min(kLongestWaitMs, settings_.session_ms / 3);
  request.wait_ms = static_cast<uint32_t>(wait_ms);
  beat_at_ = now.plus_ms(wait_ms);
  Outgoing outgoing;
  outgoing.address = address;
  outgoing.body = std::move(request);
  outgoing.wait_ms = wait_ms;
  outgoing.deadline = now.plus_ms(wait_ms + settings_.request_timeout_ms);
  asked_ = address;
  has_spoken_ |= former_.empty();
  spoke_at_ = now;
  heartbeat_ = requests_.send(now, std::move(outgoing),
                              [this](Reply reply) { on_heartbeat(std::move(reply)); });
}

void GroupCore::give_up(Error why) {
  patterns_.look_for({});
  topics_.clear();
  wants_to_be_in_ = false;
  lose(std::move(why));
}

void GroupCore::on_heartbeat(Reply reply) {
  heartbeat_ = 0;
  if (!reply.failure && reply.answer.error) {
    const wire::WireError& error = *reply.answer.error;
    const TopicRoute* route = router_.topic(kGroups);
    if (error.code == strandlog::Code::kNotLeader && route) {
      const auto count = static_cast<uint32_t>(route->partitions.size());
      router_.learn(kGroups, wire::partition_of_group(settings_.group, count), error);
    }
    // Nobody came in its place: it may take it again.
    if (returning_ > 0 && error.code == strandlog::Code::kFenced) return become_another();
    Error why = public_error(error, "");
    if (is_final(error.code)) return give_up(std::move(why));
    if (error.code == strandlog::Code::kFenced) {
      why.retry = Retry::kSafe;  // it joins again by itself
      return lose(std::move(why));
    }
  }
  const auto* answer = std::get_if<wire::GroupHeartbeatAnswer>(&reply.answer.body);
  if (reply.failure || reply.answer.error || !answer) return try_later(now_);
  backoff_.reset();
  if (!std::exchange(former_, "").empty()) return;
  heard_at_ = spoke_at_;  // from then on its coordinator counts
  returning_ = 0;
  if (std::exchange(leaving_, false)) {
    if (std::exchange(leaves_idle_, false)) {
      return lose_place(nobody_polled(settings_.max_poll_ms));
    }
    become_another();
    return sink_.assigned({});
  }
  generation_ = std::max({generation_, answer->generation, uint64_t{1}});
  assigned_ = answer->assigned;
  take(assigned_);
}

// A topic that was made anew has another id than this client knows, one that was given partitions
// has more of them: it asks until it knows. Who reads the one before lets go of it first.
void GroupCore::take(const std::vector<wire::TopicPartition>& assigned) {
  Partitions named;
  for (const std::string& topic : topics_) {
    const TopicRoute* route = router_.topic(topic);
    for (const wire::TopicPartition& where : assigned) {
      const bool is_known =
          route && route->id == where.topic && where.partition < route->partitions.size();
      if (is_known) {
        named[{topic, static_cast<int32_t>(where.partition)}] = where.topic;
      }
    }
  }
  is_unnamed_ = named.size() < assigned.size();
  if (is_unnamed_) {
    for (const std::string& topic : topics_) router_.want(topic);
    return;
  }
  std::erase_if(named, [this](const auto& one) {
    auto read = may_read_.find(one.first);
    return read != may_read_.end() && read->second != one.second;
  });
  if (told_ == named) return;
  std::set<TopicPartition> partitions;
  for (const auto& [where, topic] : named) partitions.insert(where);
  may_read_.insert(named.begin(), named.end());
  for (const std::string& topic : names_) {
    if (told_ && has_topic(*told_, topic) && !has_topic(named, topic)) router_.want(topic);
  }
  told_ = std::move(named);
  looks_at_ = now_;
  is_second_look_ = false;
  is_settled_ = false;
  sink_.assigned(std::move(partitions));
}

// Under its next name commits would count once it owns the same again, and take back what others
// have committed meanwhile.
void GroupCore::become_another() {
  keeps_.clear();
  commits_.fence();
  former_.clear();
  generation_ = returning_ = 0;
  id_ = new_id_();
  has_spoken_ = leaving_ = leaves_idle_ = false;
  may_read_.clear();
  assigned_.clear();
  is_unnamed_ = is_settled_ = false;
  told_.reset();
  requests_.cancel(std::exchange(heartbeat_, 0));
}

void GroupCore::leave_behind() {
  const std::string former = id_;
  if (leaves_idle_) {
    lose(nobody_polled(settings_.max_poll_ms));
  } else {
    become_another();
  }
  former_ = former;
}

void GroupCore::lose(Error why) {
  is_loss_unheard_ = true;
  become_another();
  sink_.lost(std::move(why));
}

// Whoever came in the place of an instance meanwhile keeps it: under its next name this one would
// take it back, and the other would stop.
void GroupCore::lose_place(Error why) {
  const std::string former = id_;
  const uint64_t generation = generation_;
  lose(std::move(why));
  if (settings_.instance.empty()) return;
  id_ = former;
  returning_ = generation;
  has_spoken_ = true;
}

std::optional<TopicId> GroupCore::topic_of(const TopicPartition& where) const {
  auto read = may_read_.find(where);
  if (read != may_read_.end()) return read->second;
  const TopicRoute* route = router_.topic(where.topic);
  return route ? std::optional(route->id) : std::nullopt;
}

// ------------------------------------------------------------------------------------- commits

void GroupCore::commit(Time now, const std::map<TopicPartition, int64_t>& offsets, Committed done) {
  if (!done) done = [](const Result<void>&) {};
  if (is_loss_unheard_) return done(no_member_now(Written::kNo));
  std::vector<wire::CommittedOffset> items;
  for (const auto& [where, offset] : offsets) {
    auto topic = topic_of(where);
    if (!topic) {
      return done(public_error(
          strandlog::Code::kNotFound,
          "topic \"" + where.topic + "\" is unknown to this consumer, or was deleted"));
    }
    items.push_back({{*topic, static_cast<uint32_t>(where.partition)},
                     Offset{static_cast<uint64_t>(offset)},
                     settings_.offset_metadata});
  }
  commits_.add(std::move(items), std::max<uint64_t>(generation_, 1),
               now.plus_ms(settings_.request_timeout_ms), std::move(done));
}

void GroupCore::on_commit_ended() {
  const std::set<wire::TopicPartition> left = commits_.partitions();
  const bool was_last = std::none_of(keeps_.begin(), keeps_.end(),
                                     [&](const auto& where) { return left.contains(where); });
  if (keeps_.empty() || !was_last) return;
  keeps_.clear();
  beat_at_ = now_;
  requests_.cancel(std::exchange(heartbeat_, 0));
}

// Only what turn() acts on when it comes: anything else would have it called without end.
Time GroupCore::next_deadline() const {
  Time next = patterns_.next_deadline();
  if (wants_to_speak() && heartbeat_ == 0) {
    next = std::min(next, std::max(retry_at_, has_news() ? Time{} : beat_at_));
  }
  if (commits_.is_due()) next = std::min({next, retry_at_, commits_.next_deadline()});
  if (generation_ > 0) next = std::min(next, heard_at_.plus_ms(settings_.session_ms));
  if (!topics_.empty() && !is_idle_) {
    next = std::min(next, idle_at());
  }
  if (told_) next = std::min(next, looks_at_);
  return next;
}

}  // namespace strandlog::client
