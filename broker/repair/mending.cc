// Sending what others cannot read or lack, and writing anew what cannot be read here.
#include "broker/repair/mending.h"

#include <algorithm>

#include "base/log.h"
#include "base/mark.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kFirstWaitMs = 2000, kLongestWaitMs = 600'000;
constexpr uint64_t kMostMended = 4u << 20;  // what is longer is copied with its replica
constexpr size_t kMostMendReads = 16;
constexpr int64_t kLongestCutWaitMs = 8000;  // others may have it once they have mended themselves
constexpr size_t kMostAtOnce = 64;           // looked for in one turn

}  // namespace

void Mending::tick() {
  looked_for_ = 0;
  copies_.clear();
  std::map<wire::DamagedEntries, Sending> sent;
  for (const auto& [broker, damaged] : health_.damaged_elsewhere()) {
    for (const wire::DamagedEntries& one : damaged) {
      if (one.first < one.end) send_in_turns({broker, one, {}, false}, sent);
    }
  }
  for (const auto& [broker, lacking] : health_.lacking_elsewhere()) {
    for (const wire::DamagedEntries& one : lacking) send_in_turns({broker, one, {}, true}, sent);
  }
  sent_ = std::move(sent);
}

void Mending::send_in_turns(const Wanted& wanted, std::map<wire::DamagedEntries, Sending>& sent) {
  auto known = sent_.find(wanted.damage);
  Sending& sending = sent[wanted.damage] = known == sent_.end() ? Sending{} : known->second;
  const bool is_due = turn_.now >= sending.next && replicas_.alive(wanted.broker);
  if (!is_due || reads_.size() >= kMostMendReads || looked_for_ >= kMostAtOnce) return;
  ++looked_for_;
  const int64_t longest_ms = wanted.is_cut ? kLongestCutWaitMs : kLongestWaitMs;
  sending.wait_ms = std::clamp(2 * sending.wait_ms, kFirstWaitMs, longest_ms);
  sending.next = turn_.now.plus_ms(sending.wait_ms);
  begin(wanted);
}

// The members that a cut log names may be others than those it has.
const Replica* Mending::copy_for(Uid damaged) {
  if (copies_.empty()) {
    for (const auto& [uid, replica] : replicas_.all()) {
      if (!replica.group) continue;
      const auto* known = catalog_.partition({replica.spec.topic, replica.spec.partition});
      if (known) {
        for (const wire::CatalogReplica& one : known->replicas) copies_[one.uid] = uid;
      }
      for (const raft::Member& one : replica.group->membership().all()) copies_[one.uid] = uid;
    }
  }
  const auto copy = copies_.find(damaged);
  if (copy == copies_.end()) return nullptr;
  // One that takes its place here may have less.
  const Replica* most = replicas_.fullest(replicas_.find(copy->second)->spec.group);
  return most && most->group ? most : nullptr;
}

void Mending::begin(const Wanted& wanted) {
  const Replica* copy = copy_for(wanted.damage.uid);
  const Index last = wanted.damage.end.previous();
  if (!copy || copy->spec.uid == wanted.damage.uid) return;
  Wanted mine = wanted;
  mine.copy = copy->spec.uid;
  // Who lacks the end of a log knows what stood there, committed or not.
  if (!wanted.is_cut && copy->commit < last) return;
  const store::ReplicaState& log = *copy->stored;
  const Index first =
      wanted.is_cut ? std::max(wanted.damage.first, log.start.index.plus(1)) : wanted.damage.first;
  if (first > last) return;
  if (log.last < first) return send_remnant(mine);
  store::ReadRequest request{mine.copy, first, std::min(last, log.last), kMostMended};
  request.is_for_one = true;
  const uint64_t ticket = replicas_.new_ticket();
  store::ReadResult result;
  auto ready = store_.read(request, ticket, result);
  if (!ready.ok()) return;
  if (*ready) return send(mine, std::move(result));
  reads_[ticket] = mine;
}

void Mending::on_read(const store::ReadDone& event) {
  auto found = reads_.find(event.ticket);
  if (found == reads_.end()) return;
  const Wanted wanted = found->second;
  reads_.erase(found);
  if (event.result.ok()) send(wanted, *event.result);
}

void Mending::send(const Wanted& wanted, store::ReadResult result) {
  const auto copy = replicas_.all().find(wanted.copy);
  if (copy == replicas_.all().end()) return;
  const bool is_complete =
      result.first == wanted.damage.first && result.last.plus(1) == wanted.damage.end;
  if (result.last < result.first || !(is_complete || wanted.is_cut)) return;
  wire::RaftMessage message;
  message.kind = wire::RaftMessage::Kind::kEntries;
  message.group = copy->second.spec.group;
  message.from = wanted.copy;
  message.to = wanted.damage.uid;
  message.prev = result.first.previous();
  message.last = result.last;
  peers_.append(wanted.broker, message, std::move(result.pieces));
}

// This log was cut, too, and before that place.
void Mending::send_remnant(const Wanted& wanted) {
  const Bytes remnant = store_.remnant(wanted.copy, wanted.damage.first, kMostMended);
  store::ReadResult found;
  size_t bytes = 0;
  while (bytes < remnant.size()) {
    const ByteView rest = remnant.view().subspan(bytes);
    const GroupId& group = replicas_.all().at(wanted.copy).spec.group;
    const EntryHeader header = decode_entry_header(rest, group).value();
    if (header.index >= wanted.damage.end) break;
    if (bytes == 0) found.first = header.index;
    found.last = header.index;
    bytes += kEntryHeaderBytes + header.body_bytes;
  }
  if (bytes == 0) return;
  found.pieces = {remnant.slice(0, bytes)};
  send(wanted, std::move(found));
}

void Mending::on_entries(BrokerId from, const wire::RaftMessage& message,
                         const std::vector<Bytes>& frames) {
  Replica* replica = replicas_.find(message.to);
  if (!replica || !replica->group || replica->spec.group != message.group) return;
  const Index first = message.prev.plus(1);
  const raft::Member* sender = replica->group->membership().find(message.from);
  if (!sender || sender->broker != from) return;
  // Another one may have been faster.
  if (!replicas_.is_damaged(message.to, first, message.last)) return;
  if (left_.contains({message.to, first})) return;
  std::vector<Bytes> run = frames;
  join_pieces(run, 1);
  if (run.size() != 1 || run[0].empty()) return;
  auto verified = store::verify_run(run[0], message.group, first);
  if (!verified.ok() || verified->last != message.last) return;
  if (auto mended = store_.mend(message.to, run[0]); !mended.ok()) {
    if (mended.error().code == Code::kNotFound) return;  // in no segment yet
    leave(message.to, first);
    reporter_.tell_of(
        message.to, events::kMendingFailed,
        {kv("first", first), kv("last", message.last), kv("why", mended.error().text)});
    return;
  }
  mark<"broker: damaged entries are written anew">();
  ++metrics_.counters[counter_name("mends_total")];
  replicas_.forget_damage(message.to, first, message.last);
  reporter_.tell_of(message.to, events::kEntriesMended,
                    {kv("first", first), kv("last", message.last), kv("from", from)});
}

}  // namespace strandlog::broker
