// Redo of journalled rounds.
#include "store/engine/redo.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/mark.h"
#include "store/format/boots.h"
#include "store/format/entry_finder.h"
#include "store/format/segment_format.h"
#include "store/memory/segment_reference.h"
#include "store/segment/segment_cut.h"
#include "store/segment/segment_summary.h"

namespace strandlog::store {
namespace {

std::string item_name(const Item& item) {
  return "item of kind " + std::to_string(static_cast<unsigned>(item.kind));
}

constexpr uint32_t bit_of(ItemKind kind) { return 1u << static_cast<unsigned>(kind); }

// Whether a replica can go on without what a round did to it. A trim is carried out again; a
// truncation comes before entries, which tell where it began.
constexpr bool others_know(const RepeatedItem& item) {
  constexpr uint32_t kKnown = bit_of(ItemKind::kEntries) | bit_of(ItemKind::kHardState) |
                              bit_of(ItemKind::kTruncation) | bit_of(ItemKind::kTrim) |
                              bit_of(ItemKind::kSegmentReference);
  const bool cuts = (item.kinds & bit_of(ItemKind::kTruncation)) != 0;
  return (item.kinds & ~kKnown) == 0 && (!cuts || item.last.value != 0);
}

}  // namespace

MetadataCopy& Redo::metadata_copy() {
  if (!copy_) copy_ = read_metadata_copy(disk_, store_);
  return *copy_;
}

ReplicaLog* Redo::find_or_recreate(Uid uid) {
  if (ReplicaLog* log = table_.find(uid); log != nullptr || !found_damage_) return log;
  const auto copied = metadata_copy().replicas.find(uid);
  if (copied == metadata_copy().replicas.end() || copied->second.spec.uid != uid) return nullptr;
  ReplicaLog& log = table_.add(copied->second.spec);
  log.state().life = copied->second.life;
  if (log.in_service()) log.set_configuration(Index{0}, copied->second.configuration);
  before_hole_.insert(uid);
  return &log;
}

void Redo::restore_notes() {
  if (metadata_copy().notes_as_of <= last_applied_) return;
  for (const auto& [name, value] : metadata_copy().notes) table_.notes[name] = value;
}

void Redo::load_tail(ReplicaLog& log, ByteView run, bool is_whole) {
  ReplicaState& state = log.state();
  const LogEnd end = state.end();
  const size_t used = log.restore_tail(run, table_.buffer);
  if (state.last == end.last) return;
  if (is_whole)
    return table_.set_fault(state.spec.uid, "checkpoint: its tail does not fit the log");
  mark<"store: a corrupt tail cuts its log">();
  state.had = std::max(state.had, end);
  log.beyond = end.last;
  keep_remnants(log, run.subspan(used));
}

Result<void> Redo::apply(const RoundHead& head, ByteView bytes) {
  for (const Item& item : head.items) {
    if (belongs_to_image(item.kind) || is_description(item.kind)) continue;
    if (item_is_whole(item, head.fixed, bytes)) {
      TRY(apply_item(item, item_payload(item, head.fixed, bytes)));
      continue;
    }
    found_damage_ = true;
    const bool may_lapse = item.kind == ItemKind::kBoot ||  // the next start tells the same
                           item.kind == ItemKind::kReminder;
    if (may_lapse) continue;
    if (item.kind == ItemKind::kNote && is_copied(head.fixed.number)) {
      restore_notes();
      continue;
    }
    ReplicaLog* log = find_or_recreate(item.uid);
    // A committed trim entry is carried out again.
    if (log && (item.kind == ItemKind::kMade ||
                (item.kind == ItemKind::kTrim && item.first <= log->state().last)))
      continue;
    if (item.kind == ItemKind::kEntries && log && log->in_service()) {
      apply_damaged(*log, item, item_payload(item, head.fixed, bytes));
      continue;
    }
    if (item.kind == ItemKind::kSegmentReference && log && log->in_service()) {
      lose(*log, item.first, {item.term, item.last});
      continue;
    }
    std::string what = "journal: group commit " + std::to_string(head.fixed.number.value) + ": " +
                       item_name(item) + ", entries " + std::to_string(item.first.value) + " to " +
                       std::to_string(item.last.value) + ", is corrupt";
    if (item.uid.value == 0) return Error{Code::kCorruption, what};
    table_.set_fault(item.uid, what);
  }
  last_applied_ = head.fixed.number;
  return {};
}

Result<void> Redo::apply_lost(RoundNumber number, const std::vector<RepeatedItem>& items) {
  std::string what =
      "journal: group commit " + std::to_string(number.value) + ": the header is corrupt";
  found_damage_ = true;
  for (RepeatedItem item : items) {
    constexpr uint32_t kHarmless = bit_of(ItemKind::kBoot) | bit_of(ItemKind::kReminder);
    constexpr uint32_t kCopied =
        bit_of(ItemKind::kMade) | bit_of(ItemKind::kLife) | bit_of(ItemKind::kNote);
    ReplicaLog* log = find_or_recreate(item.uid);
    if ((item.kinds & kCopied) != 0 && is_copied(number)) {
      item.kinds &= ~kCopied;
      if (item.uid == Uid{}) restore_notes();
      const auto copied = metadata_copy().replicas.find(item.uid);
      if (log && copied != metadata_copy().replicas.end())
        apply_life(*log, {.argument = static_cast<uint16_t>(copied->second.life)});
    }
    if (log && log->in_service() && others_know(item)) {
      lose_vote(log->state(), item);
      if (item.last.value != 0) lose(*log, item.first, {item.last_term, item.last});
    } else if (item.uid.value != 0) {
      table_.set_fault(item.uid, what);
    } else if ((item.kinds & ~kHarmless) != 0) {
      return Error{Code::kCorruption, what + ", and it held metadata of the whole store"};
    }
  }
  LOG(kWarn, "the header of a group commit in the journal is lost", kv("round", number),
      kv("replicas", items.size()));
  return {};
}

void Redo::begin_hole() {
  found_damage_ = true;
  restore_notes();
  for (const auto& [uid, log] : table_.logs) before_hole_.insert(uid);
}

void Redo::check_after_hole(ReplicaLog& log, const Item& item, bool continues) {
  if (log.beyond) return;
  if (continues) {
    before_hole_.erase(item.uid);
  } else {
    lose(log, log.state().last.plus(1), {item.term, item.last});
  }
}

Result<void> Redo::apply_item(const Item& item, ByteView payload) {
  switch (item.kind) {
    case ItemKind::kBoot:
      if (!payload.empty()) table_.notes[kBootsNote] = Bytes::copy(payload);
      return {};
    case ItemKind::kSeal:
    case ItemKind::kImageBegin:
    case ItemKind::kImageReplica:
    case ItemKind::kImageNote:
    case ItemKind::kImageTail:
    case ItemKind::kSummary:
    case ItemKind::kDigest:
    case ItemKind::kEnd:
      return {};
    case ItemKind::kNote:
    case ItemKind::kReminder: {
      ASSIGN(auto note, decode_note(payload));
      table_.notes[note.first] = note.second;
      return {};
    }
    case ItemKind::kMade:
      return apply_made(item, payload);
    case ItemKind::kEntries:
    case ItemKind::kHardState:
    case ItemKind::kTruncation:
    case ItemKind::kConfiguration:
    case ItemKind::kTrim:
    case ItemKind::kLife:
    case ItemKind::kInstalledSegments:
    case ItemKind::kProducers:
    case ItemKind::kSegmentReference:
      break;
  }
  ReplicaLog* log = find_or_recreate(item.uid);
  if (!log || log->state().life == Life::kDead) {
    if (!log && item.uid.value != 0)
      table_.set_fault(item.uid, item_name(item) + " precedes the creation of the replica");
    if (item.uid.value == 0) {
      return Error{Code::kUnsupported,
                   "journal: " + item_name(item) + " is not supported as store metadata"};
    }
    return {};
  }
  switch (item.kind) {
    case ItemKind::kEntries:
      apply_entries(*log, item, payload);
      return {};
    case ItemKind::kSegmentReference:
      apply_reference(*log, item, payload);
      return {};
    case ItemKind::kInstalledSegments:
      apply_installed(*log, item, payload);
      return {};
    case ItemKind::kHardState:
      log->state().term = item.term;
      log->state().vote = item.vote;
      return {};
    case ItemKind::kTruncation:
      apply_truncation(*log, item);
      return {};
    case ItemKind::kConfiguration:  // it belongs to a new log start, which may have been skipped
      if (!log->beyond) log->set_configuration(item.first, Bytes::copy(payload));
      return {};
    case ItemKind::kTrim:
      apply_trim(*log, item, payload);
      return {};
    case ItemKind::kLife:
      apply_life(*log, item);
      return {};
    case ItemKind::kProducers:
      if (!log->beyond) apply_producers(*log, item, payload);
      return {};
    case ItemKind::kMade:
    case ItemKind::kNote:
    case ItemKind::kReminder:
    case ItemKind::kBoot:
    case ItemKind::kImageBegin:
    case ItemKind::kImageReplica:
    case ItemKind::kImageNote:
    case ItemKind::kImageTail:
    case ItemKind::kSeal:
    case ItemKind::kSummary:
    case ItemKind::kDigest:
    case ItemKind::kEnd:
      break;
  }
  table_.set_fault(item.uid, "journal: " + item_name(item) + " is not supported by this build");
  return {};
}

Result<void> Redo::apply_made(const Item& item, ByteView payload) {
  if (item.uid.value == 0)
    return Error{Code::kUnsupported, "journal: a replica is created with uid 0"};
  auto made = decode_made(payload);
  if (!made.ok() || made->spec.uid != item.uid) {
    table_.set_fault(item.uid, "journal: malformed replica creation record");
    return {};
  }
  if (ReplicaLog* log = table_.find(item.uid)) {
    if (log->in_service()) {
      table_.set_fault(item.uid, "journal: the replica is created a second time");
    } else {  // its first sign was damage
      log->state().spec = made->spec;
    }
    return {};
  }
  table_.add(made->spec).set_configuration(Index{0}, made->configuration);
  return {};
}

void Redo::apply_entries(ReplicaLog& log, const Item& item, ByteView run) {
  if (!log.in_service()) return;
  if (before_hole_.contains(item.uid))
    check_after_hole(log, item, log.check_run(run, headers_).ok());
  // A base image shows a log without entries that were truncated soon after it; their rounds come
  // again, and then the truncation.
  if (log.beyond || item.first > log.state().last.plus(1)) {
    log.beyond = item.last;
    ReplicaState& state = log.state();
    if (!state.is_short()) return;
    state.had = std::max(state.had, {item.term, item.last});
    return keep_remnants(log, run);
  }
  auto fits = log.check_run(run, headers_);
  if (fits.ok() && (headers_.empty() || headers_.back().index != item.last)) {
    fits = Error{Code::kCorruption, "its last entry is not " + std::to_string(item.last.value)};
  }
  if (!fits.ok()) {
    table_.set_fault(item.uid, "journal: entries do not fit the log: " + fits.error().text);
    return;
  }
  table_.add_run(log, run, headers_, false);
}

void Redo::apply_reference(ReplicaLog& log, const Item& item, ByteView payload) {
  if (!log.in_service()) return;
  auto reference = decode_segment_reference(payload);
  if (!reference.ok()) return table_.set_fault(item.uid, "journal: " + reference.error().text);
  if (before_hole_.contains(item.uid))
    check_after_hole(log, item, item.first == log.state().last.plus(1));
  std::optional<std::vector<uint8_t>> scanned;
  if (log.beyond || item.first > log.state().last.plus(1)) {
    log.beyond = item.last;
    if (!log.state().is_short()) return;  // a truncation follows, as in apply_entries()
    log.state().had = std::max(log.state().had, {item.term, item.last});
    // The journal lost earlier entries, but the segments may have them.
    scanned = summarize_segments(disk_, log, reference->segments);
    if (!scanned) return;
    mark<"store: segments replace entries that the journal lost">();
    reference->summaries = *scanned;
    log.beyond.reset();
  }
  auto applied = apply_segment_reference(*reference, log);
  if (applied.ok() && log.state().last != item.last) {
    applied = Error{Code::kCorruption, "its last entry is not " + std::to_string(item.last.value)};
  }
  if (!applied.ok()) {
    table_.set_fault(item.uid,
                     "journal: a segment reference does not fit the log: " + applied.error().text);
  }
}

// Its entries up to the first one that has lost its header, or a body that this process itself
// needs: all of Raft's state is in headers, and the others have the bodies (ADR 17).
void Redo::apply_damaged(ReplicaLog& log, Item item, ByteView run) {
  const LogEnd end{item.term, item.last};
  LogPoint at = log.end();
  size_t used = 0;
  while (!log.beyond && used < run.size()) {
    const ByteView rest = run.subspan(used);
    auto header = decode_entry_header(rest, log.state().spec.group);
    if (!header.ok() || header->body_bytes > rest.size() - kEntryHeaderBytes) break;
    if (header->index != at.index.plus(1) || header->chain != chain_after(at.chain, *header)) break;
    const ByteView body = rest.subspan(kEntryHeaderBytes, header->body_bytes);
    const bool is_needed = header->kind == EntryKind::kConfiguration ||
                           header->kind == EntryKind::kTrim || header->kind == EntryKind::kMarker ||
                           (header->flags & EntryHeader::kOpensTransaction) != 0;
    if (is_needed && crc32c(body) != header->body_crc) break;
    at.index = header->index;
    at.chain = header->chain;
    used += kEntryHeaderBytes + body.size();
  }
  if (used > 0) {
    ProducerTable producers = log.state().producers;
    item.last = at.index;
    apply_entries(log, item, run.first(used));
    mark_damaged(log, std::move(producers));
  }
  if (!log.in_service() || at.index >= end.last) return;
  lose(log, log.beyond ? item.first : at.index.plus(1), end);
  keep_remnants(log, run.subspan(used));
}

// Where an entry ends is in its header, and that may be what is damaged: any byte may begin one.
void Redo::keep_remnants(ReplicaLog& log, ByteView run) {
  EntryFinder finder;
  finder.add(log.state().spec.group, [&](const EntryView& entry) {
    log.remnants.insert_or_assign(entry.header.index, Bytes::copy(entry.whole));
  });
  finder.search(run);
}

// What a rotten body says of producers is not believed.
void Redo::mark_damaged(ReplicaLog& log, ProducerTable producers) {
  if (!log.in_service()) return;
  for (const EntryHeader& header : headers_) {
    const EntryRef& entry = log.entry(header.index);
    const ByteView body = ByteView(entry.data, entry.bytes).subspan(kEntryHeaderBytes);
    if (crc32c(body) != header.body_crc) {
      log.mark_damaged(header.index);
    } else if (header.kind == EntryKind::kData || header.kind == EntryKind::kMarker) {
      producers.add(header, body);
    }
  }
  log.state().producers = std::move(producers);
}

// Whoever leads sends it again. What is whole behind it counts no more, for its neighbour is not
// known; it is kept until the log goes as far again.
void Redo::lose(ReplicaLog& log, Index first, LogEnd end) {
  found_damage_ = true;
  ReplicaState& state = log.state();
  state.had = std::max({state.had, state.end(), end});
  log.beyond = end.last;
  log.remnants.erase(log.remnants.lower_bound(first), log.remnants.end());
  const Index keep = std::max(first.previous(), state.start.index);
  if (keep >= state.last) return;
  if (auto cut = cut_log(disk_, log, keep); !cut.ok()) {
    table_.set_fault(state.spec.uid, "journal: entries from " + std::to_string(first.value) +
                                         " onward are corrupt: " + cut.error().text);
  }
}

// For whom it voted in that term nobody knows any more: nobody else gets this vote.
void Redo::lose_vote(ReplicaState& state, const RepeatedItem& item) {
  if ((item.kinds & bit_of(ItemKind::kHardState)) == 0) return;
  state.term = item.term;
  state.vote = state.spec.uid;
}

// The log is what the item shows; of all else its replica's own items tell.
void Redo::apply_installed(ReplicaLog& log, const Item& item, ByteView payload) {
  if (!log.in_service()) return;
  auto part = decode_image_replica(payload);
  if (!part.ok() || part->state.spec.uid != item.uid || part->state.last != item.last) {
    table_.set_fault(item.uid, part.ok() ? "journal: segments of another log" : part.error().text);
    return;
  }
  part->state.life = log.state().life;
  part->state.term = log.state().term;
  part->state.vote = log.state().vote;
  part->state.had = std::max(part->state.had, log.state().had);  // until it is as long again
  log.restore(std::move(*part));
  before_hole_.erase(item.uid);
  if (log.state().fault) found_damage_ = true;
}

void Redo::apply_truncation(ReplicaLog& log, const Item& item) {
  if (!log.in_service()) return;
  LogEnd& had = log.state().had;
  had = std::max(had, {item.term, item.last});  // where a start cut it
  Index keep = item.first.value == 0 ? Index{0} : item.first.previous();
  const bool is_of_raft = item.last == Index{};
  if (is_of_raft) log.remnants.erase(log.remnants.upper_bound(keep), log.remnants.end());
  if (keep > log.state().last) {
    if (log.beyond) log.beyond = std::min(*log.beyond, keep);
    return;
  }
  log.beyond.reset();
  if (!is_of_raft) before_hole_.erase(item.uid);  // an earlier start has found the same
  if (auto cut = cut_log(disk_, log, keep); !cut.ok()) {
    table_.set_fault(item.uid, "journal: truncation to entry " + std::to_string(keep.value) + ": " +
                                   cut.error().text);
  }
}

void Redo::apply_trim(ReplicaLog& log, const Item& item, ByteView payload) {
  auto trim = decode_trim_item(item.first, item.term, payload);
  if (!trim.ok()) {
    table_.set_fault(item.uid, trim.error().text);
    return;
  }
  if (!log.in_service()) return;
  auto known = log.point_at(item.first);
  if (known && (known->next_offset != trim->offset || known->chain != trim->chain)) {
    table_.set_fault(item.uid, "journal: a trim to entry " + std::to_string(item.first.value) +
                                   " does not match that entry in the log");
    return;
  }
  // The log may lack the trim entry with its compacted prefix, or configurations and producers from
  // before the new start. Its old segments are still there, and the trim is repeated later.
  if (before_hole_.contains(item.uid) || (log.beyond && log.state().is_short())) {
    if (item.first <= log.state().last) return;
    log.state().had = std::max(log.state().had, {item.term, item.first});
    log.beyond = item.first;
    return;
  }
  if (log.beyond && item.first > log.state().last) {
    return table_.set_fault(item.uid, "journal: entries " +
                                          std::to_string(log.state().last.value + 1) + " to " +
                                          std::to_string(item.first.value) + " are lost");
  }
  log.trim(*trim);
}

void Redo::apply_producers(ReplicaLog& log, const Item& item, ByteView payload) {
  auto producers = ProducerTable::decode(payload);
  if (!producers.ok()) return table_.set_fault(item.uid, "journal: " + producers.error().text);
  log.state().producers = std::move(*producers);
}

void Redo::apply_life(ReplicaLog& log, const Item& item) {
  if (!is_life(item.argument)) {
    table_.set_fault(item.uid, "journal: unknown replica state " + std::to_string(item.argument));
    return;
  }
  log.state().life = static_cast<Life>(item.argument);
  if (log.state().life == Life::kDead) log.clear();
}

void Redo::finish() {
  for (auto& [uid, log] : table_.logs) {
    if (log.beyond && log.in_service() && !log.state().is_short()) {
      table_.set_fault(uid, "journal: entries " + std::to_string(log.state().last.value + 1) +
                                " and later are missing");
    }
    log.beyond.reset();
  }
}

}  // namespace strandlog::store
