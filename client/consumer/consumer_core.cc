// ConsumerCore: what to fetch from whom, and what the answers say.
#include "client/consumer/consumer_core.h"

#include <algorithm>

#include "base/log.h"
#include "client/rpc/error.h"
#include "client/rpc/settings.h"

namespace strandlog::client {
namespace {
constexpr size_t kMaxItems = 1024;
constexpr uint64_t kLeastAsked = 16u << 10;  // a longer batch comes all the same
constexpr int64_t kIdlePauseMs = 5;          // where a broker is not to wait for records
constexpr int64_t kFollowerLeaseMs = 300'000;
constexpr int64_t kFollowerConnectMs = 1000;
constexpr int64_t kAvoidFollowersMs = 10'000;
constexpr int64_t kPlanMs = 10'000;  // so that leases end, and the router sees its routes in use
}  // namespace

ConsumerCore::ConsumerCore(RequestTable& requests, Router& router, FetchSink& sink,
                           const ConsumerConfig& config, int64_t request_timeout_ms)
    : requests_(requests),
      router_(router),
      sink_(sink),
      config_(config),
      request_timeout_ms_(request_timeout_ms) {}

ConsumerCore::~ConsumerCore() {
  for (const auto& [address, fetch] : fetches_) requests_.cancel(fetch.request);
}

void ConsumerCore::assign(const std::map<TopicPartition, StartAt>& positions) {
  for (const auto& [address, fetch] : fetches_) requests_.cancel(fetch.request);
  fetches_.clear();
  partitions_.clear();
  buffering_.clear();
  drop_plan();
  for (const auto& [where, start] : positions) begin(where, start);
}

void ConsumerCore::begin(const TopicPartition& where, const StartAt& start) {
  Partition& partition = partitions_[where] = Partition{};
  partition.next = start.offset;
  partition.generation = start.generation;
  partition.topic = start.topic;
  buffering_.erase(where);
  drop_plan();
}

void ConsumerCore::change(const std::set<TopicPartition>& out,
                          const std::map<TopicPartition, StartAt>& in) {
  for (const TopicPartition& where : out) {
    interrupt(where);
    partitions_.erase(where);
    buffering_.erase(where);
    drop_plan();
  }
  for (const auto& [where, start] : in) begin(where, start);
}

void ConsumerCore::seek(const TopicPartition& where, StartAt position) {
  interrupt(where);
  begin(where, position);
}

// A long poll that asks for the old position would hold up the new one.
void ConsumerCore::interrupt(const TopicPartition& where) {
  std::erase_if(fetches_, [&](const auto& entry) {
    const auto& asked = entry.second.asked;
    const auto partition = partitions_.find(where);
    bool named = (partition != partitions_.end() &&
                  partition->second.parked_in == entry.second.session.serial) ||
                 std::any_of(asked.begin(), asked.end(),
                             [&](const Asked& one) { return one.where == where; });
    if (named) requests_.cancel(entry.second.request);
    return named;
  });
}

void ConsumerCore::release(const TopicPartition& where, uint64_t generation, uint64_t bytes) {
  auto found = partitions_.find(where);
  if (found == partitions_.end() || found->second.generation != generation) return;
  found->second.buffered -= std::min(found->second.buffered, bytes);
  if (found->second.buffered == 0) buffering_.erase(where);
}

bool ConsumerCore::is_plan_valid(Time now) const {
  return now < plan_.valid_until && plan_.router_version == router_.version() &&
         std::ranges::all_of(plan_.brokers, [&](const auto& one) {
           return requests_.is_up(one.first) && !requests_.is_silent(now, one.first);
         });
}

void ConsumerCore::make_plan(Time now) {
  plan_ = {{}, plan_.number + 1, router_.version(), now.plus_ms(kPlanMs)};
  for (auto& [where, partition] : partitions_) {
    partition.address.clear();
    if (partition.paused) continue;
    if (now < partition.retry_at) {
      drop_plan();
      continue;
    }
    // Reading on at the same offset of another log would skip its first records; at 0, none.
    if (auto replaced = router_.why_replaced(where.topic, partition.topic);
        replaced && partition.next > 0) {
      stop({where, {}, {}, partition.generation, partition.next}, partition, std::move(*replaced));
      continue;
    }
    check_follower(partition);
    std::string address = partition.follower.empty() ? address_for(where) : partition.follower;
    if (!address.empty()) requests_.want(now, address);
    if (!address.empty() && requests_.is_up(address)) {
      partition.refresh_backoff.reset();
      partition.refresh_at = {};
      plan_.brokers[address].push_back(where);
      partition.address = std::move(address);
      continue;
    }
    drop_plan();
    if (auto gone = router_.why_gone(where)) {
      Asked asked{where, {}, {}, partition.generation, partition.next};
      stop(asked, partition, std::move(*gone));
      continue;
    }
    unanswered(where, partition);
    bool first = partition.refresh_at == Time{};
    if (!first && now < partition.refresh_at) continue;
    if (!first || address.empty()) router_.want(where.topic);
    partition.refresh_at = now.plus_ms(partition.refresh_backoff.next_ms());
  }
}

uint64_t ConsumerCore::buffered_from(const std::string& address) const {
  uint64_t bytes = 0;
  for (const TopicPartition& where : buffering_) {
    const Partition& partition = partitions_.at(where);
    if (partition.address == address) bytes += partition.buffered;
  }
  return bytes;
}

std::string ConsumerCore::address_for(const TopicPartition& where) const {
  const auto number = static_cast<uint32_t>(where.partition);
  if (config_.copy_at.empty()) return router_.leader_of(where.topic, number);
  const TopicRoute* route = router_.topic(where.topic);
  return route && number < route->partitions.size() ? config_.copy_at : std::string();
}

void ConsumerCore::check_follower(Partition& partition) {
  if (partition.follower.empty()) return;
  if (now_ >= partition.follower_since.plus_ms(kFollowerLeaseMs)) {
    partition.follower.clear();
  } else if (now_ >= partition.follower_since.plus_ms(kFollowerConnectMs) &&
             (!requests_.is_up(partition.follower) ||
              requests_.is_silent(now_, partition.follower))) {
    avoid_followers();
  }
}

void ConsumerCore::avoid_followers() {
  leaders_only_until_ = now_.plus_ms(kAvoidFollowersMs);
  drop_plan();
  for (auto& [where, partition] : partitions_) partition.follower.clear();
}

void ConsumerCore::doubt_silent(Time now) {
  for (const auto& [address, fetch] : fetches_) {
    if (!requests_.is_silent(now, address)) continue;
    for (const Asked& asked : fetch.all()) {
      const auto& [topic, partition] = asked.where;
      bool leads = router_.leader_of(topic, static_cast<uint32_t>(partition)) == address;
      if (leads) router_.doubt(topic);
    }
  }
}

void ConsumerCore::turn(Time now) {
  now_ = now;
  doubt_silent(now);
  if (!is_plan_valid(now)) make_plan(now);
  const auto& leaders = plan_.brokers;
  std::erase_if(sessions_, [&](const auto& one) { return !leaders.contains(one.first); });
  std::erase_if(rotation_, [&](const auto& one) { return !leaders.contains(one.first); });
  for (const auto& [address, partitions] : leaders) {
    if (throttles_.is_paused(now, address)) continue;
    auto waiting = fetches_.find(address);
    if (waiting != fetches_.end()) {
      // A long poll must not hold up a partition that came (back) to this leader meanwhile.
      if (config_.fetch_max_wait.count() == 0) continue;
      if (partitions.size() <= waiting->second.asked.size() + waiting->second.session.parked.size())
        continue;
      if (waiting->second.asked.size() >= kMaxItems) continue;
      requests_.cancel(waiting->second.request);
      fetches_.erase(waiting);
    }
    // What is buffered and what may come stay within two answers' worth over all leaders.
    uint64_t share = config_.fetch_max_bytes / leaders.size();
    if (auto slow = slow_.find(address); slow != slow_.end()) share = std::min(share, slow->second);
    if (buffered_from(address) <= share) fetch(now, address, std::max<uint64_t>(share, 1));
  }
}

std::vector<ConsumerCore::Asked> ConsumerCore::Fetch::all() const {
  std::vector<Asked> partitions = asked;
  for (const auto& [where, one] : session.parked) partitions.push_back(one);
  return partitions;
}

ConsumerCore::Session ConsumerCore::take_session(const std::string& address) {
  const std::vector<TopicPartition>& partitions = plan_.brokers.at(address);
  if (auto kept = sessions_.extract(address)) {
    Session& session = kept.mapped();
    if (std::exchange(session.plan, plan_.number) != plan_.number) {
      session.active.clear();
      for (const TopicPartition& where : partitions) {
        if (partitions_.at(where).parked_in != session.serial)
          session.active.insert(session.active.end(), where);
      }
    }
    if (session.active.size() + session.parked.size() == partitions.size())
      return std::move(session);
  }
  return {.serial = ++last_serial_,
          .active = {partitions.begin(), partitions.end()},
          .plan = plan_.number};
}

void ConsumerCore::set_parked(Session& session, const Asked& asked, bool is_parked) {
  if (Partition* partition = current(asked)) {
    const uint64_t before = std::exchange(partition->parked_in, is_parked ? session.serial : 0);
    if (before != 0 && before != session.serial) drop_plan();  // that session no longer fits
  } else {
    drop_plan();
  }
  if (is_parked) {
    session.parked[asked.wire_where] = asked;
    session.active.erase(asked.where);
  } else {
    session.active.insert(asked.where);
  }
}

void ConsumerCore::fetch(Time now, const std::string& address, uint64_t share) {
  wire::FetchRequest request;
  request.max_wait_ms = static_cast<uint32_t>(config_.fetch_max_wait.count());
  request.min_bytes = config_.fetch_min_bytes;
  request.max_bytes = static_cast<uint32_t>(share);
  request.of_copy = !config_.copy_at.empty();
  request.reads_compacted = request.reads_thinned = true;
  request.reads_large = true;
  request.reads_committed = config_.isolation_level == IsolationLevel::kReadCommitted;
  if (now >= leaders_only_until_) request.rack = config_.client_rack;
  Fetch& fetch = fetches_[address];
  fetch.bytes = share;
  fetch.session = take_session(address);
  request.may_park = request.max_wait_ms > 0;
  request.session = fetch.session.id;
  TopicPartition& last = rotation_[address];
  const std::set<TopicPartition>& partitions = fetch.session.active;
  std::vector<TopicPartition> order;
  for (auto next = partitions.upper_bound(last);
       order.size() < std::min(partitions.size(), kMaxItems); ++next) {
    if (next == partitions.end()) next = partitions.begin();
    order.push_back(*next);
  }
  for (const TopicPartition& where : order) {
    const Partition& partition = partitions_[where];
    const TopicRoute* route = router_.topic(where.topic);
    wire::TopicPartition wire_where{route->id, static_cast<uint32_t>(where.partition)};
    GroupId group = route->partitions[wire_where.partition].group;
    request.items.push_back({wire_where, Offset{static_cast<uint64_t>(partition.next)},
                             config_.max_partition_fetch_bytes});
    fetch.asked.push_back({where, wire_where, group, partition.generation, partition.next});
  }
  if (!order.empty()) last = order.size() < partitions.size() ? order.back() : order.front();
  Outgoing outgoing;
  outgoing.address = address;
  outgoing.body = std::move(request);
  outgoing.wait_ms = config_.fetch_max_wait.count();
  outgoing.deadline = now.plus_ms(outgoing.wait_ms + request_timeout_ms_);
  fetch.request = requests_.send(now, std::move(outgoing), [this, address](Reply reply) {
    on_reply(address, std::move(reply));
  });
}

// The partition as it was when asked for; nullptr when it has been sought, unassigned, or given up
// with its trouble since, or another leader's answer has taken it further.
ConsumerCore::Partition* ConsumerCore::current(const Asked& asked) {
  auto found = partitions_.find(asked.where);
  if (found == partitions_.end()) return nullptr;
  Partition& partition = found->second;
  bool same = partition.generation == asked.generation && partition.next == asked.from;
  return same && !partition.paused ? &partition : nullptr;
}

// Over a slow link a long answer comes too late, and so would the same one again.
void ConsumerCore::learn_pace(const std::string& address, uint64_t asked_for, const Reply& reply) {
  if (reply.failure && reply.failure->code == Code::kTimeout) {
    slow_[address] = std::max(asked_for / 2, kLeastAsked);
  } else if (auto slow = slow_.find(address); slow != slow_.end() && !reply.failure) {
    slow->second *= 2;
    if (slow->second >= config_.fetch_max_bytes) slow_.erase(slow);
  }
}

void ConsumerCore::on_reply(const std::string& address, Reply reply) {
  Fetch fetch = std::move(fetches_[address]);
  fetches_.erase(address);
  learn_pace(address, fetch.bytes, reply);
  throttles_.note(now_, address, reply.answer.throttle_ms);
  const auto* answer = std::get_if<wire::FetchAnswer>(&reply.answer.body);
  if (reply.failure || reply.answer.error || answer == nullptr) {
    wire::WireError error{strandlog::Code::kTimeout, "no response", {}, {}};
    if (!reply.failure && reply.answer.error) error = *reply.answer.error;
    for (const Asked& asked : fetch.all()) on_error(asked, error, address);
    return;
  }
  if (answer->continues != fetch.session.id) fetch.session = {.serial = ++last_serial_};
  fetch.session.id = answer->session;
  const bool is_full = total_bytes(reply.blobs) >= fetch.bytes / 2;
  auto asked = fetch.asked.begin();
  size_t frame = 0;
  for (const auto& item : answer->items) {
    if (item.frames > reply.blobs.size() - frame) return;
    auto begin = reply.blobs.begin() + static_cast<ptrdiff_t>(frame);
    std::vector<Bytes> frames(begin, begin + item.frames);
    frame += item.frames;
    if (const auto woken = fetch.session.parked.extract(item.where)) {
      set_parked(fetch.session, woken.mapped(), item.is_parked);
      on_item(woken.mapped(), item, std::move(frames), address);
      continue;
    }
    const auto is_it = [&](const Asked& one) { return one.wire_where == item.where; };
    asked = std::find_if(asked, fetch.asked.end(), is_it);  // a broker keeps the order
    if (asked == fetch.asked.end()) asked = std::ranges::find_if(fetch.asked, is_it);
    if (asked == fetch.asked.end()) continue;
    // The partitions for which the response had no room come first next time.
    if (item.frames > 0 && is_full && asked + 1 != fetch.asked.end())
      rotation_[address] = asked->where;
    set_parked(fetch.session, *asked, item.is_parked);
    on_item(*asked, item, std::move(frames), address);
  }
  if (fetch.session.id != 0) sessions_[address] = std::move(fetch.session);
}

void ConsumerCore::on_item(const Asked& asked, const wire::FetchAnswer::Item& item,
                           std::vector<Bytes> frames, const std::string& address) {
  Partition* partition = current(asked);
  if (partition == nullptr) return;
  if (item.error || !item.follower_address.empty()) drop_plan();
  auto start = static_cast<int64_t>(item.log_start.value);
  bool is_gone = item.error && (item.error->code == strandlog::Code::kExpired ||
                                item.error->code == strandlog::Code::kLost);
  if (is_gone || !item.error) partition->topic = asked.wire_where.topic;
  if (is_gone && start > asked.from) {
    partition->answered();
    partition->next = start;
    sink_.deliver({asked.where,
                   asked.generation,
                   asked.wire_where.topic,
                   asked.group,
                   {},
                   0,
                   Missing{start, public_error(*item.error, address)}});
    return;
  }
  if (item.error) return on_error(asked, *item.error, address);
  if (!item.follower_address.empty()) {
    if (now_ < leaders_only_until_) return;
    partition->follower = item.follower_address;
    partition->follower_since = now_;
    return;
  }
  uint64_t bytes = 0;
  for (const Bytes& frame : frames) bytes += frame.size();
  partition->fetched_bytes += bytes;
  const bool is_committed = config_.isolation_level == IsolationLevel::kReadCommitted;
  partition->end =
      static_cast<int64_t>((is_committed ? item.stable_end : item.high_watermark).value);
  if (bytes == 0) {
    partition->answered();
    if (config_.fetch_max_wait.count() == 0) {
      partition->retry_at = now_.plus_ms(kIdlePauseMs);
      drop_plan();
    }
    return tell_end(asked, *partition, item);
  }
  int64_t next = offset_after(frames, asked.group, asked.from, item.is_compacted);
  if (next == asked.from) {
    // Damaged on the way, or entries of another group: worth another attempt, and a word.
    Error why = public_error(strandlog::Code::kCorruption,
                             address + " sent " + std::to_string(bytes) +
                                 " bytes that are not valid entries of this partition; retrying");
    why.retry = Retry::kSafe;
    sink_.trouble({asked.where, asked.generation, asked.from, std::move(why)});
    return retry(*partition, asked.where.topic, false);
  }
  partition->answered();
  partition->next = next;
  // Another broker may watch its old position, or the topic may have been replaced meanwhile.
  const bool was_parked = std::exchange(partition->parked_in, 0) != 0;
  if (was_parked || router_.why_replaced(asked.where.topic, partition->topic)) drop_plan();
  partition->buffered += bytes;
  buffering_.insert(asked.where);
  sink_.deliver({asked.where,
                 asked.generation,
                 asked.wire_where.topic,
                 asked.group,
                 std::move(frames),
                 bytes,
                 {},
                 item.is_compacted,
                 item.aborted});
  tell_end(asked, *partition, item);
}

void ConsumerCore::tell_end(const Asked& asked, Partition& partition,
                            const wire::FetchAnswer::Item& item) {
  const bool is_told = partition.end_told == partition.next;
  if (!config_.enable_partition_eof || !item.is_end || is_told) return;
  partition.end_told = partition.next;
  const int64_t after = static_cast<int64_t>(item.high_watermark.value) - partition.next;
  sink_.trouble(
      {asked.where, asked.generation, partition.next, {}, true, std::max<int64_t>(after, 0)});
}

void ConsumerCore::on_error(const Asked& asked, const wire::WireError& error,
                            const std::string& address) {
  Partition* partition = current(asked);
  if (partition == nullptr) return;
  auto number = static_cast<uint32_t>(asked.where.partition);
  partition->last_error = public_error(error, address).text;
  LOG(kDebug, "a fetch failed", kv("topic", asked.where.topic), kv("partition", number),
      kv("why", partition->last_error));
  if (partition->follower == address) {
    avoid_followers();
    return;
  }
  if (!config_.copy_at.empty()) {  // nobody else is asked
    const bool has_none =
        error.code == strandlog::Code::kNotLeader || error.code == strandlog::Code::kNoLeader;
    if (has_none) return stop(asked, *partition, no_copy(asked.where, address));
    if (error.code == strandlog::Code::kFaulty)
      return stop(asked, *partition, public_error(error, address));
  }
  if (error.code == strandlog::Code::kNotLeader) {
    unanswered(asked.where, *partition);
    router_.learn(asked.where.topic, number, error);
    std::string next = router_.leader_of(asked.where.topic, number);
    retry(*partition, asked.where.topic, !next.empty() && next != address);
    return;
  }
  // A broker that lags behind the catalog says not-found too; metadata decides. A faulty replica
  // gives its leadership away. Where a broker was, one of another cluster may be by now.
  bool passes = is_retriable(error.code) || error.code == strandlog::Code::kNotFound ||
                error.code == strandlog::Code::kFaulty ||
                error.code == strandlog::Code::kWrongIdentity;
  if (passes) {
    unanswered(asked.where, *partition);
    retry(*partition, asked.where.topic, false);
  } else {
    stop(asked, *partition, public_error(error, address));
  }
}

// It is asked for all the same; whoever waits hears once why nothing comes.
void ConsumerCore::unanswered(const TopicPartition& where, Partition& partition) {
  if (partition.unanswered_since == Time{}) partition.unanswered_since = now_;
  const bool is_long = now_ >= partition.unanswered_since.plus_ms(kLongSilenceMs);
  if (partition.has_told || !is_long) return;
  partition.has_told = true;
  sink_.trouble(
      {where, partition.generation, partition.next,
       public_error(strandlog::Code::kUnreachable,
                    "no response from " +
                        (config_.copy_at.empty() ? "the partition's leader" : config_.copy_at) +
                        " for " + std::to_string(kLongSilenceMs / 1000) +
                        " s; the consumer keeps retrying" +
                        (partition.last_error.empty() ? router_.explain_leader(where)
                                                      : "; last error: " + partition.last_error))});
}

void ConsumerCore::retry(Partition& partition, const std::string& topic, bool at_once) {
  drop_plan();
  if (!at_once) router_.want(topic);
  partition.retry_at = now_.plus_ms(partition.backoff.next_ms(at_once));
}

void ConsumerCore::stop(const Asked& asked, Partition& partition, Error error) {
  partition.paused = true;
  drop_plan();
  sink_.trouble({asked.where, asked.generation, asked.from, std::move(error)});
}

Time ConsumerCore::next_deadline() const {
  Time next = throttles_.next_deadline(now_);
  if (now_ < plan_.valid_until) return next;  // no partition waits
  for (const auto& [where, partition] : partitions_) {
    if (partition.paused) continue;
    if (partition.retry_at > now_) next = std::min(next, partition.retry_at);
    if (partition.refresh_at > now_) next = std::min(next, partition.refresh_at);
  }
  return next;
}

std::map<TopicPartition, ConsumerStatistics> ConsumerCore::statistics() const {
  std::map<TopicPartition, ConsumerStatistics> all;
  for (const auto& [where, one] : partitions_)
    all[where] = {one.follower.empty() ? address_for(where) : one.follower,
                  -1,
                  one.end,
                  one.fetched_bytes,
                  one.buffered,
                  one.last_error};
  return all;
}

}  // namespace strandlog::client
