// Router: merging metadata and hints; the newer term wins.
#include "client/rpc/router.h"

#include <algorithm>

#include "client/rpc/error.h"

namespace strandlog::client {
namespace {
PartitionRoute newer(const PartitionRoute& before, const PartitionRoute& told) {
  if (told.group != before.group || told.term > before.term) return told;
  PartitionRoute kept = before;
  if (told.term < before.term || told.leader == BrokerId{}) return kept;
  if (!before.hinted) return told;
  kept.hinted = false;
  return kept;
}

void merge(const wire::MetadataAnswer::Topic& topic, std::optional<TopicRoute>& known) {
  TopicRoute route{topic.id, topic.name, {}};
  if (!topic.key_partitioner.empty())
    route.key_partitioner = wire::partitioner_named(topic.key_partitioner);
  for (const auto& partition : topic.partitions) {
    if (partition.partition != route.partitions.size()) return;  // not dense: not to be trusted
    PartitionRoute next{partition.group, partition.leader, partition.term, false};
    if (known && known->id == topic.id && partition.partition < known->partitions.size()) {
      const PartitionRoute& before = known->partitions[partition.partition];
      next = newer(before, next);
    }
    route.partitions.push_back(next);
  }
  known = std::move(route);
}
}  // namespace

// Whoever looks at it uses it.
const Router::Told* Router::find(const std::string& name) const {
  auto found = told_.find(name);
  if (found == told_.end()) return nullptr;
  found->second.used_at = now_;
  return &found->second;
}

Router::Told& Router::told(const std::string& name) {
  auto [found, added] = told_.try_emplace(name);
  if (added) found->second.catalog_index = forgotten_index_;
  found->second.used_at = now_;
  return found->second;
}

// The half that was used longest ago. What is wanted is kept: its backoff, or what a lookup waits
// for.
void Router::forget_unused() {
  if (told_.size() <= kMostUnused) return;
  std::vector<std::map<std::string, Told>::iterator> unused;
  for (auto it = told_.begin(); it != told_.end(); ++it) {
    bool idle = !it->second.route || it->second.used_at.plus_ms(kUnusedMs) < now_;
    if (idle && !wanted_.contains(it->first)) unused.push_back(it);
  }
  if (unused.size() <= kMostUnused) return;
  auto kept = unused.begin() + kMostUnused / 2;
  std::nth_element(unused.begin(), kept, unused.end(), [](const auto& a, const auto& b) {
    return a->second.used_at > b->second.used_at;
  });
  for (auto it = kept; it != unused.end(); ++it) {
    forgotten_index_ = std::max(forgotten_index_, (*it)->second.catalog_index);
    told_.erase(*it);
  }
}

const TopicRoute* Router::topic(const std::string& name) const {
  const Told* told = find(name);
  return told != nullptr && told->route ? &*told->route : nullptr;
}

bool Router::is_missing(const std::string& name) const {
  const Told* told = find(name);
  return told != nullptr && told->missing;
}

std::optional<Error> Router::why_gone(const TopicPartition& where) {
  if (last_error_ && last_error_->code == Code::kDenied && now_ <= failed_at_.plus_ms(kFreshMs))
    return last_error_;
  const Told* told = find(where.topic);
  if (told == nullptr) return std::nullopt;
  if (!told->missing && !told->route) return std::nullopt;
  size_t partitions = told->missing ? 0 : told->route->partitions.size();
  const size_t needed = static_cast<size_t>(where.partition) + 1;
  if (needed <= partitions) return std::nullopt;
  // It may have been made anew since, or with more of them.
  const bool is_current = told->catalog_index >= any_.required_catalog();
  if (is_current && now_ <= told->told_at.plus_ms(kFreshMs)) {
    if (told->missing) return why_missing(where.topic);
    if (told->looked_for >= needed) return no_partition(where.topic, partitions, where.partition);
  }
  if (told->missing) {
    wanted_.try_emplace(where.topic);
  } else {
    miss(where.topic, needed);
  }
  return std::nullopt;
}

// Whoever told that there are fewer may lag: it is asked for by number.
void Router::miss(const std::string& name, size_t partitions) {
  Told& told = this->told(name);
  told.missed = std::max(told.missed, partitions);
  if (!asking_) wanted_.try_emplace(name);
}

std::string Router::leader_of(const std::string& name, uint32_t partition) const {
  const TopicRoute* route = topic(name);
  if (route == nullptr || partition >= route->partitions.size()) return {};
  auto address = addresses_.find(route->partitions[partition].leader);
  return address == addresses_.end() ? std::string() : address->second;
}

void Router::want_if_older(const std::string& name, int64_t age_ms) {
  const Told* told = find(name);
  if (told != nullptr && told->told_at.plus_ms(age_ms) <= now_) wanted_.try_emplace(name);
}

void Router::learn(const std::string& name, uint32_t partition, const wire::WireError& error) {
  ++version_;
  auto told = told_.find(name);
  if (told == told_.end() || !told->second.route ||
      partition >= told->second.route->partitions.size()) {
    want(name);
    return;
  }
  bool useful = error.leader != BrokerId{} && !error.leader_address.empty();
  PartitionRoute& route = told->second.route->partitions[partition];
  route.leader = useful ? error.leader : BrokerId{};
  route.hinted = useful;
  if (useful) {
    addresses_[error.leader] = error.leader_address;
    any_.learn(error.leader_address);
  } else {
    want(name);
  }
}

// The topic was made, deleted or given more partitions since, or the creation of one began anew,
// and the broker does not know it yet.
bool Router::is_outdated(const wire::MetadataAnswer::Topic& topic, uint64_t catalog_index) const {
  const Told* told = find(topic.name);
  if (catalog_index >= (told ? told->catalog_index : forgotten_index_)) return false;
  if (!told || !told->route) return topic.id != TopicId{};
  const auto& known = told->route->partitions;
  const auto is_same_log = [](const auto& a, const auto& b) { return a.group == b.group; };
  return topic.id != told->route->id || topic.partitions.size() < known.size() ||
         !std::equal(known.begin(), known.end(), topic.partitions.begin(), is_same_log);
}

// Whether nothing is left open that another broker may know.
bool Router::tells_all(const wire::MetadataAnswer& answer) const {
  return std::all_of(answer.topics.begin(), answer.topics.end(), [&](const auto& topic) {
    return !topic.error && !is_outdated(topic, answer.catalog_index) &&
           std::all_of(topic.partitions.begin(), topic.partitions.end(),
                       [](const auto& partition) { return partition.leader != BrokerId{}; });
  });
}

// A newer term of any partition. What was asked for is asked again only when what was known did not
// help: a broker that repeats it may be cut off from the others.
bool Router::brings_news(const wire::MetadataAnswer& answer) const {
  return std::any_of(answer.topics.begin(), answer.topics.end(), [&](const auto& topic) {
    const TopicRoute* known = this->topic(topic.name);
    if (topic.error || !known || known->id != topic.id) return true;
    auto is_newer = [&](const auto& partition) {
      return partition.partition >= known->partitions.size() ||
             partition.term > known->partitions[partition.partition].term;
    };
    return std::any_of(topic.partitions.begin(), topic.partitions.end(), is_newer);
  });
}

void Router::absorb(const wire::MetadataAnswer& answer, const Question& question) {
  ++version_;
  if (!answer.cluster.is_nil()) requests_.set_cluster(answer.cluster);
  for (const auto& broker : answer.brokers) {
    addresses_[broker.address.broker] = broker.address.client_address;
    any_.learn(broker.address.client_address);
  }
  for (const auto& topic : answer.topics) absorb_topic(topic, answer.catalog_index, question);
  forget_unused();
}

void Router::absorb_topic(const wire::MetadataAnswer::Topic& topic, uint64_t catalog_index,
                          const Question& question) {
  const bool is_denied = topic.error && topic.error->code == strandlog::Code::kDenied;
  bool missing = is_denied || (topic.error && topic.error->code == strandlog::Code::kNotFound);
  const bool is_unsure = topic.error && !missing;
  if (is_unsure || is_outdated(topic, catalog_index)) want_later(topic.name);
  if ((is_unsure && topic.partitions.empty()) || is_outdated(topic, catalog_index)) return;
  Told& told = this->told(topic.name);
  told.catalog_index = std::max(told.catalog_index, catalog_index);
  told.missing = missing;
  told.denial = is_denied ? std::optional(public_error(*topic.error, "")) : std::nullopt;
  if (is_unsure) return merge(topic, told.route);  // who leads the partitions that it knows
  told.backoff.reset();
  told.asked_at = question.asked_at;
  told.looked_for = question.looked_for;
  if (question.looked_for >= told.missed) told.missed = 0;
  told.told_at = now_;
  if (missing) {
    told.route.reset();
  } else {
    merge(topic, told.route);
  }
}

std::optional<Error> Router::why_not_indexed(const std::string& topic, Time since) {
  const Told* told = find(topic);
  if (told != nullptr && told->asked_at >= since) return no_key_index(topic);
  wanted_.try_emplace(topic);
  return std::nullopt;
}

uint64_t Router::lookup(Time now, const std::string& name, size_t partitions, Time deadline,
                        LookupHandler handler, Time since) {
  uint64_t id = next_lookup_++;
  const TopicRoute* route = topic(name);
  if (route != nullptr && told_.at(name).told_at < since) route = nullptr;
  if (route != nullptr && route->partitions.size() >= partitions) {
    handler(*route);
    return id;
  }
  if (auto told = told_.find(name); told != told_.end()) told->second.missing = false;
  if (route != nullptr) miss(name, partitions);
  want(name);
  lookups_[id] = {name, partitions, now, deadline, std::move(handler), since};
  return id;
}

// After what was no help. Whoever wants the topic, too, has a pace of its own and need not wait.
void Router::want_later(const std::string& name) {
  if (wanted_.contains(name)) return;
  wanted_[name] = now_.plus_ms(told(name).backoff.next_ms());
}

void Router::refresh(Time now) {
  if (asking_ || now < not_before_) return;
  wire::MetadataRequest request;
  // In turns: those that stay unknown must not keep the others waiting.
  const std::string from = last_asked_;
  size_t most = wire::kMaxTopicsAsked;
  auto ask = [&](auto wanted, auto end) {
    while (wanted != end && request.topics.size() < most) {
      if (wanted->second > now) {
        ++wanted;
        continue;
      }
      auto told = told_.find(wanted->first);
      const size_t missed = told == told_.end() ? 0 : told->second.missed;
      if (request.topics.empty()) request.partitions = static_cast<uint32_t>(missed);
      if (request.partitions != missed) {  // the next request begins with it
        most = 0;
        return;
      }
      request.topics.push_back(last_asked_ = wanted->first);
      wanted = wanted_.erase(wanted);
    }
  };
  ask(wanted_.upper_bound(from), wanted_.end());
  ask(wanted_.begin(), wanted_.upper_bound(from));
  if (request.topics.empty()) return;
  asking_ = true;
  const Question question{now, request.partitions};
  any_.ask(now, std::move(request), now.plus_ms(any_.limits().connect_timeout_ms),
           [this, question](AnyReply reply) { on_metadata(question, std::move(reply)); });
}

void Router::on_metadata(const Question& question, AnyReply reply) {
  asking_ = false;
  not_before_ = now_.plus_ms(kSpacingMs);
  if (reply.failure) {
    last_error_ = std::move(reply.failure);
    failed_start_ = question.asked_at;
    failed_at_ = now_;
    for (const auto& [id, lookup] : lookups_) want_later(lookup.topic);
    return;
  }
  last_error_.reset();
  if (const auto* metadata = std::get_if<wire::MetadataAnswer>(&reply.answer.body)) {
    bool helps = tells_all(*metadata) && brings_news(*metadata);
    absorb(*metadata, question);
    if (!helps) turn_from(*metadata);
  }
}

// To whom it names for what it does not know, else to the next.
void Router::turn_from(const wire::MetadataAnswer& answer) {
  any_.turn_to_another();
  for (const auto& topic : answer.topics) {
    if (topic.error && !topic.error->leader_address.empty()) {
      any_.turn_to(topic.error->leader_address);
    }
  }
}

std::optional<Result<TopicRoute>> Router::outcome(Time now, const Lookup& lookup) const {
  const TopicRoute* route = topic(lookup.topic);
  if (route != nullptr && told_.at(lookup.topic).told_at >= lookup.since) {
    const Told& told = told_.at(lookup.topic);
    const bool is_sure = told.asked_at >= lookup.started && told.looked_for >= lookup.partitions;
    if (is_sure || route->partitions.size() >= lookup.partitions) return Result<TopicRoute>(*route);
  }
  if (is_missing(lookup.topic)) {
    return Result<TopicRoute>(why_missing(lookup.topic));
  }
  // Nobody at all answered during a whole inquiry that began after this lookup did.
  bool unreachable =
      last_error_ &&
      (last_error_->code == Code::kUnreachable || last_error_->code == Code::kDenied) &&
      failed_start_ >= lookup.started;
  if (!unreachable && now < lookup.deadline) return std::nullopt;
  return Result<TopicRoute>(last_error_.value_or(
      public_error(strandlog::Code::kTimeout, "the metadata request for topic \"" + lookup.topic +
                                                  "\" timed out; tried " + any_.addresses())));
}

void Router::settle_lookups(Time now) {
  std::vector<std::pair<LookupHandler, Result<TopicRoute>>> done;
  for (auto it = lookups_.begin(); it != lookups_.end();) {
    std::optional<Result<TopicRoute>> result = outcome(now, it->second);
    if (!result) {
      const Lookup& lookup = it->second;
      const TopicRoute* route = topic(lookup.topic);
      if (route && told_.at(lookup.topic).asked_at >= lookup.started) {
        miss(lookup.topic, lookup.partitions);
      }
      ++it;
      continue;
    }
    done.emplace_back(std::move(it->second.handler), std::move(*result));
    it = lookups_.erase(it);
  }
  for (auto& [handler, result] : done) handler(std::move(result));
}

void Router::turn(Time now) {
  now_ = now;
  settle_lookups(now);
  refresh(now);
}

Time Router::next_deadline() const {
  Time next = kNoDeadline;
  if (!asking_) {
    for (const auto& [name, at] : wanted_) next = std::min(next, std::max(at, not_before_));
  }
  for (const auto& [id, lookup] : lookups_) next = std::min(next, lookup.deadline);
  return next;
}

std::optional<Error> Router::why_replaced(const std::string& name, const TopicId& id) const {
  const TopicRoute* route = id.is_nil() ? nullptr : topic(name);
  if (route == nullptr || route->id == id) return std::nullopt;
  return topic_replaced(name);
}

std::string Router::explain_leader(const TopicPartition& where) const {
  if (last_error_) return "; " + last_error_->text;
  const std::string leader = leader_of(where.topic, static_cast<uint32_t>(where.partition));
  if (leader.empty())
    return "; " + where.topic + "/" + std::to_string(where.partition) + " has no leader";
  if (const auto refusal = requests_.refusal(now_, leader)) return "; " + refusal->text;
  return requests_.is_up(leader) ? "" : "; cannot connect to " + leader;
}

}  // namespace strandlog::client
