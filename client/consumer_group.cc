// Consumer: what it reads as a member of a group, and how far it says that it has come.
#include <algorithm>

#include "client/consumer_impl.h"
#include "client/lookup/coordinator.h"
#include "client/rpc/error.h"
#include "client/runtime/topic_ids.h"

namespace strandlog::client {
namespace {

Error no_group(const std::string& what) {
  return public_error(strandlog::Code::kInvalidArgument, what + " needs a group.id");
}

std::vector<TopicPartition> listed(const std::set<TopicPartition>& partitions) {
  return {partitions.begin(), partitions.end()};
}

std::set<TopicPartition> without(std::set<TopicPartition> all,
                                 const std::set<TopicPartition>& some) {
  for (const TopicPartition& where : some) all.erase(where);
  return all;
}

Result<void> check_not_negative(const std::map<TopicPartition, int64_t>& offsets) {
  for (const auto& [where, offset] : offsets) {
    if (offset >= 0) continue;
    return public_error(strandlog::Code::kInvalidArgument,
                        "offset " + std::to_string(offset) + " of " + where.topic + "/" +
                            std::to_string(where.partition) + " is negative");
  }
  return {};
}

}  // namespace

void Consumer::Impl::begin_group(Core& core) {
  GroupSettings settings;
  settings.group = config_.group_id;
  settings.instance = config_.group_instance_id;
  settings.session_ms = config_.session_timeout.count();
  settings.max_poll_ms = config_.max_poll_interval.count();
  settings.untold_ms = kTellEveryMs;
  settings.request_timeout_ms = client_->config.request_timeout.count();
  settings.metadata_max_age_ms = config_.metadata_max_age.count();
  settings.offset_metadata = config_.offset_metadata;
  group_ =
      std::make_unique<GroupCore>(core.requests(), core.router(), core.any(), *this, settings,
                                  [this] { return runtime().random().uuid<StoreId>().text(); });
  core.add(*group_);
  finder_ = std::make_unique<StartFinder>(core.requests(), core.router(), *group_, config_,
                                          settings.request_timeout_ms);
  core.add(*finder_);
}

Result<void> Consumer::Impl::subscribe(const std::vector<std::string>& topics,
                                       GroupListener* listener) {
  if (config_.group_id.empty()) return no_group("subscribe()");
  if (!is_subscribed_ && !assigned_.empty()) return either_or();
  std::set<std::string> names;
  std::vector<Expression> patterns;
  bool can_ask = true;  // else the group finds them once somebody can be asked
  for (const std::string& topic : topics) {
    if (TopicPatterns::is_pattern(topic)) {
      auto pattern = Expression::compile(topic);
      if (!pattern.ok()) return public_error(pattern.error());
      patterns.push_back(std::move(*pattern));
      continue;
    }
    names.insert(topic);
    if (!can_ask) continue;
    auto route =
        runtime().lookup(TopicPartition{topic, 0}, client_->config.request_timeout.count());
    if (route.ok()) {
      subscribed_to_[topic] = route->partitions.size();
      continue;
    }
    const Code code = route.error().code;
    can_ask = code != Code::kUnreachable && code != Code::kTimeout;
    if (can_ask) return route.error();
  }
  listener_ = listener;
  is_subscribed_ = true;
  told_gone_.clear();
  commits_at_ = runtime().now().plus_ms(config_.auto_commit_interval.count());
  runtime().post([this, names, patterns](Core&, Time now) {
    if (!group_) return;
    group_->polled(now);
    group_->subscribe(names, patterns);
  });
  return {};
}

// ------------------------------------------------------------------------------ what it is to read

void Consumer::Impl::assigned(std::set<TopicPartition> partitions) {
  tell([&] { to_read_ = std::move(partitions); });
}

void Consumer::Impl::lost(Error why) {
  tell([&] {
    lost_ = std::move(why);
    to_read_.reset();
  });
}

void Consumer::Impl::unheard(Error why) {
  tell([&] { group_events_.push_back({ConsumerEvent::Kind::kError, {}, 0, 0, std::move(why)}); });
}

void Consumer::Impl::gone(const std::string& topic, Error why) {
  const TopicPartition whole{topic, -1};
  tell([&] {
    group_events_.push_back({ConsumerEvent::Kind::kError, whole, 0, 0, std::move(why)});
  });
}

// Whoever reads its partitions and whoever knows the group may both find that a topic is gone.
void Consumer::Impl::tell_event(ConsumerEvent event, Polled& out) {
  const std::string& topic = event.where.topic;
  const bool is_gone = is_subscribed_ && !topic.empty() && event.error.code == Code::kNotFound;
  if (is_gone && !told_gone_.insert(topic).second) return;
  out.events.push_back(std::move(event));
}

std::vector<TopicPartition> Consumer::Impl::assignment() const {
  std::vector<TopicPartition> partitions;
  for (const auto& [where, assigned] : assigned_) partitions.push_back(where);
  return partitions;
}

void Consumer::Impl::follow_group(Polled& out) {
  if (!is_subscribed_) return;
  if (runtime().now() >= tells_at_) {
    tells_at_ = runtime().now().plus_ms(kTellEveryMs);
    runtime().post([this](Core&, Time now) {
      if (group_) group_->polled(now);
    });
  }
  auto [news, lost, found] = gate_.with([this] {
    return std::tuple(std::exchange(to_read_, {}), std::exchange(lost_, {}),
                      std::exchange(found_, {}));
  });
  for (ConsumerEvent& event : gate_.with([this] { return std::exchange(group_events_, {}); })) {
    tell_event(std::move(event), out);
  }
  if (lost) {
    const std::set<TopicPartition> had = now_read();
    let_go(had);
    find_starts({});
    wants_.reset();
    if (listener_ && !had.empty()) listener_->on_lost(listed(had));
    runtime().post([this](Core&, Time) {
      const bool is_lost_again = gate_.with([this] { return lost_.has_value(); });
      if (group_ && !is_lost_again) group_->knows_loss();
    });
    out.events.push_back({ConsumerEvent::Kind::kError, {}, 0, 0, std::move(*lost)});
  }
  if (news) {
    wants_ = std::move(news);
    if (const auto goes = without(now_read(), *wants_); !goes.empty()) give_away(goes);
    find_starts(without(*wants_, now_read()));
  } else if (wants_) {
    take_in(found.starts, out);
    if (found.trouble)
      out.events.push_back({ConsumerEvent::Kind::kError, {}, 0, 0, std::move(*found.trouble)});
  }
  if (!wants_ || assigned_.size() < wants_->size()) return;
  runtime().post([this, all = *std::exchange(wants_, {})](Core&, Time) {
    if (group_) group_->reads(all);
  });
}

void Consumer::Impl::find_starts(std::set<TopicPartition> partitions) {
  const uint64_t search = gate_.with([this] {
    found_ = {};
    return ++search_;
  });
  const auto report = [this, search](FoundStarts more) {
    tell([&] {
      if (search != search_) return;
      found_.starts.merge(more.starts);
      found_.trouble = std::move(more.trouble);
    });
  };
  runtime().post([this, report, partitions = std::move(partitions)](Core&, Time now) {
    if (finder_) finder_->find(now, partitions, report);
  });
}

std::set<TopicPartition> Consumer::Impl::now_read() const {
  std::set<TopicPartition> reads;
  for (const auto& [where, assigned] : assigned_) reads.insert(where);
  return reads;
}

// Others wait for them: they hear of it before anything else is begun here. What is to be begun is
// this member's all the while: it may have been told meanwhile, by whoever listens slowly not heard
// yet, that it is not.
void Consumer::Impl::give_away(const std::set<TopicPartition>& partitions) {
  std::map<TopicPartition, int64_t> last = proven_positions();
  std::erase_if(last, [&](const auto& one) { return !partitions.contains(one.first); });
  // GroupCore keeps the partitions until the commit has ended.
  if (config_.enable_auto_commit) post_commit(last, [](const Result<void>&) {});
  if (listener_) listener_->on_revoking(listed(partitions));  // it may know better
  let_go(partitions);
  std::set<TopicPartition> stay = now_read();
  stay.insert(wants_->begin(), wants_->end());
  runtime().post([this, stay = std::move(stay)](Core&, Time) {
    if (group_) group_->reads(stay);
  });
}

void Consumer::Impl::let_go(const std::set<TopicPartition>& partitions) {
  for (const TopicPartition& where : partitions) {
    if (reader_ && reader_->run().where == where) release();
    assigned_.erase(where);
    committed_.erase(where);
    last_given_.erase(where);
  }
  runtime().post([this, partitions](Core&, Time) {
    if (core_) core_->change(partitions, {});
  });
}

void Consumer::Impl::take_in(const std::map<TopicPartition, FoundStart>& found, Polled& out) {
  std::map<TopicPartition, int64_t> starts, begun;
  for (const auto& [where, one] : found) {
    subscribed_to_.try_emplace(where.topic, one.topic_partitions);  // found by a pattern
    starts[where] = one.committed.value_or(kUntilSought);
    const bool at_end = config_.auto_offset_reset == OffsetReset::kEnd && !is_added(where);
    if (one.ends) starts[where] = begun[where] = at_end ? one.ends->end : one.ends->start;
  }
  begin(starts);
  if (config_.auto_offset_reset == OffsetReset::kEnd) say_where_it_began(begun);
  tell_resets(found, starts, out);
}

// Only a group that never committed there begins as auto.offset.reset says without a word.
void Consumer::Impl::tell_resets(const std::map<TopicPartition, FoundStart>& found,
                                 const std::map<TopicPartition, int64_t>& starts, Polled& out) {
  for (const auto& [where, start] : starts) {
    const bool is_sought = assigned_[where].position != start;  // its listener knew better
    if (found.at(where).committed || is_sought) continue;
    const std::string cause = found.at(where).has_expired
                                  ? "the group's offsets expired (offsets.retention)"
                                  : "the group has no committed offset for this partition";
    if (start == kUntilSought) {
      out.events.push_back(
          {ConsumerEvent::Kind::kError, where, 0, 0,
           public_error(strandlog::Code::kOutOfRange, cause + ", and auto.offset.reset is none")});
    } else if (found.at(where).has_expired) {
      Error why = public_error(strandlog::Code::kExpired,
                               cause + ": the consumer restarts at offset " +
                                   std::to_string(start) + ", according to auto.offset.reset");
      why.retry = Retry::kSafe;  // it reads on
      out.events.push_back({ConsumerEvent::Kind::kError, where, start, start, std::move(why)});
    }
  }
}

// What came to it before it was found came since the member began at the end of the others.
bool Consumer::Impl::is_added(const TopicPartition& where) const {
  auto topic = subscribed_to_.find(where.topic);
  return topic != subscribed_to_.end() && static_cast<size_t>(where.partition) >= topic->second;
}

// Whoever takes over from it before its first commit skips nothing that came meanwhile.
void Consumer::Impl::say_where_it_began(const std::map<TopicPartition, int64_t>& offsets) {
  std::map<TopicPartition, int64_t> begun;
  for (const auto& [where, offset] : offsets) {
    if (assigned_[where].position == offset) begun[where] = offset;  // not sought elsewhere
  }
  if (!config_.enable_auto_commit || begun.empty()) return;
  runtime().post([this, begun](Core&, Time now) {
    if (group_) group_->commit(now, begun, [](const Result<void>&) {});
  });
}

void Consumer::Impl::begin(const std::map<TopicPartition, int64_t>& offsets) {
  if (offsets.empty()) return;
  std::map<TopicPartition, StartAt> starts;
  std::vector<TopicPartition> begun;
  ++generation_;
  for (const auto& [where, offset] : offsets) {
    assigned_[where] = {offset, generation_};
    told_gone_.erase(where.topic);
    if (offset != kUntilSought) starts[where] = {offset, generation_};
    begun.push_back(where);
  }
  runtime().post([this, starts](Core&, Time) {
    if (core_) core_->change({}, starts);
  });
  if (listener_) listener_->on_assigned(begun);
}

// ------------------------------------------------------------------------------------- offsets

std::map<TopicPartition, int64_t> Consumer::Impl::positions() const {
  std::map<TopicPartition, int64_t> offsets;
  for (const auto& [where, assigned] : assigned_) {
    if (assigned.position >= 0) offsets[where] = assigned.position;  // else it awaits a seek()
  }
  return offsets;
}

std::map<TopicPartition, int64_t> Consumer::Impl::proven_positions() const {
  std::map<TopicPartition, int64_t> offsets = positions();
  std::erase_if(offsets, [this](const auto& one) { return assigned_.at(one.first).is_sought; });
  return offsets;
}

Result<void> Consumer::Impl::prepare_commit(const std::map<TopicPartition, int64_t>& offsets) {
  TRY(check_not_negative(offsets));
  processed(offsets);
  if (runtime().on_own_thread()) return {};  // a callback cannot wait for a lookup
  TopicIds ids(runtime(), client_->config.request_timeout.count());
  for (const auto& [where, offset] : offsets) {
    if (assigned_.contains(where)) continue;  // it was there
    auto exists = ids.check(where);
    // Interrupted, it is on its way all the same.
    if (!exists.ok() && exists.error().code != Code::kInterrupted) return exists;
  }
  return {};
}

Result<void> Consumer::Impl::commit(const std::map<TopicPartition, int64_t>& offsets) {
  if (config_.group_id.empty()) return no_group("commit()");
  if (runtime().on_own_thread()) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "commit() cannot be called from a callback: it would deadlock");
  }
  if (offsets.empty()) return {};
  TRY(prepare_commit(offsets));
  struct Outcome {
    explicit Outcome(Turns* turns) : gate(turns) {}
    Gate gate;
    std::optional<Result<void>> result;
  };
  auto outcome = std::make_shared<Outcome>(runtime().turns());
  post_commit(offsets, [outcome](Result<void> result) {
    outcome->gate.with([&] { outcome->result.emplace(std::move(result)); });
    outcome->gate.notify();
  });
  outcome->gate.wait([&] { return outcome->result.has_value() || runtime().interrupted(); });
  return outcome->gate.with([&] {
    return outcome->result ? *outcome->result : Result<void>(interrupted_error(Written::kMaybe));
  });
}

// Whoever says how far it has come knows better than the last poll(); and where it says less than
// was committed by itself, that is to be committed again.
void Consumer::Impl::processed(const std::map<TopicPartition, int64_t>& offsets) {
  committed_.clear();
  for (auto& [where, offset] : last_given_) {
    if (auto said = offsets.find(where); said != offsets.end()) offset = said->second;
  }
}

Result<void> Consumer::Impl::commit_async(const std::map<TopicPartition, int64_t>& offsets,
                                          std::function<void(Result<void>)> done) {
  TRY(prepare_commit(offsets));
  post_commit(
      offsets, done ? std::move(done) : [](const Result<void>&) {});
  return {};
}

// A member commits to the topics that it was given. Others go by names, which may be those of new
// topics by now.
void Consumer::Impl::post_commit(const std::map<TopicPartition, int64_t>& offsets,
                                 GroupCore::Committed done) {
  std::set<std::pair<std::string, TopicId>> topics;
  for (const auto& [where, assigned] : assigned_) {
    if (!is_subscribed_ && offsets.contains(where) && offsets.at(where) > 0)
      topics.insert({where.topic, assigned.topic});
  }
  runtime().post([this, offsets, topics, done = std::move(done)](Core& core, Time now) {
    if (!group_) return done(no_group("a commit"));
    if (offsets.empty()) return done({});
    for (const auto& [name, id] : topics) {
      if (auto replaced = core.router().why_replaced(name, id)) return done(*replaced);
    }
    group_->commit(now, offsets, [this, done](const Result<void>& result) {
      gate_.with([&] {
        if (final_commits_.ok() && (is_closed_ || runtime().interrupted())) final_commits_ = result;
      });
      done(result);
    });
  });
}

// Nobody waits for it; what was not committed is read again, at worst.
void Consumer::Impl::commit_now_and_then() {
  if (!is_subscribed_ || !config_.enable_auto_commit || runtime().now() < commits_at_) return;
  commits_at_ = runtime().now().plus_ms(config_.auto_commit_interval.count());
  auto offsets = proven_positions();
  if (gate_.with([this] { return std::exchange(has_failed_to_commit_, false); })) {
    committed_.clear();
  }
  if (offsets.empty() || offsets == committed_) return;
  committed_ = offsets;
  runtime().post([this, offsets = std::move(offsets)](Core&, Time now) {
    if (!group_) return;
    group_->commit(now, offsets, [this](const Result<void>& result) {
      if (!result.ok()) gate_.with([this] { has_failed_to_commit_ = true; });
    });
  });
}

Result<std::map<TopicPartition, int64_t>> Consumer::Impl::committed(
    const std::vector<std::string>& topics) {
  if (config_.group_id.empty()) return no_group("committed()");
  const Time deadline = runtime().deadline_after(client_->config.request_timeout);
  auto kept = config_.isolation_level == IsolationLevel::kReadCommitted
                  ? stable_of(topics, deadline)
                  : kept_of(topics, deadline);
  if (!kept.ok()) return kept.error();
  if (config_.isolation_level == IsolationLevel::kReadCommitted && !kept->unstable.empty())
    return public_error(strandlog::Code::kTimeout,
                        "an open transaction has offsets for group " + config_.group_id);
  return std::move(kept->offsets);
}

Result<GroupMetadata> Consumer::Impl::group_metadata() {
  if (config_.group_id.empty()) return no_group("group_metadata()");
  if (runtime().on_own_thread())
    return public_error(strandlog::Code::kInvalidArgument,
                        "group_metadata() cannot be called from a callback");
  std::optional<GroupMetadata> metadata = GroupMetadata{config_.group_id};
  if (is_subscribed_) runtime().run([&](Core&, Time) { metadata = group_->metadata(); });
  if (!metadata) return no_member_now(Written::kNo);
  metadata->offset_metadata = config_.offset_metadata;
  return *metadata;
}

Result<Consumer::Impl::Kept> Consumer::Impl::stable_of(const std::vector<std::string>& topics,
                                                       Time deadline) {
  constexpr int64_t kUnstablePauseMs = 10;

  auto kept = kept_of(topics, deadline);
  if (!kept.ok()) return kept;

  // Busy partitions are seldom all stable at once, so each needs to be stable only once.
  while (!kept->unstable.empty() && runtime().now() < deadline) {
    runtime().pause(kUnstablePauseMs);
    auto later = kept_of(topics, deadline);
    if (!later.ok()) return runtime().now() < deadline ? later : kept;
    std::erase_if(kept->unstable,
                  [&](const auto& where) { return !later->unstable.contains(where); });
    for (const auto& [where, offset] : later->offsets) kept->offsets[where] = offset;
  }
  return kept;
}

Result<Consumer::Impl::Kept> Consumer::Impl::kept_of(const std::vector<std::string>& topics,
                                                     Time deadline) {
  Kept kept;
  std::map<TopicId, std::string> names;
  for (const std::string& topic : topics) {
    auto route = runtime().lookup(TopicPartition{topic, 0}, runtime().left_ms(deadline));
    if (!route.ok()) return route.error();
    names[route->id] = topic;
  }
  auto answer = ask_coordinator(
      runtime(), config_.group_id,
      wire::DescribeGroupsRequest{.names = {config_.group_id}, .omits_members = true},
      runtime().left_ms(deadline), true);
  if (!answer.ok()) return answer.error();
  const auto* described = std::get_if<wire::DescribeGroupsAnswer>(&*answer);
  if (!described || described->groups.empty()) return kept;
  for (const wire::CommittedOffset& one : described->groups[0].offsets) {
    auto name = names.find(one.where.topic);
    if (name == names.end()) continue;
    kept.offsets[{name->second, static_cast<int32_t>(one.where.partition)}] =
        static_cast<int64_t>(one.offset.value);
  }
  for (const wire::TopicPartition& where : described->groups[0].unstable) {
    const auto name = names.find(where.topic);
    if (name != names.end())
      kept.unstable.insert({name->second, static_cast<int32_t>(where.partition)});
  }

  return kept;
}

}  // namespace strandlog::client
