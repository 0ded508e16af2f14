// ShardStore: saving the indexes of segments that are not full, after a scan and at a clean stop.
#include <algorithm>

#include "base/mark.h"
#include "store/engine/shard_store.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kLongReplayBytes = 4u << 20;

}  // namespace

// Behind a segment's recorded end lie entries that a truncation or a crash has left there. A start
// from the older checkpoint, or the repair of a journal, may still read them.
bool ShardStore::may_overwrite_behind_segments(const ReplicaLog& log) const {
  return older_image_ >= std::max({boot_round_, log.cut_in, damaged_until_}) &&
         !log.state().is_short() && log.remnants.empty();
}

void ShardStore::save_scanned_indexes() {
  for (const SegmentReads::Scanned& one : reads_.take_scanned_segments()) {
    if (IndexSaver::is_worth_it(one.range)) unsaved_.insert_or_assign({one.uid, one.range}, one);
  }
  while (!unsaved_.empty() && index_saver_.has_room()) {
    auto next = unsaved_.extract(unsaved_.begin());
    const auto [uid, range, ends_file] = next.mapped();
    const ReplicaLog* log = table_.find(uid);
    if (log == nullptr || !log->in_service() || space_is_short()) continue;
    const auto listed =
        std::ranges::lower_bound(log->segments(), range.first, {}, &SegmentRange::first);
    if (listed == log->segments().end() || *listed != range ||
        filer_.writes(uid, range.first, range.term))
      continue;
    if (!ends_file && !may_overwrite_behind_segments(*log)) {
      unsaved_until_checkpoint_.insert(std::move(next));
    } else if (const SegmentIndex* index = reads_.index_of(uid, range);
               index != nullptr && !index->has_damage()) {
      mark<"store: the index of a scanned segment is saved">();
      index_saver_.save(uid, range, *index);
    }
  }
}

// The checkpoint comes first: an index counts only for the end that the next start finds.
bool ShardStore::wind_down() {
  if (failed_ || space_is_short()) return true;
  if (writing() || dirty() || !direct_.held().empty() ||
      checkpoint_.phase() != Checkpoint::Phase::kIdle)
    return false;
  const auto has_long_segment = [this](const auto& one) {
    const SegmentWriter* writer = filer_.writer(one.first);
    return writer != nullptr && IndexSaver::is_worth_it(writer->taken());
  };
  const bool is_worth_a_checkpoint = bytes_since_checkpoint_ >= kLongReplayBytes ||
                                     (bytes_since_checkpoint_ >= kPieceBytes &&
                                      std::ranges::any_of(table_.logs, has_long_segment));
  if (is_worth_a_checkpoint && newest_image_ >= damaged_until_) {
    mark<"store: a clean stop takes a checkpoint">();
    begin_checkpoint();
    background();
    return false;
  }
  for (auto next = table_.logs.upper_bound(indexed_until_); next != table_.logs.end(); ++next) {
    const auto& [uid, log] = *next;
    if (log.in_service() && has_long_segment(*next)) {
      const SegmentWriter* writer = filer_.writer(uid);
      if (!index_saver_.has_room()) return false;
      if (writer->idle()) index_saver_.save(uid, writer->taken(), writer->index());
    }
    indexed_until_ = uid;
  }
  return index_saver_.is_idle();
}

}  // namespace strandlog::store
