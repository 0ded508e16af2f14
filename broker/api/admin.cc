// Answers made from the catalog, the leaders heard of and the local replicas; see admin.h.
#include "broker/api/admin.h"

#include <algorithm>
#include <memory>
#include <set>

#include "base/version.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/internal_replicas.h"
#include "broker/catalog/key_checks.h"
#include "broker/common/counters.h"
#include "broker/common/topic_settings.h"
#include "broker/controller/control_plane.h"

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
  size_t bytes = request.after.size();
  for (const std::string& name : request.topics) bytes += name.size();
  if (bytes > kMaxNameBytes) {
    return Error{Code::kTooLarge, "the topic names in a metadata request can total at most " +
                                      std::to_string(kMaxNameBytes) + " bytes; these total " +
                                      std::to_string(bytes)};
  }
  return {};
}

/// Returns the name after which the next page begins; empty if there is none.
std::string add_page(const Catalog& catalog, const wire::MetadataRequest& request,
                     const TopicFilter& is_listed, std::set<std::string>& names) {
  const auto& all = catalog.topic_names();
  size_t partitions = 0;
  const std::string* last = nullptr;
  for (auto at = all.upper_bound(request.after); at != all.end(); ++at) {
    if (is_listed && !is_listed(at->first)) continue;
    const bool is_full = request.page_partitions != 0 && partitions >= request.page_partitions;
    if (is_full) return *last;
    last = &at->first;
    names.insert(at->first);
    partitions += catalog.topic(at->second)->partitions.size();
  }
  return {};
}

std::vector<wire::TransactionRange> oldest_open_transactions(const store::ReplicaState& log) {
  constexpr size_t kMaxShown = 16;
  std::vector<wire::TransactionRange> open;
  for (const auto& [producer, one] : log.producers.transactions().open()) {
    // No coordinator has those of a link, which ends them itself.
    if (!Marker::is_copied(producer)) open.push_back({producer, one.epoch, one.first_offset, {}});
  }
  std::ranges::sort(open, {}, &wire::TransactionRange::first);
  open.resize(std::min(open.size(), kMaxShown));
  return open;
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

// The table may have forgotten the producer of a transaction that is still open.
std::vector<wire::DescribePartitionsAnswer::Producer> producers_of(
    const store::ProducerTable& table) {
  auto summaries = table.summaries();
  const auto& open = table.transactions().open();
  for (const auto& [id, transaction] : open) summaries[id].epoch = transaction.epoch;
  std::vector<wire::DescribePartitionsAnswer::Producer> producers;
  for (const auto& [id, summary] : summaries) {
    producers.push_back({id, summary.epoch, summary.last_sequence, summary.written_ms});
    if (open.contains(id)) producers.back().transaction_start = open.at(id).first_offset;
  }
  return producers;
}

}  // namespace

// Only the catalog's leader, and only with a majority's word, says that a topic does not exist, or
// has no such partition.
void Admin::handle(const ReplyTo& to, const wire::MetadataRequest& request, uint32_t deadline_ms,
                   const TopicFilter& is_listed) {
  if (auto bounded = check_bounds(request); !bounded.ok()) {
    return to.fail(bounded.error().code, bounded.error().text);
  }
  if (knows_all(request)) return answer(to, request, is_listed, std::nullopt);
  if (control_.follower().begun() && control_.follower().leads() &&
      (!request.all || is_registered())) {
    auto asked = std::make_shared<const wire::MetadataRequest>(request);
    ConfirmedReads::Otherwise otherwise;  // whoever takes what it gets, gets what is known here
    if (!request.complete) {
      otherwise = [this, to, asked, is_listed](const auto& why) {
        answer(to, *asked, is_listed, why);
      };
    }
    control_.when_current(
        to, deadline_ms,
        [this, to, asked, is_listed] { answer(to, *asked, is_listed, std::nullopt); },
        std::move(otherwise));
  } else if (request.complete) {
    to.fail(why_unknown());
  } else {
    answer(to, request, is_listed, why_unknown());
  }
}

bool Admin::is_registered() const {
  return control_.follower().begun() && !control_.follower().registration();
}

// All topics: those that were there when this broker started, which its registration comes after.
bool Admin::knows_all(const wire::MetadataRequest& request) const {
  if (request.all && !is_registered()) return false;
  return std::all_of(request.topics.begin(), request.topics.end(),
                     [&](const auto& name) { return is_known(name, request.partitions); });
}

bool Admin::is_known(const std::string& name, uint32_t partitions) const {
  if (name == kCatalogName) return catalog_.partition(kCatalogPartition) != nullptr;
  const CatalogTopic* topic = catalog_.topic_named(name);
  return topic != nullptr && topic->partitions.size() >= partitions;
}

wire::WireError Admin::why_unknown() const {
  if (is_registered()) {
    return locator_.not_leader(control_.follower().group(), "the catalog");
  }
  return {Code::kStale,
          "broker " + std::to_string(self_.address.broker.value) +
              " has not registered in the catalog since startup; its topic list may be incomplete",
          {},
          {}};
}

void Admin::answer(const ReplyTo& to, const wire::MetadataRequest& request,
                   const TopicFilter& is_listed,
                   const std::optional<wire::WireError>& why_unknown) {
  wire::MetadataAnswer answer;
  answer.cluster = broker_state_.cluster;
  answer.catalog_index = catalog_.applied().value;
  answer.feature_level = control_.floor_gate().level();
  if (control_.follower().begun()) {
    if (const auto* leader = locator_.serving_leader_of(control_.follower().group())) {
      answer.catalog_leader = leader->broker;
    }
  }
  for (const auto& [id, broker] : catalog_.brokers()) {
    // With a new disk it is not yet whom the catalog means.
    bool is_self = id == self_.address.broker && broker.address.store == self_.address.store;
    bool alive = is_self || replicas_.alive(id) || health_.links().relays().contains(id);
    bool crowded = health_.is_crowded(id);
    answer.brokers.push_back({broker.address, alive, broker.wanted, crowded,
                              health_.running_software(id).value_or(broker.software),
                              !alive && health_.is_retired(id), health_.disks().is_stalled(id)});
    // Without a controller the catalog cannot learn of new addresses, and a recovery needs them.
    const std::string* current = id == self_.address.broker ? &self_.address.client_address
                                                            : control_.claims().address_of(id);
    if (answer.catalog_leader == BrokerId{} && current != nullptr)
      answer.brokers.back().address.client_address = *current;
  }
  std::set<std::string> names(request.topics.begin(), request.topics.end());
  if (request.all) answer.continue_after = add_page(catalog_, request, is_listed, names);
  for (const std::string& name : names) {
    if (const CatalogTopic* topic = catalog_.topic_named(name)) {
      answer.topics.push_back(describe(*topic));
      if (!is_known(name, request.partitions)) answer.topics.back().error = why_unknown;
      continue;
    }
    wire::MetadataAnswer::Topic missing;
    missing.name = name;
    if (name == kCatalogName && is_known(name, 0)) {
      missing.partitions = {describe(0, *catalog_.partition(kCatalogPartition))};
      answer.topics.push_back(std::move(missing));
      continue;
    }
    missing.error = why_unknown.value_or(
        wire::WireError{Code::kNotFound, "topic \"" + name + "\" does not exist", {}, {}});
    answer.topics.push_back(std::move(missing));
  }
  to.answer(std::move(answer));
}

wire::MetadataAnswer::Topic Admin::describe(const CatalogTopic& topic) const {
  wire::MetadataAnswer::Topic out;
  out.name = topic.name;
  out.id = topic.id;
  out.settings = topic.settings;
  if (topic.keys) out.key_partitioner = partitioner_name(key_placement_of(topic).partitioner);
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
  const auto* leader = locator_.serving_leader_of(partition.group);
  const auto* leads = leader ? partition.find(leader->leader) : nullptr;
  // Its broker may be back with another disk, and nobody have followed it yet.
  if (leader && !(leads && catalog_.is_lost(*leads))) {
    described.leader = leader->broker;
    described.term = leader->term;
  }
  for (const auto& replica : partition.replicas) {
    described.replicas.push_back(health_.describe(replica, leader));
  }
  if (const auto& move = partition.move) {
    bool made = partition.made.contains(move->to.uid);
    described.move = {move->to.broker, move->to.uid, move->from, made, move->cancelled};
    if (const auto& second = move->second) {
      described.move->second_to = second->broker;
      described.move->second_uid = second->uid;
      described.move->second_made = partition.made.contains(second->uid);
    }
  }
  described.copies = partition.copies;
  described.assigned = partition.assigned;
  return described;
}

void Admin::handle(const ReplyTo& to, const wire::DescribePartitionsRequest& request) {
  if (request.items.size() > kMostDescribed) {
    return to.fail(Code::kTooLarge,
                   "a request can describe at most " + std::to_string(kMostDescribed) +
                       " partitions; this one names " + std::to_string(request.items.size()));
  }
  wire::DescribePartitionsAnswer answer;
  for (const auto& where : request.items) {
    answer.items.push_back(describe(where));
    const Replica* here = request.lists_producers ? locator_.holding(where).replica : nullptr;
    if (here == nullptr || here->group == nullptr) continue;
    answer.items.back().error.reset();  // a follower knows its producers too
    answer.items.back().producers = producers_of(here->stored->producers);
  }
  to.answer(std::move(answer));
}

wire::DescribePartitionsAnswer::Item Admin::describe(const wire::TopicPartition& where) const {
  wire::DescribePartitionsAnswer::Item item;
  item.where = where;
  auto located = locator_.leading_any(where);
  if (!located.replica) item.error = located.error;
  const auto* partition = catalog_.partition(where);
  if (partition && broker_state_.quarantined.contains(partition->group))
    item.quarantined = broker_state_.quarantined.at(partition->group);
  const Replica* here = located.replica;
  if (!here && partition) here = replicas_.fullest(partition->group);
  if (!here || !here->group) return item;
  const store::ReplicaState& state = store_.replicas().at(here->spec.uid);
  item.term = here->group->term();
  item.start = replicas_.log_start(*here);
  item.high_watermark = here->high_watermark;
  item.end = state.next_offset;
  item.bytes = state.bytes;
  item.remote_bytes = state.start.remote_bytes();
  if (state.start.has_remote()) item.local_start = state.start.offset;
  if (state.prefix) item.compacted_to = state.prefix->compacted_end();
  if (here->is_indexing) item.indexed_to = here->indexed_to.value_or(item.start).value;
  item.open_transactions = oldest_open_transactions(state);
  for (const TrimGate::Hold& hold : replicas_.trim_gate().holds(here->spec.uid))
    item.holds.push_back({hold.name, std::max(hold.from, item.start)});
  if (const std::string_view hold = replicas_.trim_gate().key_needs(*here).hold; !hold.empty())
    item.holds.push_back({std::string(hold), item.start});
  // The catalog has this one, because it must outlive the leader.
  if (const CatalogTopic* topic = catalog_.topic(where.topic);
      topic &&
      (is_being_restored(*topic) || is_expiry_paused(catalog_, topic->id, turn_.expiry_ms())))
    item.holds.push_back({"restore", item.start});
  if (const UnreadHold* hold = unread_hold(catalog_, where.topic);
      hold && hold->ends.contains(where.partition))
    item.holds.push_back({"unread", item.start});
  if (located.replica) {
    item.replicas = conditions(*here, *partition);
  } else {
    item.replicas = {{self_.address.broker, here->spec.uid, wire::ReplicaCondition::kOffline,
                      here->group->durable(), state.bytes}};
  }
  return item;
}

std::vector<wire::DescribePartitionsAnswer::Replica> Admin::conditions(
    const Replica& replica, const CatalogPartition& partition) const {
  using State = wire::ReplicaCondition;
  std::vector<wire::DescribePartitionsAnswer::Replica> out;
  raft::Status status = replica.group->status();
  const std::vector<Uid> out_of_sync = replica.group->out_of_sync();
  const std::vector<store::LogPiece> pieces = store_.pieces(replica.spec.uid);
  std::vector<wire::CatalogReplica> all = partition.replicas;
  if (partition.move) std::ranges::copy(partition.move->learners(), std::back_inserter(all));
  for (const auto& member : all) {
    wire::DescribePartitionsAnswer::Replica described{
        member.broker, member.uid, State::kOffline, {}};
    if (member.uid == replica.spec.uid) {
      described.condition = State::kInSync;
      described.match = status.durable;
    }
    for (const auto& peer : status.peers) {
      if (peer.member.uid != member.uid) continue;
      described.match = peer.match;
      if (catalog_.is_lost(member)) {
        described.condition = State::kLost;
      } else if (health_.is_faulty(member)) {
        described.condition = State::kFaulty;
      } else if (replicas_.alive(member.broker)) {
        described.condition =
            std::ranges::count(out_of_sync, member.uid) == 0 ? State::kInSync : State::kBehind;
      }
    }
    described.bytes = bytes_up_to(described.match, status.start, pieces);
    out.push_back(described);
  }
  return out;
}

BrokerStage Admin::stage() const {
  using enum BrokerPhase;
  using wire::FoundingState;
  if (turn_.now < broker_state_.waits_until) {
    return {kWaiting,
            "waiting: another broker is running with this ID, or was recently; if it has stopped "
            "permanently and this broker does not resume, restart this broker"};
  }
  if (const std::string obstacle = control_.floor_gate().obstacle(); !obstacle.empty())
    return {kWaiting, "waiting: " + obstacle};
  if (broker_state_.founding == FoundingState::kBlank) {
    if (!broker_state_.quarantined_cluster.is_nil())
      return {kBlank, "blank: " + quarantine_advice(broker_state_)};
    return {kBlank,
            "blank: waiting to join a cluster through its seeds; only for a new cluster, run "
            "`strandlog cluster init -s` with the client address of every broker"};
  }
  if (broker_state_.awaits_seeds) {
    return {kWaiting,
            "waiting: this data directory is at a new address, and no seed has confirmed its "
            "cluster; if this persists, start the other seeds, or correct data.dir or seeds"};
  }
  if (!broker_state_.outcast.empty()) return {kFenced, broker_state_.outcast};
  if (!broker_state_.unsupported_entry.empty())
    return {kUnsupported, "unsupported: " + broker_state_.unsupported_entry};
  if (copy_guard_.held() > 0) {
    std::string brokers;
    for (BrokerId id : copy_guard_.awaited())
      brokers += (brokers.empty() ? "" : ", ") + name_of(id);
    return {kWaiting,
            "waiting: this data directory is a copy, and " + std::to_string(copy_guard_.held()) +
                " of its replicas do not vote until they reach " + brokers +
                "; if that is impossible, restart this broker with --accept-copied-directory "
                "(a stale copy can lose acknowledged records)"};
  }
  if (broker_state_.founding == FoundingState::kPrepared) {
    return {kPrepared,
            "prepared: cluster initialization is in progress; if this state persists, run the same "
            "`strandlog cluster init` again"};
  }
  if (catalog_.removed().contains(self_.address.store)) {
    return {kRemoved,
            "removed from the cluster: this broker can rejoin with an empty data directory, or "
            "after `strandlog broker invite " +
                std::to_string(self_.address.broker.value) + "`"};
  }
  if (!control_.follower().begun() || !locator_.leader_of(control_.follower().group())) {
    return {kStarting, "starting: no controller is known yet"};
  }
  if (control_.follower().registration())
    return {kStarting, "starting: not registered in the catalog yet"};
  if (broker_state_.is_below_floor) {
    return {kStarting, "starting: the cluster is at feature level " +
                           std::to_string(catalog_.feature_level()) +
                           ", which the controller must raise first; if this state persists, "
                           "start this version on every broker"};
  }
  return {kReady, "ready"};
}

void Admin::handle(const ReplyTo& to, const wire::EventsRequest& request) {
  wire::EventsAnswer answer = events_.answer(request);
  answer.broker = self_.address.broker;
  to.answer(std::move(answer));
}

void Admin::handle(const ReplyTo& to, const wire::StatusRequest&) { to.answer(status()); }

void Admin::tick() {
  constexpr int64_t kCheckConditionsMs = 5000;
  for (const auto& [broker, relay] : health_.links().relays())
    conditions_.raise(condition_kind("peer-link-broken"),
                      "cannot reach " + name_of(broker) + ", although " + name_of(relay) + " can");
  if (const std::string obstacle = control_.floor_gate().obstacle(); !obstacle.empty())
    conditions_.raise(condition_kind("peer-too-old"), "is not ready: " + obstacle);
  if (turn_.now < next_check_) return;
  // At the first tick, the other parts have not set their counters yet.
  if (std::exchange(next_check_, turn_.now.plus_ms(kCheckConditionsMs)) != Time{})
    check_conditions();
}

wire::StatusAnswer Admin::status() {
  wire::StatusAnswer answer = check_conditions();
  uint64_t& replicas = answer.counters[counter_name("replicas")];
  uint64_t& leaders = answer.counters[counter_name("replicas_leading")];
  for (const auto& [uid, replica] : replicas_.all()) {
    if (catalog_.is_deleted(replica.spec.topic)) continue;
    ++replicas;
    leaders += replica.leads() ? 1 : 0;
  }
  return answer;
}

wire::StatusAnswer Admin::check_conditions() {
  wire::StatusAnswer answer;
  answer.broker = self_.address.broker;
  answer.store = self_.address.store;
  answer.cluster = broker_state_.cluster;
  answer.founding = broker_state_.founding;
  answer.version = kVersion;
  answer.state = stage().text;
  answer.boot_epoch = self_.boot_epoch;
  answer.counters = metrics_.counters;
  for (const auto& counter : events_.counters()) answer.counters.insert(counter);
  auto figures = store_.figures();
  answer.counters[counter_name("journal_rounds_total")] = figures.rounds;
  answer.counters[counter_name("journal_round_bytes_total")] = figures.round_bytes;
  answer.counters[counter_name("journal_bytes")] = figures.journal_bytes;
  answer.counters[counter_name("unsegmented_bytes")] = figures.unsegmented_bytes;
  answer.counters[counter_name("segment_bytes_written_total")] = figures.segment_bytes_written;
  answer.counters[counter_name("direct_bytes_written_total")] = figures.direct_bytes;
  answer.counters[counter_name("direct_write_threshold_bytes")] = figures.direct_threshold;
  answer.counters[counter_name("checkpoints_total")] = figures.checkpoints;
  answer.counters[counter_name("tail_cache_bytes")] = figures.tail_cache_bytes;
  answer.counters[counter_name("disk_reads_total")] = figures.disk_reads;
  answer.counters[counter_name("disk_free_bytes")] = figures.free_bytes;
  answer.counters[counter_name("disk_full")] = figures.disk_full;
  answer.counters[counter_name("restore_sent_bytes_total")] = replicas_.copied_bytes();
  answer.counters[counter_name("appends_refused_total")] = replicas_.appends_refused();
  const auto counts = [this](Uid uid) {
    const auto local = replicas_.all().find(uid);
    return local == replicas_.all().end() || !catalog_.is_deleted(local->second.spec.topic);
  };
  answer.counters[counter_name("replicas_faulty")] =
      static_cast<uint64_t>(std::ranges::count_if(replicas_.faulty(), counts));
  answer.counters[counter_name("replicas_held_as_copies")] = copy_guard_.held();
  answer.counters[counter_name("feature_level")] = catalog_.feature_level();
  answer.counters[counter_name("stopped_at_unsupported_entry")] =
      broker_state_.unsupported_entry.empty() ? 0 : 1;
  std::set<Uid> damaged;
  for (const auto& entries : replicas_.damaged()) {
    if (counts(entries.uid)) damaged.insert(entries.uid);
  }
  answer.counters[counter_name("replicas_damaged")] = damaged.size();
  answer.counters[counter_name("replica_moves")] = catalog_.moving().size();
  answer.counters[counter_name("repairs_paused")] = catalog_.repairs().is_paused ? 1 : 0;
  answer.counters[counter_name("repairs_disabled")] = control_.are_repairs_enabled() ? 0 : 1;
  answer.counters[counter_name("partitions_without_room")] = control_.partitions_without_room();
  answer.counters[counter_name("internal_logs_to_grow")] =
      control_.follower().leads() ? internal_logs_to_grow(catalog_, turn_.wall_ms) : 0;
  answer.counters[counter_name("default_min_insync_replicas")] = static_cast<uint64_t>(
      setting_of(catalog_.configs().with_defaults({}, answer.broker), kMinInSyncReplicas)
          .value_or(1));
  answer.counters[counter_name("uncommitted_bytes")] = replicas_.uncommitted_bytes();
  for (const auto& [name, h] : metrics_.histograms) {
    answer.histograms[name] = {h.count(),        h.sum(),           h.quantile(0.5),
                               h.quantile(0.99), h.quantile(0.999), h.max()};
  }
  answer.conditions = conditions_.update({answer.state, answer.counters});
  return answer;
}

}  // namespace strandlog::broker
