// What a simulated cluster's disks must hold.
#include <algorithm>

#include "store/engine/inspect.h"
#include "tests/sim/cluster.h"
#include "tests/sim/logs.h"
#include "tests/sim/resources.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kEqualMs = 30'000;

constexpr const char* kStoresNote = "stores";

std::string text(const std::map<Print, std::set<Uid>>& copies) {
  std::string out;
  for (const auto& [print, uids] : copies) {
    for (Uid uid : uids) out += " " + std::to_string(uid.value);
  }
  return out.empty() ? " no replica" : out;
}

}  // namespace

// What its store counts as durable is what it tells leaders and what it lets go of elsewhere.
void SimCluster::expect_as_told(const SimBroker& broker, const store::Inspection& image) {
  if (!broker.is_up() || !broker.is_whole()) return;
  std::map<Uid, const store::InspectedReplica*> held;
  for (const auto& replica : image.replicas) held[replica.spec.uid] = &replica;
  for (const auto& [uid, told] : broker.store().replicas()) {
    if (told.fault || told.life == store::Life::kDead || told.durable == Index{}) continue;
    const store::InspectedReplica* found = held[uid];
    if (found && !found->fault && found->last >= told.durable) continue;
    violated("I18: " + broker.host() + " counts replica " + std::to_string(uid.value) +
             " as durable up to " + std::to_string(told.durable.value) + ", and " +
             (!found         ? "nothing of it is"
              : found->fault ? "it is not: " + *found->fault
                             : "it is up to " + std::to_string(found->last.value)));
  }
}

void SimCluster::check_durable(const Promise& promise) {
  const SimTopic* topic = topic_of(promise.where.topic);
  if (!topic) return;
  ++figures_.promises_checked;
  auto is_there = [&](const store::ReplicaSpec& replica) {
    return replica.topic == promise.where.topic && replica.partition == promise.where.partition;
  };
  std::map<Offset, std::map<Print, std::set<Uid>>> held = {{promise.first, {}}, {promise.last, {}}};
  Voters voters;
  Offset start;  // it may have moved while its answer waited for the other partitions
  std::map<std::pair<Offset, Print>, Index> places;  // two leaders may have given one offset
  std::map<Uid, Index> told;  // of those on bad disks: they answered for what these said they had
  auto look_at = [&](size_t number, const SimBroker::Directory& directory) {
    store::FakeDisk image = directory.disk;
    image.lose_unflushed();
    auto seen = store::inspect(image, directory.identity.store, [&](const auto& one) {
      const EntryHeader& header = one.entry.header;
      if (!is_there(one.replica) || header.kind != EntryKind::kData) return;
      for (auto& [offset, copies] : held) {
        if (offset < header.base_offset || offset >= header.next_offset()) continue;
        copies[print_of(one.entry)].insert(one.replica.uid);
        places[{offset, print_of(one.entry)}] = header.index;
      }
    });
    if (!seen.ok()) {
      violated(broker(number).host() + " cannot be inspected: " + seen.error().text);
      return;
    }
    const SimBroker& one = broker(number);
    const bool runs = one.is_up() && one.store_id() == directory.identity.store;
    for (const auto& replica : seen->replicas) {
      if (!is_there(replica.spec)) continue;
      voters.saw(number, replica);
      start = std::max(start, replica.start);
      if (!directory.rots) continue;
      const Uid uid = replica.spec.uid;
      if (runs && !one.store().replicas().contains(uid)) continue;  // dead, and forgotten there
      told[uid] = runs ? one.store().replicas().at(uid).durable : Index{UINT64_MAX};
    }
    if (!runs) return;
    // Corruption may hide a whole replica from the inspection while its broker still runs it.
    for (const auto& [uid, state] : one.store().replicas()) {
      if (directory.rots && is_there(state.spec)) told.try_emplace(uid, state.durable);
    }
    expect_as_told(one, *seen);
  };
  auto is_kept = [&](const auto& at) {
    const auto& [offset, copies] = at;
    // The leader alone answered for it, and its bad disk shows nothing of it any more.
    if (promise.acks == 1 && copies.empty() && !told.empty()) return true;
    return offset < start || std::any_of(copies.begin(), copies.end(), [&](const auto& one) {
             std::set<Uid> holders = one.second;
             for (const auto& [uid, durable] : told) {
               if (durable >= places.at({offset, one.first})) holders.insert(uid);
             }
             return promise.acks == 1 || voters.can_have_committed(holders);
           });
  };
  auto has_none = [&](const SimBroker& one) {  // a disk takes long to look at
    if (!one.is_up()) return false;
    const auto& replicas = one.store().replicas();
    return std::none_of(replicas.begin(), replicas.end(),
                        [&](const auto& entry) { return is_there(entry.second.spec); });
  };
  for (bool is_lost_needed : {false, true}) {
    if (is_lost_needed && std::all_of(held.begin(), held.end(), is_kept)) break;
    for (size_t number = 1; number <= brokers_.size(); ++number) {
      const SimBroker& one = broker(number);
      const auto& lost = one.lost();
      if (is_lost_needed && lost) look_at(number, *lost);
      if (!has_none(one)) look_at(number, one.directory());
    }
  }
  for (const auto& one : held) {
    if (is_kept(one)) continue;
    const auto& [offset, copies] = one;
    violated("I18: offset " + std::to_string(offset.value) + " of " +
             history_.incarnations.of(topic->id) + "/" + std::to_string(promise.where.partition) +
             " was acknowledged while" + text(copies) + " of" + voters.text() +
             " held it for good");
  }
}

void SimCluster::check_vote(const VoteSeen& seen) {
  for (const auto& broker : brokers_) {
    if (broker->host() != seen.host) continue;
    ++figures_.votes_checked;
    store::FakeDisk image = broker->disk();
    image.lose_unflushed();
    auto held = store::inspect(image, broker->store_id());
    if (!held.ok()) return violated(seen.host + " cannot be inspected: " + held.error().text);
    expect_as_told(*broker, *held);
    // No broker starts on a journal that cannot be replayed, so no vote is forgotten.
    if (broker->has_unread_rot() && !held->is_replayable) return;
    bool durable = std::any_of(
        held->replicas.begin(), held->replicas.end(), [&](const store::InspectedReplica& replica) {
          if (replica.spec.uid != seen.voter) return false;
          return replica.term > seen.term ||
                 (replica.term == seen.term && replica.vote == seen.candidate);
        });
    // A vote may wait in a link until its replica is deleted and forgotten.
    if (durable || broker->has_deleted(seen.voter)) return;
    violated("I14: replica " + std::to_string(seen.voter.value) + " voted for " +
             std::to_string(seen.candidate.value) + " in term " + std::to_string(seen.term.value) +
             " before its disk knew it for good");
  }
}

bool SimCluster::is_watched(const store::ReplicaSpec& replica, store::Life life) const {
  return life == store::Life::kLive && topic_of(replica.topic) != nullptr;
}

std::string SimCluster::inequality() const {
  std::map<std::pair<std::string, uint32_t>, std::multiset<Index>> ends;  // by place
  for (const auto& broker : brokers_) {
    if (!broker->is_up()) return broker->host() + " is down";
    for (const auto& [uid, replica] : broker->store().replicas()) {
      const store::ReplicaSpec& spec = replica.spec;
      if (!is_watched(spec, replica.life)) continue;
      if (spec.partition >= topic_of(spec.topic)->partitions) {
        return broker->host() + " has a replica of " + spec.topic_name + "/" +
               std::to_string(spec.partition) + ", which its topic does not have";
      }
      ends[{spec.topic_name, spec.partition}].insert(replica.durable);
    }
  }
  for (const auto& [name, topic] : topics_) {
    for (uint32_t partition = 0; !topic.is_doubtful && partition < topic.partitions; ++partition) {
      const std::multiset<Index>& all = ends[{name, partition}];
      if (all.size() == topic.replication && *all.begin() == *all.rbegin()) continue;
      std::string text = "the replicas of " + name + "/" + std::to_string(partition) + " end at";
      for (Index end : all) text += " " + std::to_string(end.value);
      return text;
    }
  }
  return {};
}

// What was not looked at was not compared.
void SimCluster::expect_whole(const Logs& logs, const SimBroker& broker,
                              const store::InspectedReplica& replica) {
  ++figures_.replicas_compared;
  uint64_t held = replica.last.value + 1 - std::min(replica.first.value, replica.last.value + 1);
  if (held > 0 && logs.entries_of(replica.spec.uid) == held) return;
  violated("I15: of " + std::to_string(held) + " entries of " + replica.spec.topic_name + "/" +
           std::to_string(replica.spec.partition) + ", " + broker.host() + " showed " +
           std::to_string(logs.entries_of(replica.spec.uid)));
}

void SimCluster::compare_replicas() {
  if (!wait_for(kEqualMs, [&] { return inequality().empty(); })) {
    return violated("I24: 30 s after the last record " + inequality());
  }
  Logs logs;
  for (const auto& broker : brokers_) {
    store::FakeDisk image = broker->disk();
    image.end_process(0);
    auto seen = store::inspect(image, broker->store_id(), [&](const auto& one) {
      if (!gone_.contains(one.replica.topic.text())) logs.saw(broker->host(), one);
    });
    if (!seen.ok()) return violated(broker->host() + " cannot be inspected: " + seen.error().text);
    for (const auto& damage : seen->damage) {
      if (!broker->is_whole()) break;  // what matters was looked for: expect_redundancy()
      violated(broker->host() + " has damage in " + damage.file + ": " + damage.what);
    }
    for (const store::InspectedReplica& replica : seen->replicas) {
      if (is_watched(replica.spec, replica.life)) expect_whole(logs, *broker, replica);
    }
  }
  figures_.entries_compared += logs.compared();
  for (const std::string& broken : logs.violations()) violated(broken);
}

std::map<Place, std::set<int64_t>> SimCluster::offsets_on_disks() {
  std::map<Place, std::set<int64_t>> out;
  for (const auto& broker : brokers_) {
    store::FakeDisk image = broker->disk();
    image.end_process(0);
    auto seen = store::inspect(image, broker->store_id(), [&](const auto& one) {
      const EntryHeader& header = one.entry.header;
      const SimTopic* topic = topic_of(one.replica.topic);
      if (!topic || header.kind != EntryKind::kData) return;
      auto& held =
          out[{history_.incarnations.of(topic->id), static_cast<int32_t>(one.replica.partition)}];
      for (Offset at = header.base_offset; at < header.next_offset(); ++at.value) {
        held.insert(at.value);
      }
    });
    if (!seen.ok()) violated(broker->host() + " cannot be inspected: " + seen.error().text);
  }
  return out;
}

// What cannot be read is lost, or out of reach, which is not the same.
void SimCluster::expect_on_disks(const std::vector<Place>& places) {
  auto held = offsets_on_disks();
  std::map<Place, std::vector<const Sent*>> lost;
  for (const Sent& sent : history_.sent) {
    bool promised = sent.outcome == Sent::Outcome::kAcked && sent.acks == client::Acks::kAll;
    if (promised && !held[sent.where].contains(sent.offset)) lost[sent.where].push_back(&sent);
  }
  for (const Place& name : places) {
    const auto& records = lost[in_history(name)];
    if (records.empty()) continue;
    violated("I1: \"" + records.front()->value + "\" was acknowledged at offset " +
             std::to_string(records.front()->offset) + " of " + name.topic + "/" +
             std::to_string(name.partition) + " and is on no disk, nor are " +
             std::to_string(records.size() - 1) + " others");
  }
}

void SimCluster::look_at_starts() {
  for (const auto& broker : brokers_) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, replica] : broker->store().replicas()) {
      std::string topic = history_.incarnations.of(replica.spec.topic.text());
      auto start = static_cast<int64_t>(replica.start.first_readable().value);
      if (topic.empty() || start == 0) continue;
      auto& trims = history_.trims[{topic, static_cast<int32_t>(replica.spec.partition)}];
      if (trims.empty() || start > trims.back().start) trims.push_back({start, schedule_.now()});
    }
  }
}

void SimCluster::look_at_brokers() {
  check_voter_counts();
  for (const auto& broker : brokers_) {
    if (!broker->is_up()) continue;
    catalogs_.saw(broker->host(), broker->state());
    if (const auto fall = epochs_.look_at(broker->shard().catalog(), broker->store()))
      violated(*fall);
    for (const auto& other : brokers_) {
      // The floor level does not wait for a broker that is down.
      const uint32_t allowed =
          std::max(other->config().supported_feature_level, kFloorFeatureLevel);
      if (broker->shard().feature_level() <= allowed) continue;
      violated("I26: " + broker->host() + " is at a feature level that " + other->host() +
               " does not support");
    }
    auto note = wire::decode_remembered_stores(broker->store().note(kStoresNote));
    if (note.ok()) watch_.registry().admits(broker->process(), *note);
    ask_what_it_uses(*broker);
  }
}

void SimCluster::ask_what_it_uses(const SimBroker& broker) {
  store::FakeDisk::Folder journal = broker.disk().folder("journal");
  uint64_t told = broker.store().figures().journal_bytes;
  if (!is_as_told(told, journal, broker.config())) {
    violated("I23: " + broker.host() + " has a journal of " + std::to_string(journal.bytes) +
             " bytes and tells of " + std::to_string(told));
  }
  size_t replicas = broker.store().replicas().size();
  if (auto open = too_many_open(broker.disk(), replicas)) {
    violated("I23: " + broker.host() + " " + *open);
  }
  size_t& most_replicas = most_replicas_[broker.host()];
  most_replicas = std::max(most_replicas, replicas);
  auto judge_it = [this, &broker, journal, most_replicas, replicas](const wire::Answer& answer) {
    ++figures_.resources_checked;
    OnDisk now{broker.disk().folder("journal"), broker.disk().most_names(), most_replicas,
               replicas};
    now.journal.bytes = std::max(now.journal.bytes, journal.bytes);
    auto beyond = beyond_bounds(std::get<wire::StatusAnswer>(answer.body), broker.config(),
                                watch_.longest_message(), now);
    for (const std::string& what : beyond) violated("I23: " + broker.host() + " " + what);
  };
  operator_->ask(broker.config().listen, wire::StatusRequest{}, judge_it);
}

bool SimCluster::all_catalogs_equal() const {
  std::set<Index> applied;
  for (const auto& broker : brokers_) applied.insert(broker->state().applied(kCatalog).value());
  return applied.size() == 1 && !applied.contains(Index{});
}

void SimCluster::compare_catalogs() {
  look_at_brokers();
  if (!wait_for(kEqualMs, [&] { return all_catalogs_equal(); })) {
    violated(
        "I24: not all brokers have applied the same of the catalog 30 s after the last record");
  }
  look_at_brokers();
}

}  // namespace strandlog::sim
