// Read, decode, apply; see group_log.h.
#include "broker/coordinator/group_log.h"

#include <algorithm>

#include "base/log.h"
#include "base/mark.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kReadBytes = 1u << 20;
}  // namespace

void GroupLog::advance(const Applied& applied) {
  while (!reading_ && !is_stopped_) {
    const Replica* replica = context_.replicas.find(uid_);
    if (!replica || !replica->group) return;
    const store::ReplicaState& log = context_.store.replicas().at(uid_);
    const Index from = std::max(applied_, log.start.index).plus(1);
    if (replica->commit < from) return;
    store::ReadResult result;
    auto ready = context_.store.read({uid_, from, replica->commit, kReadBytes},
                                     kGroupTickets | uid_.value, result);
    if (!ready.ok()) return;  // the next commit or tick comes back to it
    reading_ = !*ready;
    if (reading_ || result.last < result.first) return;
    if (!apply(result.pieces, replica->commit, applied)) return;
  }
}

bool GroupLog::on_read(const store::ReadDone& event, const Applied& applied) {
  reading_ = false;
  if (!event.result.ok()) {
    tell_unreadable(event.result.error());
    return false;
  }
  if (!apply(event.result->pieces, event.result->last, applied)) return false;
  advance(applied);
  return true;
}

void GroupLog::tell_unreadable(const Error& why) {
  if (unreadable_ == applied_) return;
  unreadable_ = applied_;
  LOG(kError, "cannot read the consumer group log", kv("uid", uid_), kv("after", applied_),
      kv("why", why.text));
}

bool GroupLog::apply(const std::vector<Bytes>& pieces, Index up_to, const Applied& applied) {
  const Index before = applied_;
  for (const Bytes& piece : pieces) apply_run(piece, up_to, applied);
  return applied_ != before;
}

void GroupLog::apply_run(ByteView run, Index up_to, const Applied& applied) {
  const Replica* replica = context_.replicas.find(uid_);
  if (!replica) return;
  const GroupId group = replica->spec.group;
  const uint32_t partition = replica->spec.partition;
  while (!run.empty() && !is_stopped_) {
    auto entry = decode_entry(run, group);
    if (!entry.ok()) return tell_unreadable(entry.error());
    if (entry->header.index > up_to) return;
    run = run.subspan(entry->whole.size());
    if (entry->header.index <= applied_) continue;
    if (auto done = apply_entry(*entry, applied); !done.ok()) {
      is_stopped_ = true;
      context_.report_unsupported_entry(wire::kGroupsTopic + ("/" + std::to_string(partition)),
                                        entry->header.index, done.error());
    }
  }
}

Result<void> GroupLog::apply_entry(const EntryView& entry, const Applied& applied) {
  const EntryHeader& header = entry.header;
  TRY(check_kind_is_known(header));
  std::optional<wire::groups::Command> command;
  if (header.kind == EntryKind::kGroups) {
    ASSIGN(command, wire::decode_group_command(entry.body));
  }
  is_whole_ &= header.index == applied_.plus(1);
  applied_ = header.index;
  if (!command) return {};
  if (is_whole_) {
    auto refused = table_.apply(*command, header.append_time_ms);
    applied(header.index, *command, std::move(refused));
    return {};
  }
  auto* part = std::get_if<wire::SnapshotPart>(&*command);
  auto rows = part ? snapshot_.add(header.index, std::move(*part)) : std::nullopt;
  if (!rows) return {};
  auto table = GroupTable::from(*rows);
  if (!table.ok()) {
    LOG(kError, "cannot read a consumer group snapshot", kv("why", table.error().text));
    return {};
  }
  mark<"broker: groups are taken from a snapshot">();
  table_ = std::move(*table);
  is_whole_ = true;
  return {};
}

void GroupLog::shorten(Replica& replica) {
  shorten_log(
      context_, replica, applied_, [this] { return table_.rows(); },
      [&](const wire::SnapshotPart& part) {
        const Bytes body = wire::encode(wire::groups::Command(part));
        return context_.replicas.propose(replica, EntryKind::kGroups, 0, body, context_.wall_ms)
            .ok();
      });
}

}  // namespace strandlog::broker
