#include "store/engine/file_reaper.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kFlushRemovalsTicket = FileReaper::kTicket + 1;
constexpr size_t kMaxRemovalsInFlight = 64;
constexpr size_t kDeadPerStep = 256;

}  // namespace

void FileReaper::on_dead(Uid uid, RoundNumber round) {
  dead_.push_back({uid, round});
  highest_dead_ = std::max(highest_dead_, uid);
  std::erase_if(dropped_, [&](const Dropped& dropped) {
    if (dropped.uid == uid) dropped_bytes_ -= dropped.bytes;
    return dropped.uid == uid;
  });
}

void FileReaper::on_trimmed(ReplicaLog& log, const std::vector<SegmentRange>& before,
                            RoundNumber round) {
  const std::vector<SegmentRange> kept = filer_.ranges(log);
  Dropped dropped{log.state().spec.uid, {}, round};
  for (const SegmentRange& range : before) {
    auto is_it = [&](const SegmentRange& other) { return other.is_in_file_of(range); };
    if (std::any_of(kept.begin(), kept.end(), is_it)) continue;
    dropped.names.push_back({range.first, range.term});
    dropped.bytes += range.bytes;
  }
  if (is_mutant(Mutant::kTrimmedSegmentsStay)) return;
  // A writer that is still busy may create its file after this listing.
  if (log.may_have_strays)
    log.may_have_strays = add_strays(log, before, dropped) || !filer_.idle(dropped.uid);
  dropped_bytes_ += dropped.bytes;
  if (!dropped.names.empty()) dropped_.push_back(std::move(dropped));
}

// A truncation or a crash leaves files that no list of segments names.
bool FileReaper::add_strays(const ReplicaLog& log, std::vector<SegmentRange> known,
                            Dropped& dropped) {
  const auto names = disk_.list(segment_directory(dropped.uid));
  if (!names.ok()) return names.error().code != Code::kNotFound;
  for (const SegmentRange& range : filer_.ranges(log)) known.push_back(range);
  std::set<std::pair<Index, Term>> files;
  for (const SegmentRange& range : known) files.emplace(range.first, range.term);
  bool are_left = false;
  for (const std::string& text : *names) {
    const auto name = parse_segment_file_name(text);
    if (!name || files.contains({name->first, name->term})) continue;
    if (name->first <= log.state().start.index && !rewriter_.writes(dropped.uid, *name)) {
      dropped.names.push_back(*name);
    } else {
      are_left = true;
    }
  }
  return are_left;
}

void FileReaper::look_for_dropped(RoundNumber durable) {
  if (not_looked_at_.empty()) return;
  const Uid uid = not_looked_at_.front();
  not_looked_at_.pop_front();
  const ReplicaLog* log = table_.find(uid);
  if (!log || !log->in_service()) return;
  // A trim of this process has looked already, and its files must wait for their own round.
  if (std::ranges::count(dropped_, uid, &Dropped::uid) > 0) return;
  Dropped dropped{uid, {}, durable};
  add_strays(*log, {}, dropped);
  if (!dropped.names.empty()) dropped_.push_back(std::move(dropped));
}

void FileReaper::step(RoundNumber durable, RoundNumber older_image) {
  remove_dead(durable);
  remove_dropped(older_image);
  submit_removals();
  forget_removed();
}

void FileReaper::remove_dead(RoundNumber durable) {
  for (size_t left = std::min(dead_.size(), kDeadPerStep); left > 0; --left) {
    const Dead dead = dead_.front();
    dead_.pop_front();
    if (dead.round <= durable) filer_.give_up(dead.uid);  // what the disk had no room for
    if (dead.round <= durable && filer_.idle(dead.uid) && !reads_.uses(dead.uid) &&
        rewriter_.uid() != dead.uid) {
      remove_directory(dead.uid);
    } else {
      dead_.push_back(dead);
    }
  }
}

void FileReaper::remove_directory(Uid uid) {
  filer_.forget(uid);
  being_removed_.push_back(uid);
  const auto names = disk_.list(segment_directory(uid));
  if (!names.ok()) return;  // it never had a segment
  for (const std::string& name : *names) to_remove_.push_back(segment_directory(uid) + "/" + name);
  to_remove_.push_back(segment_directory(uid));
}

void FileReaper::remove_dropped(RoundNumber older_image) {
  while (!dropped_.empty() && dropped_.front().round <= older_image) {
    const Dropped& first = dropped_.front();
    auto is_used = [&](const SegmentName& name) {
      return filer_.writes(first.uid, name.first, name.term) || reads_.uses(first.uid, name);
    };
    if (std::any_of(first.names.begin(), first.names.end(), is_used)) return;
    for (const SegmentName& name : first.names)
      to_remove_.push_back(segment_file_path(first.uid, name));
    mark<"store: segments that a trim dropped are removed">();
    dropped_bytes_ -= first.bytes;
    dropped_.pop_front();
  }
}

// A log may have thousands of segments. All at once, they would delay the disk's other work.
void FileReaper::submit_removals() {
  for (; removing_ < kMaxRemovalsInFlight && !to_remove_.empty(); ++removing_) {
    DiskOp op;
    op.kind = DiskOp::Kind::kRemove;
    op.lane = DiskOp::Lane::kBackground;
    op.ticket = kTicket;
    op.path = std::move(to_remove_.front());
    to_remove_.pop_front();
    disk_.submit(std::move(op));
  }
}

// A forgotten replica's files would stay forever if a crash brought them back, so the removal of
// its directory is made durable first.
void FileReaper::forget_removed() {
  if (!forgets_dead_) return;
  if (!being_removed_.empty() && being_flushed_.empty() && to_remove_.empty()) {
    being_flushed_.swap(being_removed_);
    DiskOp op;
    op.kind = DiskOp::Kind::kFlushDirectory;
    op.lane = DiskOp::Lane::kBackground;  // after the removals
    op.ticket = kFlushRemovalsTicket;
    op.path = kSegmentsDirectory;
    disk_.submit(std::move(op));
  }
  std::erase_if(removed_, [this](Uid uid) {
    if (uid == highest_dead_) return false;
    table_.erase(uid);
    ++forgotten_;
    return true;
  });
}

void FileReaper::on_done(const DiskDone& done) {
  if (done.ticket != kFlushRemovalsTicket) {
    --removing_;
    if (!done.result.ok() && done.result.error().code != Code::kNotFound)
      LOG(kWarn, "segment not removed", kv("reason", done.result.error().text));
    return;
  }
  for (const Uid uid : std::exchange(being_flushed_, {})) {
    const auto left = disk_.list(segment_directory(uid));
    const bool is_gone = !left.ok() && left.error().code == Code::kNotFound;
    if (done.result.ok() && is_gone) removed_.push_back(uid);
  }
}

}  // namespace strandlog::store
