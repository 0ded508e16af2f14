// KeyIndexer: how the index and the tail follow the log's changes.
#include "broker/keys/key_indexer.h"

#include <algorithm>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/key_checks.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kAwaitLogStartMs = 2000;
}  // namespace

KeyIndexer::~KeyIndexer() { suspend(); }

void KeyIndexer::suspend() {
  scan_.reset();
  merge_.reset();
  reserve(scan_reservation_, 0);
  reserve(merge_reservation_, 0);
  tail_.restart({});
  tail_term_ = {};
  count_tail();
}

void KeyIndexer::discard() {
  suspend();
  if (index_) index_->discard();
  index_.reset();
  read_to_.reset();
  start_fell_at_.reset();
  is_building_ = true;
  must_rebuild_ = false;
}

void KeyIndexer::rebuild(const Error& why) {
  on_failure(why);
  must_rebuild_ = true;
  context_.changed.insert(uid_);
}

void KeyIndexer::on_failure(const Error& error) {
  const Replica* replica = context_.replicas.find(uid_);
  if (replica == nullptr) return;
  context_.reporter.conditions().raise(
      condition_kind("key-index-failing"),
      "cannot keep the index of keys of " + replica->spec.topic_name + "/" +
          std::to_string(replica->spec.partition) + ": " + error.text);
}

bool KeyIndexer::reserve(uint64_t& share, uint64_t bytes) {
  context_.reserved_bytes -= std::exchange(share, 0);
  if (bytes > 0 && context_.reserved_bytes + bytes > context_.room_bytes) return false;
  context_.reserved_bytes += share = bytes;
  return true;
}

// After a forced recovery, the log may lack entries that were committed.
bool KeyIndexer::has_diverged(const Replica& replica, const wire::KeyPlacement& placement) const {
  const KeyHead& head = index_->head();
  return head.placement != placement ||
         (head.last_index > replica.stored->start.index &&
          context_.store.term_at(uid_, head.last_index) != head.last_term);
}

bool KeyIndexer::follow(Replica& replica, const CatalogTopic& topic) {
  const wire::KeyPlacement placement = key_placement_of(topic);
  const bool is_restored = is_being_restored(topic);
  if (must_rebuild_ || is_restored) discard();
  bool is_usable = replica.group != nullptr && !replica.stored->is_short() && !is_restored &&
                   context_.state_store.abandoned().empty();
  if (is_usable && index_ && has_diverged(replica, placement)) {
    is_usable = context_.is_catalog_current();
    if (is_usable) discard();
  }
  is_usable = is_usable && follow_start(replica);
  if (!is_usable) {
    suspend();
    replica.indexed_to.reset();
    replica.is_indexing = !is_restored;
    return false;
  }
  follow_prefix(replica);
  if (!index_) {
    const Offset start = context_.replicas.log_start(replica);
    const std::string machine = std::string(KeyIndex::kMachinePrefix) +
                                std::to_string(context_.store.boot_id().value) + "-" +
                                std::to_string(++context_.last_machine);
    index_ =
        std::make_unique<KeyIndex>(context_.state_store, KeyRows{context_.state_reader, machine},
                                   KeyHead{uid_, placement, start, start, {}, {}, prefix_version_});
  }
  follow_tail(replica);
  replica.indexed_to = index_->head().end;
  return true;
}

// After a restart, the start is lower until the catalog and the commit index are known again. It
// falls for good when a new replica gets the compacted prefix.
bool KeyIndexer::follow_start(const Replica& replica) {
  const Offset start = context_.replicas.log_start(replica);
  if (!index_ || start >= index_->head().begin) {
    start_fell_at_.reset();
    if (!index_ || start == index_->head().begin) return true;
    if (replica.leads()) report_deleted_ids(replica, start);
    index_->drop_below(start);
    context_.changed.insert(uid_);
    return true;
  }
  if (!start_fell_at_ || !context_.is_catalog_current() || !replica.is_caught_up())
    start_fell_at_ = context_.turn.now;
  if (context_.turn.now < start_fell_at_->plus_ms(kAwaitLogStartMs)) return false;
  discard();
  return true;
}

// Compaction removes a tombstone after its key's values. An index that it has overtaken may have
// such a value, and would never see the tombstone.
void KeyIndexer::follow_prefix(const Replica& replica) {
  if (prefix_ != replica.stored->prefix) {
    prefix_ = replica.stored->prefix;
    prefix_version_ =
        prefix_ ? std::ranges::max(prefix_->parts, {}, &store::CompactedPrefix::Part::index).index
                : Index{};
  }
  if (!index_ || index_->head().prefix_version == prefix_version_) return;
  const Offset end = prefix_ ? prefix_->parts.back().end : Offset{};
  if (index_->head().end < end) return discard();
  scan_.reset();
  index_->set_prefix(prefix_version_, end);
  context_.changed.insert(uid_);
}

// Below the local start, the log no longer lists the aborted transactions.
void KeyIndexer::follow_tail(const Replica& replica) {
  const Term term = replica.leads() ? replica.group->term() : Term{};
  const store::ReplicaState& log = *replica.stored;
  if (term != tail_term_ || (term != Term{} && tail_.end() != log.next_offset)) {
    tail_.restart(term == Term{} ? Offset{} : log.next_offset);
    if (term != tail_term_) check_ = {};
    fill_again_ = {};
    oversized_from_.reset();
    tail_term_ = term;
    context_.changed.insert(uid_);
  }
  tail_.drop_below(std::max(index_->head().end, log.start.offset));
  count_tail();
}

void KeyIndexer::count_tail() {
  context_.tail_bytes +=
      tail_.memory_bytes() - std::exchange(counted_tail_bytes_, tail_.memory_bytes());
}

void KeyIndexer::on_append(KeyedBatch batch) {
  if (tail_term_ == Term{} || batch.base != tail_.end()) return;
  tail_.append(std::move(batch));
  count_tail();
}

void KeyIndexer::shrink_tail(size_t bytes) {
  while (tail_.memory_bytes() > bytes) tail_.drop_below(tail_.batches().front().end);
  count_tail();
  context_.changed.insert(uid_);
}

std::optional<bool> KeyIndexer::verdict(const Replica& leader, Index since) {
  if (check_.first != since) check_ = {since, leader.stored->next_offset};
  if (index_->head().has_misplaced_key()) return true;
  return index_->head().end >= check_.second ? std::optional(false) : std::nullopt;
}

void KeyIndexer::report_deleted_ids(const Replica& replica, Offset start) const {
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  if (topic == nullptr) return;
  const int64_t since_ms = context_.turn.append_ms() - message_id_window_ms(*topic);
  const bool has_ids =
      (start > index_->head().end && tail_.has_ids()) ||
      std::ranges::any_of(index_->head().runs, [&](const KeyRun& run) {
        return run.begin < start && run.newest_id_ms > std::max<int64_t>(since_ms, 0);
      });
  const auto deleted =
      has_ids ? context_.replicas.trim_gate().times_below(replica, start) : std::nullopt;
  if (deleted && deleted->appended_ms > since_ms)
    context_.reporter.tell_of(uid_, events::kMessageIdsDeleted, {kv("start", start)});
}

}  // namespace strandlog::broker
