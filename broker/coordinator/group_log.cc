#include "broker/coordinator/group_log.h"

#include <algorithm>

#include "base/endian.h"
#include "base/log.h"
#include "base/mark.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr size_t kGroupsHeadBytes = 16;  // the index and the chain of the last entry
constexpr int64_t kSaveGroupsMs = 1000;
constexpr int64_t kFlushGroupsMs = 30'000;
constexpr size_t kMaxUnsavedBytes = 1u << 20;
}  // namespace

LogApplier::Log GroupLog::log_of(const store::ReplicaSpec& spec) {
  return {wire::kGroupsTopic + ("/" + std::to_string(spec.partition)), spec.group, spec.uid};
}

// The followers may commit an entry before it is durable here. That is no reason to refuse a
// request: the leader proposed the entry itself, and its table had all that came before.
bool GroupLog::is_loaded(const Replica& leader) const {
  if (!leader.group->committed_in_term() || table_.staged().error()) return false;
  const auto& terms = store_.replicas().at(uid_).terms;
  const Index first_of_term = terms.empty() ? leader.commit : terms.back().first;
  return applied_ >=
         std::max({first_of_term.previous(), LogApplier::limit(leader), leader.own_loss_marker});
}

Result<void> GroupLog::apply(const EntryView& entry) {
  const EntryHeader& header = entry.header;
  TRY(check_kind_is_known(header));
  if (header.kind != EntryKind::kGroups) {
    if (header.kind == EntryKind::kLossMarker && text_of(entry.body) == kRetiresProducers)
      table_.retire_producers();
    applied_ = header.index;
    chain_ = header.chain;
    return {};
  }
  ASSIGN(const auto command, wire::decode_group_command(entry.body));
  applied_ = header.index;
  chain_ = header.chain;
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
  TRY(table_.restore(rows));
  mark<"broker: groups are taken from a snapshot">();
  applied_ = last.index;
  chain_ = last.chain;
  return {};
}

void GroupLog::reset() {
  table_.clear();
  applied_ = saved_ = {};
}

// The saved table may be ahead of a log that corruption has truncated.
void GroupLog::load() {
  next_flush_ = turn_.now.plus_ms(kFlushGroupsMs);
  const Bytes head = table_.staged().saved_head();
  if (head.size() != kGroupsHeadBytes) return reset();
  applied_ = saved_ = Index{load_le<uint64_t>(head.data())};
  chain_ = load_le<uint64_t>(head.data() + 8);
  if (applied_ > store_.replicas().at(uid_).durable || !table_.load().ok()) reset();
}

void GroupLog::save() {
  std::vector<uint8_t> head(kGroupsHeadBytes);
  store_le(head.data(), applied_.value);
  store_le(head.data() + 8, chain_);
  is_save_refused_ = !table_.save(Bytes::take(std::move(head)));
  // One commit makes the next save rewrite all members of its group, which can be megabytes.
  next_save_ = turn_.now.plus_ms(
      kSaveGroupsMs * static_cast<int64_t>(1 + table_.last_save_bytes() / kMaxUnsavedBytes));
  if (is_save_refused_) return;
  saved_ = applied_;
  needs_flush_ = true;
}

void GroupLog::finish_run() {
  if (table_.staged().unsaved_bytes() >= kMaxUnsavedBytes && !is_save_refused_) save();
}

void GroupLog::tick() {
  if (const auto& error = table_.staged().error()) {
    LOG(kWarn, "cannot read consumer groups from state/: keeping them in memory", kv("uid", uid_),
        kv("why", error->text));
    state_store_.note_abandoned(*error);
    table_ = {};
    applier_.reset();
  }
  if (saved_ != applied_ && turn_.now >= next_save_) save();
  if (!needs_flush_ || turn_.now < next_flush_) return;
  needs_flush_ = false;
  next_flush_ = turn_.now.plus_ms(kFlushGroupsMs);
  state_store_.start_flush();
}

}  // namespace strandlog::broker
