// Answers made from the catalog, the leaders heard of and the local replicas; see admin.h.
#include "broker/api/admin.h"

#include <algorithm>
#include <memory>
#include <set>

#include "base/version.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMostDescribed = 16'384;  // more than all topics may have
// As long as the longest topic names can be, all of them.
constexpr size_t kMaxNameBytes = wire::kMaxTopicsAsked * kMaxTopicName;

Result<void> check_bounds(const wire::MetadataRequest& request) {
  if (request.topics.size() > wire::kMaxTopicsAsked) {
    return Error{Code::kTooLarge,
                 "a metadata request can name at most " + std::to_string(wire::kMaxTopicsAsked) +
                     " topics; this one names " + std::to_string(request.topics.size())};
  }
  size_t bytes = 0;
  for (const std::string& name : request.topics) bytes += name.size();
  if (bytes > kMaxNameBytes) {
    return Error{Code::kTooLarge, "the topic names in a metadata request can total at most " +
                                      std::to_string(kMaxNameBytes) + " bytes; these total " +
                                      std::to_string(bytes)};
  }
  return {};
}

/// Of a log in pieces; inside of one, as if its entries were equally long.
uint64_t bytes_up_to(Index match, Index start, const std::vector<store::LogPiece>& pieces) {
  uint64_t bytes = 0;
  for (const store::LogPiece& piece : pieces) {
    if (match >= piece.end.index) {
      bytes += piece.bytes;
    } else if (match > start) {
      bytes += piece.bytes * (match.value - start.value) / (piece.end.index.value - start.value);
    }
    start = piece.end.index;
  }
  return bytes;
}

}  // namespace

// Only the catalog's leader, and only with a majority's word, says that a topic does not exist, or
// has no such partition.
void Admin::handle(const ReplyTo& to, const wire::MetadataRequest& request, uint32_t deadline_ms) {
  if (auto bounded = check_bounds(request); !bounded.ok()) {
    return context_.fail(to, bounded.error().code, bounded.error().text);
  }
  if (knows_all(request)) return answer(to, request, std::nullopt);
  if (keeper_.begun() && keeper_.leads() && (!request.all || is_registered())) {
    auto asked = std::make_shared<const wire::MetadataRequest>(request);
    ConfirmedReads::Otherwise otherwise;  // whoever takes what it gets, gets what is known here
    if (!request.complete) {
      otherwise = [this, to, asked](const auto& why) { answer(to, *asked, why); };
    }
    keeper_.when_current(
        to, deadline_ms, [this, to, asked] { answer(to, *asked, std::nullopt); },
        std::move(otherwise));
  } else if (request.complete) {
    context_.fail(to, why_unknown());
  } else {
    answer(to, request, why_unknown());
  }
}

bool Admin::is_registered() const { return keeper_.begun() && !keeper_.registration(); }

// All topics: those that were there when this broker started, which its registration comes after.
bool Admin::knows_all(const wire::MetadataRequest& request) const {
  if (request.all && !is_registered()) return false;
  return std::all_of(request.topics.begin(), request.topics.end(),
                     [&](const auto& name) { return is_known(name, request.partitions); });
}

bool Admin::is_known(const std::string& name, uint32_t partitions) const {
  if (name == kCatalogName) return context_.catalog.partition(kCatalogPartition) != nullptr;
  const CatalogTopic* topic = context_.catalog.topic_named(name);
  return topic != nullptr && topic->partitions.size() >= partitions;
}

wire::WireError Admin::why_unknown() const {
  if (is_registered()) {
    return context_.not_leader(keeper_.group(), "the catalog");
  }
  return {Code::kStale,
          "broker " + std::to_string(context_.self.address.broker.value) +
              " has not registered in the catalog since startup; its topic list may be incomplete",
          {},
          {}};
}

void Admin::answer(const ReplyTo& to, const wire::MetadataRequest& request,
                   const std::optional<wire::WireError>& why_unknown) {
  wire::MetadataAnswer answer;
  answer.cluster = context_.cluster;
  answer.catalog_index = context_.catalog.applied().value;
  answer.feature_level = context_.catalog.feature_level();
  if (keeper_.begun()) {
    if (const auto* leader = context_.leader_of(keeper_.group())) {
      answer.catalog_leader = leader->broker;
    }
  }
  for (const auto& [id, broker] : context_.catalog.brokers()) {
    // With a new disk it is not yet whom the catalog means.
    bool is_self =
        id == context_.self.address.broker && broker.address.store == context_.self.address.store;
    bool alive = is_self || context_.replicas.alive(id);
    bool crowded = context_.crowded_brokers.contains(id);
    answer.brokers.push_back({broker.address, alive, broker.wanted, crowded,
                              context_.running_software(id).value_or(broker.software)});
  }
  std::set<std::string> names(request.topics.begin(), request.topics.end());
  if (request.all) {
    for (const auto& [id, topic] : context_.catalog.topics()) names.insert(topic.name);
  }
  for (const std::string& name : names) {
    if (const CatalogTopic* topic = context_.catalog.topic_named(name)) {
      answer.topics.push_back(describe(*topic));
      if (!is_known(name, request.partitions)) answer.topics.back().error = why_unknown;
      continue;
    }
    wire::MetadataAnswer::Topic missing;
    missing.name = name;
    if (name == kCatalogName && is_known(name, 0)) {
      missing.partitions = {describe(0, *context_.catalog.partition(kCatalogPartition))};
      answer.topics.push_back(std::move(missing));
      continue;
    }
    missing.error = why_unknown.value_or(
        wire::WireError{Code::kNotFound, "topic \"" + name + "\" does not exist", {}, {}});
    answer.topics.push_back(std::move(missing));
  }
  context_.answer(to, std::move(answer));
}

wire::MetadataAnswer::Topic Admin::describe(const CatalogTopic& topic) const {
  wire::MetadataAnswer::Topic out;
  out.name = topic.name;
  out.id = topic.id;
  out.settings = topic.settings;
  for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
    out.partitions.push_back(describe(number, topic.partitions[number]));
  }
  return out;
}

wire::MetadataAnswer::Partition Admin::describe(uint32_t number,
                                                const CatalogPartition& partition) const {
  wire::MetadataAnswer::Partition described;
  described.partition = number;
  described.group = partition.group;
  described.created = partition.created;
  const auto* leader = context_.leader_of(partition.group);
  const auto* leads = leader ? partition.find(leader->leader) : nullptr;
  // Its broker may be back with another disk, and nobody have followed it yet.
  if (leader && !(leads && context_.catalog.is_lost(*leads))) {
    described.leader = leader->broker;
    described.term = leader->term;
  }
  for (const auto& replica : partition.replicas) {
    described.replicas.push_back({replica.broker, replica.uid, context_.catalog.is_lost(replica),
                                  context_.is_faulty(replica)});
  }
  if (const auto& move = partition.move) {
    bool made = partition.made.contains(move->to.uid);
    described.move = {move->to.broker, move->to.uid, move->from, made, move->cancelled};
  }
  described.copies = partition.copies;
  return described;
}

void Admin::handle(const ReplyTo& to, const wire::DescribePartitionsRequest& request) {
  if (request.items.size() > kMostDescribed) {
    return context_.fail(to, Code::kTooLarge,
                         "a request can describe at most " + std::to_string(kMostDescribed) +
                             " partitions; this one names " + std::to_string(request.items.size()));
  }
  wire::DescribePartitionsAnswer answer;
  for (const auto& where : request.items) answer.items.push_back(describe(where));
  context_.answer(to, std::move(answer));
}

wire::DescribePartitionsAnswer::Item Admin::describe(const wire::TopicPartition& where) const {
  wire::DescribePartitionsAnswer::Item item;
  item.where = where;
  auto located = context_.leading_any(where);
  if (!located.replica) item.error = located.error;
  const auto* partition = context_.catalog.partition(where);
  const Replica* here = located.replica;
  if (!here && partition) here = context_.replicas.fullest(partition->group);
  if (!here || !here->group) return item;
  const store::ReplicaState& state = context_.store.replicas().at(here->spec.uid);
  item.term = here->group->term();
  item.start = context_.replicas.log_start(*here);
  item.high_watermark = here->high_watermark;
  item.end = state.next_offset;
  item.bytes = state.bytes;
  if (located.replica) {
    item.replicas = conditions(*here, *partition);
  } else {
    item.replicas = {{context_.self.address.broker, here->spec.uid,
                      wire::ReplicaCondition::kOffline, here->group->durable(), state.bytes}};
  }
  return item;
}

std::vector<wire::DescribePartitionsAnswer::Replica> Admin::conditions(
    const Replica& replica, const CatalogPartition& partition) const {
  using Condition = wire::ReplicaCondition;
  std::vector<wire::DescribePartitionsAnswer::Replica> out;
  raft::Status status = replica.group->status();
  const std::vector<store::LogPiece> pieces = context_.store.pieces(replica.spec.uid);
  std::vector<wire::CatalogReplica> all = partition.replicas;
  if (partition.move && partition.move->to.uid != Uid{}) all.push_back(partition.move->to);
  for (const auto& member : all) {
    wire::DescribePartitionsAnswer::Replica described{
        member.broker, member.uid, Condition::kOffline, {}};
    if (member.uid == replica.spec.uid) {
      described.condition = Condition::kInSync;
      described.match = status.durable;
    }
    for (const auto& peer : status.peers) {
      if (peer.member.uid != member.uid) continue;
      described.match = peer.match;
      if (context_.catalog.is_lost(member)) {
        described.condition = Condition::kLost;
      } else if (context_.is_faulty(member)) {
        described.condition = Condition::kFaulty;
      } else if (context_.replicas.alive(member.broker)) {
        described.condition = peer.match >= status.commit ? Condition::kInSync : Condition::kBehind;
      }
    }
    described.bytes = bytes_up_to(described.match, status.start, pieces);
    out.push_back(described);
  }
  return out;
}

std::string Admin::state() const {
  using wire::FoundingState;
  if (context_.now < context_.waits_until) {
    return "waiting: another broker is running with this ID, or was recently; if it has stopped "
           "permanently, restart this broker";
  }
  if (context_.founding == FoundingState::kBlank) {
    return "blank: waiting to join a cluster through its seeds; only for a new cluster, run "
           "`strandlog cluster init -s` with the client address of every broker";
  }
  if (!context_.outcast.empty()) return context_.outcast;
  if (!context_.unsupported_entry.empty()) return "unsupported: " + context_.unsupported_entry;
  if (copy_guard_.held() > 0) {
    std::string brokers;
    for (BrokerId id : copy_guard_.awaited())
      brokers += (brokers.empty() ? "" : ", ") + name_of(id);
    return "waiting: this data directory is a copy, and " + std::to_string(copy_guard_.held()) +
           " of its replicas do not vote until they reach " + brokers +
           "; if that is impossible, restart this broker with --accept-copied-directory "
           "(a stale copy can lose acknowledged records)";
  }
  if (context_.founding == FoundingState::kPrepared) {
    return "prepared: cluster initialization is in progress; if this state persists, run the same "
           "`strandlog cluster init` again";
  }
  if (context_.catalog.removed().contains(context_.self.address.store)) {
    return "removed from the cluster: this broker can rejoin with an empty data directory";
  }
  if (!keeper_.begun() || !context_.leader_of(keeper_.group())) {
    return "starting: no controller is known yet";
  }
  if (keeper_.registration()) return "starting: not registered in the catalog yet";
  return "ready";
}

void Admin::handle(const ReplyTo& to, const wire::EventsRequest& request) {
  wire::EventsAnswer answer = context_.events.answer(request);
  answer.broker = context_.self.address.broker;
  context_.answer(to, std::move(answer));
}

void Admin::handle(const ReplyTo& to, const wire::StatusRequest&) {
  wire::StatusAnswer answer;
  answer.broker = context_.self.address.broker;
  answer.store = context_.self.address.store;
  answer.cluster = context_.cluster;
  answer.founding = context_.founding;
  answer.version = kVersion;
  answer.state = state();
  answer.boot_epoch = context_.self.boot_epoch;
  answer.counters = context_.metrics.counters;
  for (const auto& counter : context_.events.counters()) answer.counters.insert(counter);
  auto figures = context_.store.figures();
  answer.counters["journal_rounds_total"] = figures.rounds;
  answer.counters["journal_round_bytes_total"] = figures.round_bytes;
  answer.counters["journal_bytes"] = figures.journal_bytes;
  answer.counters["unsegmented_bytes"] = figures.unsegmented_bytes;
  answer.counters["segment_bytes_written_total"] = figures.segment_bytes_written;
  answer.counters["checkpoints_total"] = figures.checkpoints;
  answer.counters["tail_cache_bytes"] = figures.tail_cache_bytes;
  answer.counters["disk_reads_total"] = figures.disk_reads;
  answer.counters["disk_free_bytes"] = figures.free_bytes;
  answer.counters["disk_full"] = figures.disk_full;
  answer.counters["restore_sent_bytes_total"] = context_.replicas.copied_bytes();
  answer.counters["appends_refused_total"] = context_.replicas.appends_refused();
  uint64_t leaders = 0;
  uint64_t faulty = 0;
  for (const auto& [uid, replica] : context_.replicas.all()) {
    leaders += replica.leads() ? 1 : 0;
    faulty += replica.group ? 0 : 1;
  }
  answer.counters["replicas"] = context_.replicas.all().size();
  answer.counters["replicas_leading"] = leaders;
  answer.counters["replicas_faulty"] = faulty;
  answer.counters["replicas_held_as_copies"] = copy_guard_.held();
  answer.counters["feature_level"] = context_.catalog.feature_level();
  answer.counters["stopped_at_unsupported_entry"] = context_.unsupported_entry.empty() ? 0 : 1;
  std::set<Uid> damaged;
  for (const auto& entries : context_.replicas.damaged()) damaged.insert(entries.uid);
  answer.counters["replicas_damaged"] = damaged.size();
  answer.counters["replica_moves"] = context_.catalog.moving().size();
  answer.counters["uncommitted_bytes"] = context_.replicas.uncommitted_bytes();
  for (const auto& [name, h] : context_.metrics.histograms) {
    answer.histograms[name] = {h.count(),        h.sum(),           h.quantile(0.5),
                               h.quantile(0.99), h.quantile(0.999), h.max()};
  }
  context_.answer(to, std::move(answer));
}

}  // namespace strandlog::broker
