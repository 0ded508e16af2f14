#include "broker/replication/log_applier.h"

#include "base/log.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kApplyReadBytes = 1u << 20;
constexpr int64_t kSearchStuckMs = 2000;  // one part may take that long over a slow link
}  // namespace

void LogApplier::advance() {
  while (!is_reading_ && !is_stopped_) {
    // An applied entry may have closed the replica.
    const Replica* replica =
        log_.replica ? replicas_.find(*log_.replica) : replicas_.find(log_.group);
    if (!replica || !replica->group) return;
    const Uid uid = replica->spec.uid;
    const Index up_to = limit(*replica);
    const Index from = std::max(read_to(), store_.replicas().at(uid).start.index).plus(1);
    if (up_to < from) return;
    store::ReadResult result;
    const auto ready = store_.read({uid, from, up_to, kApplyReadBytes}, ticket_, result);
    if (!ready.ok()) {
      if (ready.error().code != Code::kBusy) log_unreadable(ready.error());
      return;
    }
    is_reading_ = !*ready;
    if (is_reading_ || result.last < result.first) return;
    if (!apply(result.pieces, up_to, true)) return;
  }
}

bool LogApplier::on_read(const store::ReadDone& event) {
  if (event.ticket != ticket_) return false;
  is_reading_ = false;
  if (!event.result.ok()) {
    log_unreadable(event.result.error());
    return false;
  }
  if (!apply(event.result->pieces, event.result->last, true)) return false;
  advance();
  return true;
}

bool LogApplier::apply(const std::vector<Bytes>& pieces, Index up_to, bool is_authoritative) {
  const Index read_before = read_to();
  const Index applied_before = machine_.applied();
  for (const Bytes& piece : pieces) {
    if (apply_run(piece, up_to)) continue;
    if (is_authoritative) reset();
    return false;
  }
  if (machine_.applied() != applied_before) machine_.finish_run();
  return read_to() != read_before;
}

void LogApplier::reset() {
  machine_.reset();
  searched_to_ = {};
}

bool LogApplier::apply_run(ByteView run, Index up_to) {
  while (!run.empty() && !is_stopped_) {
    const auto entry = decode_entry(run, log_.group);
    if (!entry.ok()) {
      log_unreadable(entry.error());
      break;
    }
    run = run.subspan(entry->whole.size());
    const Index index = entry->header.index;
    if (index > up_to) break;
    if (index <= machine_.applied()) continue;
    if (index != machine_.applied().plus(1)) {
      search_snapshot(*entry);
      continue;
    }
    if (!machine_.continues_with(entry->header)) return false;
    if (const auto applied = machine_.apply(*entry); !applied.ok()) stop(index, applied.error());
  }
  return true;
}

void LogApplier::search_snapshot(const EntryView& entry) {
  const Index index = entry.header.index;
  searched_to_ = index;
  auto part = machine_.snapshot_part(entry);
  const auto rows = part ? snapshot_.add(index, std::move(*part)) : std::nullopt;
  if (!rows) return;
  const auto restored = machine_.restore(*rows, entry.header);
  if (restored.ok()) return;
  if (restored.error().code == Code::kUnsupported) return stop(index, restored.error());
  LOG(kError, "cannot read a snapshot", kv("log", log_.name), kv("index", index),
      kv("why", restored.error().text));
}

void LogApplier::restart_stuck_search() {
  if (searched_to_ != searched_to_before_) search_advanced_at_ = turn_.now;
  const bool is_stuck = turn_.now >= search_advanced_at_.plus_ms(kSearchStuckMs);
  if (searched_to_ > machine_.applied() && is_stuck) searched_to_ = {};
  searched_to_before_ = searched_to_;
}

void LogApplier::stop(Index index, const Error& why) {
  is_stopped_ = true;
  broker_state_.unsupported_entry = "cannot apply entry " + std::to_string(index.value) + " of " +
                                    log_.name + " (" + why.text + "): upgrade this broker";
  reporter_.tell(events::kUnsupportedEntry,
                 {kv("log", log_.name), kv("index", index), kv("why", why.text)});
}

void LogApplier::log_unreadable(const Error& why) {
  if (logged_unreadable_ == machine_.applied()) return;
  logged_unreadable_ = machine_.applied();
  LOG(kError, "cannot read an internal log", kv("log", log_.name), kv("after", machine_.applied()),
      kv("why", why.text));
}

}  // namespace strandlog::broker
