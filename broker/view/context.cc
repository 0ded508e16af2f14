// Answers and the search for a leader; see context.h.
#include "broker/view/context.h"

#include <algorithm>

namespace strandlog::broker {

void Context::answer(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> frames) {
  const bool has_records = !frames.empty();
  wire::Answer answer;
  answer.id = to.request;
  answer.cluster = cluster;
  answer.body = std::move(body);
  if (transport.send(to.link, Message{wire::encode(answer), std::move(frames)})) return;
  if (has_records) {  // a word fits where they do not
    return fail(to, Code::kBusy, "too much response data is waiting for clients to read it: retry");
  }
  ++metrics.counters["answers_dropped_total"];
}

void Context::fail(const ReplyTo& to, wire::WireError error) {
  wire::Answer answer;
  answer.id = to.request;
  answer.cluster = cluster;
  answer.error = std::move(error);
  ++metrics.counters["requests_failed_total"];
  if (!transport.send(to.link, Message{wire::encode(answer), {}})) {
    ++metrics.counters["answers_dropped_total"];
  }
}

namespace {
// What a replica's own broker says of it; nullptr when it has not said anything.
template <class Told>
const Told* told_of(const Context& context, BrokerId broker, const Told& here,
                    const std::map<BrokerId, Told>& elsewhere) {
  if (broker == context.self.address.broker) return &here;
  auto told = elsewhere.find(broker);
  return told == elsewhere.end() ? nullptr : &told->second;
}

using Damaged = std::set<wire::DamagedEntries>;

const wire::DamagedEntries* first_of(const Damaged* told, Uid uid) {
  if (!told) return nullptr;
  auto first = told->lower_bound({uid, {}, {}, {}});
  return first != told->end() && first->uid == uid ? &*first : nullptr;
}

// What a replica cannot read with that entry among it; nullptr when it may have it.
const wire::DamagedEntries* around(const Damaged* told, Uid uid, Index index) {
  if (!told) return nullptr;
  auto found = std::find_if(told->begin(), told->end(), [&](const wire::DamagedEntries& one) {
    return one.uid == uid && one.first <= index && index < one.end;
  });
  return found == told->end() ? nullptr : &*found;
}
}  // namespace

bool Context::is_faulty(const wire::CatalogReplica& replica) const {
  const auto* told = told_of(*this, replica.broker, replicas.faulty(), faulty_elsewhere);
  return told && told->contains(replica.uid);
}

bool Context::is_damaged(const wire::CatalogReplica& replica) const {
  const auto* told = told_of(*this, replica.broker, replicas.damaged(), damaged_elsewhere);
  return first_of(told, replica.uid) != nullptr;
}

bool Context::is_mendable(const wire::CatalogReplica& replica,
                          const CatalogPartition& partition) const {
  const auto* told = told_of(*this, replica.broker, replicas.damaged(), damaged_elsewhere);
  auto may_have = [&](const wire::CatalogReplica& other, Index index) {
    if (other.uid == replica.uid || catalog.is_lost(other) || is_faulty(other)) return false;
    const auto* theirs = told_of(*this, other.broker, replicas.damaged(), damaged_elsewhere);
    return !around(theirs, other.uid, index);
  };
  if (!told) return false;
  const auto count = std::count_if(told->begin(), told->end(),
                                   [&](const auto& one) { return one.uid == replica.uid; });
  return std::any_of(told->begin(), told->end(), [&](const wire::DamagedEntries& one) {
    const auto& all = partition.replicas;
    // The empty note counts once those are mended that are told.
    return one.uid == replica.uid && (one.first != Index{} || count == 1) &&
           std::any_of(all.begin(), all.end(), [&](const wire::CatalogReplica& other) {
             return may_have(other, one.first);
           });
  });
}

std::optional<Offset> Context::behind_lost(const Replica& replica, Index index) const {
  if (index > replica.commit) return std::nullopt;  // who lacks it may lead without it
  const raft::Membership& members = replica.group->membership();
  const raft::Status status = replica.group->status();
  Offset next = replica.high_watermark;
  auto lacks = [&](const raft::Member& member) {
    const auto* told = told_of(*this, member.broker, replicas.damaged(), damaged_elsewhere);
    if (const auto* damage = around(told, member.uid, index)) {
      next = std::min(next, damage->next);
      return true;
    }
    if (is_faulty({member.uid, member.broker, member.store}) || is_on_lost_disk(member))
      return true;
    return std::any_of(status.peers.begin(), status.peers.end(), [&](const auto& peer) {
      return peer.member.uid == member.uid && peer.has_no_more && peer.match < index;
    });
  };
  for (const raft::Member& member : members.all()) {
    if (members.is_voter(member.uid) && !lacks(member)) return std::nullopt;
  }
  return next;
}

// One that this catalog has not come to yet is not lost for that.
bool Context::is_on_lost_disk(const raft::Member& member) const {
  return member.uid < catalog.next_uid() &&
         catalog.is_lost({member.uid, member.broker, member.store});
}

bool Context::is_rotten_everywhere(const Replica& replica, Index index) const {
  const raft::Membership& members = replica.group->membership();
  const std::vector<raft::Member> all = members.all();
  return index <= replica.commit && std::all_of(all.begin(), all.end(), [&](const auto& member) {
           const auto* told = told_of(*this, member.broker, replicas.damaged(), damaged_elsewhere);
           return !members.is_voter(member.uid) || around(told, member.uid, index) ||
                  is_on_lost_disk(member);
         });
}

void Context::tell_of(Uid uid, const EventKind& kind, std::vector<LogField> fields) {
  fields.insert(fields.begin(), kv("uid", uid));
  // Damage may have left no more of a replica than its number.
  const auto found = store.replicas().find(uid);
  if (found != store.replicas().end() && !found->second.spec.topic_name.empty()) {
    const store::ReplicaSpec& spec = found->second.spec;
    fields.insert(fields.begin(),
                  kv("partition", spec.topic_name + "/" + std::to_string(spec.partition)));
  }
  tell(kind, std::move(fields));
}

std::optional<wire::Software> Context::running_software(BrokerId broker) const {
  if (broker == self.address.broker) return self.software;
  const auto reported = software_elsewhere.find(broker);
  if (reported == software_elsewhere.end() || !replicas.alive(broker)) return std::nullopt;
  return reported->second;
}

void Context::report_unsupported_entry(const std::string& log, Index index, const Error& why) {
  unsupported_entry = "cannot apply entry " + std::to_string(index.value) + " of " + log + " (" +
                      why.text + "): upgrade this broker";
  tell(events::kUnsupportedEntry, {kv("log", log), kv("index", index), kv("why", why.text)});
}

void Context::hear_of_space(BrokerId broker, bool full, bool crowded) {
  auto note = [broker](std::set<BrokerId>& all, bool is_one) {
    if (is_one) all.insert(broker);
    if (!is_one) all.erase(broker);
  };
  note(full_brokers, full);
  note(crowded_brokers, full || crowded);
}

Result<void> Context::majority_has_room(const Replica& replica) const {
  const auto& voters = replica.group->membership().voters;
  size_t able = 0, full = 0;
  for (const raft::Member& voter : voters) {
    const bool is_here = voter.broker == self.address.broker;
    const bool is_full = !is_here && full_brokers.contains(voter.broker);
    if (is_full) ++full;
    if (is_here || (!is_full && replicas.alive(voter.broker))) ++able;
  }
  if (full == 0 || 2 * able > voters.size()) return {};
  return Error{Code::kDiskFull,
               "no majority can accept records: " + std::to_string(full) + " of the " +
                   std::to_string(voters.size()) +
                   " replicas are on full disks; free space there, or trim or delete topics"};
}

wire::WireError Context::not_leader(const GroupId& group, const std::string& what) const {
  const wire::LeaderNotice* notice = leader_of(group);
  if (notice && notice->broker != self.address.broker) {
    auto broker = catalog.brokers().find(notice->broker);
    if (broker != catalog.brokers().end()) {
      return {Code::kNotLeader,
              what + " is led by broker " + std::to_string(notice->broker.value) + " at " +
                  broker->second.address.client_address,
              notice->broker, broker->second.address.client_address};
    }
  }
  return {Code::kNoLeader,
          what + " has no leader known to broker " + std::to_string(self.address.broker.value) +
              ": retry",
          {},
          {}};
}

void Context::hear_of_leader(const wire::LeaderNotice& notice) {
  leaders.hear(notice, now);
  if (!leaders.crowded()) return;
  std::set<GroupId> groups;
  if (catalog.founding()) groups.insert(catalog.founding()->catalog_group);
  for (const auto& [id, topic] : catalog.topics()) {
    for (const CatalogPartition& partition : topic.partitions) groups.insert(partition.group);
  }
  leaders.keep_only([&](const GroupId& group) {
    return groups.contains(group) || replicas.find(group) != nullptr;
  });
}

Context::Located Context::leading_any(const wire::TopicPartition& where) {
  if (where != kCatalogPartition) return leading(where);
  const CatalogPartition* own = catalog.partition(kCatalogPartition);
  if (!own) return {nullptr, {Code::kNoLeader, "this broker has no catalog yet: retry", {}, {}}};
  Replica* replica = replicas.find(own->group);
  if (replica && replica->leads()) return {replica, {}};
  return {nullptr, not_leader(own->group, "the catalog")};
}

Context::Located Context::leading(const wire::TopicPartition& where) {
  if (where.topic == kCatalogPartition.topic) {
    return {nullptr, {Code::kDenied, "only brokers can read and write the catalog", {}, {}}};
  }
  const CatalogTopic* topic = catalog.topic(where.topic);
  if (!topic) {
    return {nullptr,
            {Code::kNotFound,
             "no topic has the ID " + where.topic.text() +
                 " (it was deleted, or this broker's catalog is lagging)",
             {},
             {}}};
  }
  if (where.partition >= topic->partitions.size()) {
    return {nullptr,
            {Code::kNotFound,
             "topic \"" + topic->name + "\" has partitions 0 to " +
                 std::to_string(topic->partitions.size() - 1) + ", not " +
                 std::to_string(where.partition),
             {},
             {}}};
  }
  const GroupId& group = topic->partitions[where.partition].group;
  Replica* replica = replicas.find(group);
  if (replica && replica->leads()) return {replica, {}};
  return {nullptr, not_leader(group, topic->name + "/" + std::to_string(where.partition))};
}

Context::Located Context::holding(const wire::TopicPartition& where) {
  Located here = leading(where);
  const bool is_elsewhere =
      here.error.code == Code::kNotLeader || here.error.code == Code::kNoLeader;
  if (here.replica || !is_elsewhere) return here;
  Replica* most = replicas.fullest(catalog.partition(where)->group);
  return most ? Located{most, {}} : here;
}

}  // namespace strandlog::broker
