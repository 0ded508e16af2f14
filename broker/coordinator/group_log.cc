#include "broker/coordinator/group_log.h"

#include <algorithm>

#include "base/mark.h"
#include "wire/codec.h"

namespace strandlog::broker {

LogApplier::Log GroupLog::log_of(const store::ReplicaSpec& spec) {
  return {wire::kGroupsTopic + ("/" + std::to_string(spec.partition)), spec.group, spec.uid,
          kGroupTickets | spec.uid.value};
}

// The followers may commit an entry before it is durable here. That is no reason to refuse a
// request: the leader proposed the entry itself, and its table had all that came before.
bool GroupLog::is_loaded(const Replica& leader) const {
  if (!leader.group->committed_in_term()) return false;
  const auto& terms = store_.replicas().at(uid_).terms;
  const Index first_of_term = terms.empty() ? leader.commit : terms.back().first;
  return applied_ >= std::max(first_of_term.previous(), LogApplier::limit(leader));
}

Result<void> GroupLog::apply(const EntryView& entry) {
  const EntryHeader& header = entry.header;
  TRY(check_kind_is_known(header));
  if (header.kind != EntryKind::kGroups) {
    applied_ = header.index;
    return {};
  }
  ASSIGN(const auto command, wire::decode_group_command(entry.body));
  applied_ = header.index;
  on_applied_(header.index, command, table_.apply(command, header.append_time_ms));
  return {};
}

std::optional<wire::SnapshotPart> GroupLog::snapshot_part(const EntryView& entry) const {
  if (entry.header.kind != EntryKind::kGroups) return std::nullopt;
  auto command = wire::decode_group_command(entry.body);
  auto* part = command.ok() ? std::get_if<wire::SnapshotPart>(&*command) : nullptr;
  return part ? std::optional(std::move(*part)) : std::nullopt;
}

Result<void> GroupLog::restore(const std::vector<std::string>& rows, const EntryHeader& last) {
  ASSIGN(table_, GroupTable::from(rows));
  mark<"broker: groups are taken from a snapshot">();
  applied_ = last.index;
  return {};
}

void GroupLog::reset() {
  table_ = {};
  applied_ = {};
}

void GroupLog::shorten(Replica& replica) {
  shorten_log(
      store_, replicas_, replica, config_.catalog_entries, applied_,
      [this] { return table_.rows(); },
      [&](const wire::SnapshotPart& part) {
        const Bytes body = wire::encode(wire::groups::Command(part));
        return replicas_.propose(replica, EntryKind::kGroups, 0, body, turn_.wall_ms).ok();
      });
}

}  // namespace strandlog::broker
