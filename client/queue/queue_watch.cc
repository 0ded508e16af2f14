#include "client/queue/queue_watch.h"

#include <algorithm>

#include "client/rpc/port.h"

namespace strandlog::client {
namespace {
constexpr uint32_t kWatchMs = 2000;
constexpr int64_t kWatchGraceMs = 2000;
constexpr int64_t kRefreshLeadersMs = 100;
constexpr int64_t kNewPartitionsMs = 5000;
// Another worker may take the suspect meanwhile, and an isolation has a time limit.
constexpr int64_t kAskForSuspectMs = 500;
}  // namespace

void QueueWatch::begin_turn(Time now, bool holds_jobs) {
  now_ = now;
  holds_jobs_ = holds_jobs;
  for (const auto& [address, reply] : std::exchange(heard_, {})) apply(address, reply);
}

void QueueWatch::refresh(Core& core) {
  if (now_ < next_refresh()) return;
  has_news_ = false;
  next_refresh_ = now_.plus_ms(kRefreshLeadersMs);
  find_leaders(core);
  for (auto& [address, leader] : leaders_) watch(core, now_, address, leader);
  if (now_ >= next_heartbeat_) send_heartbeat(core, now_);
}

void QueueWatch::find_leaders(Core& core) {
  Router& router = core.router();
  for (auto& [address, leader] : leaders_) leader.items.clear();
  for (const std::string& topic : joined_.topics) {
    const TopicRoute* route = router.topic(topic);
    router.want_if_older(topic, doubts_leaders_ ? 0 : kNewPartitionsMs);
    if (route == nullptr) {
      router.want(topic);
      continue;
    }
    names_[route->id] = topic;
    for (uint32_t number = 0; number < route->partitions.size(); ++number) {
      const std::string address = router.leader_of(topic, number);
      if (address.empty()) {
        router.doubt(topic);
      } else {
        leaders_[address].items.push_back({{route->id, number}, true});
      }
    }
  }
  doubts_leaders_ = false;
  std::erase_if(leaders_, [](const auto& one) { return one.second.items.empty(); });
  if (!leaders_.contains(suspect_at_)) suspect_at_.clear();
}

bool QueueWatch::may_fetch_from(const std::pair<const std::string, Leader>& leader) const {
  if (!leader.second.has_jobs) return false;
  return suspect_at_.empty() ||
         (leader.first == suspect_at_ && (!holds_jobs_ || now_ >= ask_for_suspect_));
}

wire::QueueFetchRequest QueueWatch::request_for(Leader& leader) const {
  wire::QueueFetchRequest request{heartbeat_.queue, heartbeat_.member};
  request.may_park = true;
  request.session = leader.session;
  request.catalog_index = joined_.catalog_index;
  request.follows_leaders = true;
  request.holds_jobs = holds_jobs_;
  auto& items = request.items;
  for (const auto& item : leader.items) {
    if (!leader.parked.contains(item.where)) items.push_back(item);
  }
  // The leader needs room for the partitions that it wakes.
  const size_t limit =
      wire::kMaxQueueItems - std::min(leader.parked.size(), wire::kMaxQueueItems / 2);
  if (items.size() > limit) {
    const auto first = static_cast<ptrdiff_t>(random_.next() % items.size());
    std::rotate(items.begin(), items.begin() + first, items.end());
    items.resize(limit);
  }
  return request;
}

void QueueWatch::watch(Core& core, Time now, const std::string& address, Leader& leader) {
  if (leader.is_watched)
    doubts_leaders_ |= !core.requests().is_up(address) || core.requests().is_silent(now, address);
  if (leader.has_jobs || leader.is_watched || now < leader.not_before) return;
  leader.is_watched = true;
  wire::QueueFetchRequest request = request_for(leader);
  request.max_wait_ms = kWatchMs;
  core.requests().send(
      now, {address, std::move(request), {}, now.plus_ms(kWatchMs + kWatchGraceMs), 0, kWatchMs},
      [weak = weak_from_this(), address](const Reply& reply) {
        if (const auto self = weak.lock()) self->hear(address, reply);
      });
}

void QueueWatch::send_heartbeat(Core& core, Time now) {
  const TopicRoute* groups = core.router().topic(wire::kGroupsTopic);
  const auto count = groups ? static_cast<uint32_t>(groups->partitions.size()) : 1;
  const std::string address = core.router().leader_of(
      wire::kGroupsTopic, wire::partition_of_group(heartbeat_.queue, count));
  if (address.empty()) return core.router().want(wire::kGroupsTopic);
  next_heartbeat_ = now.plus_ms(joined_.interval_ms);
  core.requests().send(now, {address, heartbeat_, {}, now.plus_ms(kWatchGraceMs)},
                       [weak = weak_from_this(), &core, address](const Reply& reply) {
                         const auto self = weak.lock();
                         if (!self) return;
                         auto answer = body_of<wire::QueueHeartbeatAnswer>(reply, address);
                         if (!answer.ok()) core.router().want(wire::kGroupsTopic);

                         if (!answer.ok()) return self->note_failure(answer.error());
                         // A leader needs only the catalog of the join, and must not wait for
                         // every later change.
                         answer->catalog_index =
                             std::min(answer->catalog_index, self->joined_.catalog_index);
                         self->joined_ = std::move(*answer);
                       });
}

void QueueWatch::note_failure(const Error& error) {
  if (error.code == Code::kDenied || error.code == Code::kNotFound) failure_ = error;
}

void QueueWatch::hear(std::string address, const Reply& reply) {
  heard_.emplace_back(std::move(address), Reply{reply.failure, reply.answer, {}});
}

void QueueWatch::follow_session(Leader& leader, const wire::QueueFetchAnswer& answer) {
  if (std::exchange(leader.session, 0) != answer.continues) {
    leader.parked.clear();
    if (answer.continues != 0) return;  // another response has come in between
  }
  leader.session = answer.session;
  for (const auto& item : answer.items) {
    if (item.is_parked) {
      leader.parked.insert(item.where);
    } else {
      leader.parked.erase(item.where);
    }
  }
  if (leader.session == 0) leader.parked.clear();
}

void QueueWatch::apply(const std::string& address, const Reply& reply) {
  const auto answer = body_of<wire::QueueFetchAnswer>(reply, address);
  Leader& leader = leaders_[address];
  leader.is_watched = leader.has_jobs = false;
  follow_session(leader, answer.ok() ? *answer : wire::QueueFetchAnswer{});
  bool has_failed = !answer.ok();
  if (has_failed) note_failure(answer.error());
  for (size_t i = 0; answer.ok() && i < answer->items.size(); ++i) {
    const auto& item = answer->items[i];
    has_failed |= item.error.has_value();
    leader.has_jobs |= !item.error && (item.has_more || item.frames > 0);
  }
  const bool awaits_idle = answer.ok() && (answer->awaits_idle || answer->is_isolated);
  leader.has_jobs |= awaits_idle;
  if (reply.answer.throttle_ms > 0 || leader.items.empty()) leader.has_jobs = false;
  if (answer.ok() && answer->is_isolated) holds_jobs_ = true;
  if (address == suspect_at_) suspect_at_.clear();
  if (awaits_idle && holds_jobs_ && leader.has_jobs && suspect_at_.empty()) {
    suspect_at_ = address;
    ask_for_suspect_ = now_.plus_ms(kAskForSuspectMs);
  }
  leader.not_before =
      now_.plus_ms(std::max<int64_t>(reply.answer.throttle_ms, has_failed ? kRefreshLeadersMs : 0));
  doubts_leaders_ |= has_failed;
  has_news_ |= !leader.has_jobs;
}

bool QueueWatch::has_jobs() const {
  return std::ranges::any_of(leaders_, [this](const auto& one) { return may_fetch_from(one); });
}

QueueWatch::Source QueueWatch::next() {
  const auto is_ready = [this](const auto& one) { return may_fetch_from(one); };
  auto found = std::find_if(leaders_.upper_bound(last_address_), leaders_.end(), is_ready);
  if (found == leaders_.end()) found = std::ranges::find_if(leaders_, is_ready);
  last_address_ = found->first;
  return {found->first, request_for(found->second)};
}

}  // namespace strandlog::client
