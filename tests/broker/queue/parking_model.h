// A window with few slots beside a model that knows every job, on three replicas.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <memory>

#include "store/state/memory_state_store.h"
#include "tests/broker/queue/fill_window.h"
#include "tests/broker/queue/stored_log.h"
#include "tests/dice.h"

namespace strandlog::broker {

class ParkingModel {
 public:
  using Kind = wire::Acknowledgement::Kind;
  static constexpr int64_t kRetryMs = 5000;

  ParkingModel(uint64_t seed, bool is_ordered, size_t slots, bool is_paged = true)
      : dice_(seed), is_ordered_(is_ordered), is_paged_(is_paged), slots_(slots) {
    for (Replica& replica : replicas_) restart(replica);
    change_leader();
  }

  Dice& dice() { return dice_; }
  DeliveryWindow& window() { return *window_; }
  size_t left() const { return jobs_.size() - accepted_; }
  /// The records that the replicas have read for their indexes.
  size_t indexed_records() const { return indexed_records_; }
  uint64_t stored_bytes() const {
    uint64_t bytes = 0;
    for (const Replica& replica : replicas_) bytes += replica.index->stored_bytes();
    return bytes;
  }

  void append(uint64_t gap, uint64_t key, int64_t delay_ms) {
    const Offset offset = log_.empty() ? Offset{} : log_.back().offset.plus(1 + gap);
    log_.push_back({offset, key, delay_ms == 0 ? 0 : now_ms_ + delay_ms});
    log_.back().priority = static_cast<uint8_t>((offset.value + key) % wire::kPriorities);
    jobs_[offset] = {log_.back()};
  }
  void wait(int64_t ms) {
    now_ms_ += ms;
    window_->set_time(time());
  }
  void change_leader() {
    stored_ = entries_.load();
    window_.emplace(stored_, rule(), time());
    window_->stored_state().use_cache(&cache_, kSizes.page_rows);
    if (is_paged_) begin_paging();
    wait(0);
    leader().step_down();
    leader_ = dice_.below(replicas_.size());
    window_->use_index(leader());
  }
  /// As when the feature level rises.
  void begin_paging() {
    is_paged_ = true;
    if (window_->state().is_paged) return;
    window_->stored_state().begin_paging();
    store(true);
  }
  /// Stores the later jobs of the log in spans, as feature levels 15 to 21 did, and elects a
  /// leader. Requires that the window has read nothing.
  void park_in_spans() {
    std::vector<ParkedSpan> spans;
    for (const QueuedRecord& record : log_) {
      const int64_t due_ms = record.not_before_ms;
      if (due_ms <= now_ms_ + 2000 || (is_ordered_ && record.key != 0)) continue;
      if (spans.empty() || dice_.percent(10))
        spans.push_back({record.offset, {}, 0, due_ms, due_ms, is_ordered_});
      ParkedSpan& span = spans.back();
      span = {span.begin,
              record.offset.plus(1),
              span.count + 1,
              std::min(span.first_ms, due_ms),
              std::max(span.last_ms, due_ms),
              is_ordered_};
      stored_.assign({record.offset, record.offset.plus(1)});
    }
    stored_.is_extended = true;
    stored_.spans.apply(0, spans);
    entries_.snapshot(stored_);
    change_leader();
  }
  /// Each replica follows the committed state, with this chance.
  void follow(int percent = 100) {
    for (Replica& replica : replicas_) {
      if (!dice_.percent(percent)) continue;
      if (replica.index.get() == &leader()) {
        save(leader());
      } else {
        build(*replica.index, stored_);
      }
    }
  }
  /// A follower crashes, or loses its state store.
  void crash_follower(bool loses_rows) {
    Replica& replica = replicas_.at((leader_ + 1) % replicas_.size());
    if (loses_rows) replica.index->discard();
    replica.store.crash(dice_);
    restart(replica);
  }
  /// The leader reads and releases, and commits nothing.
  void fill() {
    for (bool has_more = true; has_more;) {
      window_->set_limits({.slots = slots_, .demand = 1, .due_jobs = 8, .unsaved_jobs = 600});
      build(leader(), window_->state());
      const bool is_fed =
          window_->next_read({}, log_.empty() ? Offset{} : log_.back().offset.plus(1)).has_value();
      fill_window(*window_, log_, 1 + dice_.below(40));
      has_more =
          window_->work_on_pages() || is_fed || !leader().is_complete(window_->state().schedule);
      window_->mark_read({}, {UINT64_MAX});
      if (leader().unsaved_jobs() >= 600) store();
    }
    ASSERT_TRUE(cache_.spill().ok());
    if (dice_.percent(10)) {
      ASSERT_EQ(window_->find_broken_invariant(), std::nullopt);
    }
  }
  void compact_first() {
    jobs_.erase(log_.front().offset);
    log_.erase(log_.begin());
  }
  /// Deletes the first records.
  void trim(size_t records) {
    records = std::min(records, log_.size() - 1);
    start_ = log_[records].offset;
    log_.erase(log_.begin(), log_.begin() + static_cast<int64_t>(records));
    while (jobs_.begin()->first < start_)
      accepted_ -= jobs_.extract(jobs_.begin()).mapped().is_accepted ? 1 : 0;
    while (window_->state().first_unfinished() < start_) window_->drop_below(start_);
    store();
  }
  /// From then on, the model no longer checks the order of keys.
  void flip_order() {
    is_ordered_ = !is_ordered_;
    has_flipped_ = true;
    window_->set_rule(rule());
  }
  void flip_priorities() {
    has_priorities_ = is_paged_ && !has_priorities_;
    window_->set_rule(rule());
  }
  /// Cancels a random job, or makes it due.
  void change_job(bool cancels) {
    if (!is_paged_ || jobs_.empty()) return;
    auto& [offset, job] =
        *std::next(jobs_.begin(), static_cast<int64_t>(dice_.below(jobs_.size())));
    DeliveryWindow::JobSearch search;
    std::optional<wire::FoundJob> found;
    for (int steps = 0; !found; ++steps) {
      ASSERT_LT(steps, 20) << "job " << offset.value << " is never found";
      found = cancels ? window_->cancel(offset, search) : window_->make_due(offset, search);
      fill();
    }
    ASSERT_EQ(found == wire::FoundJob::kFinished, job.is_accepted || job.is_dead) << offset.value;
    if (cancels && !std::exchange(job.is_accepted, true)) ++accepted_;
    if (cancels) job.is_dead = false;
    if (found != wire::FoundJob::kFinished) job.record.not_before_ms = job.retry_ms = 0;
    store();
  }
  void revive() {
    for (auto& [offset, job] : jobs_) {
      if (std::exchange(job.is_dead, false)) job.is_revived = true;
    }
    window_->revive({{}, {INT64_MAX}});
    store();
  }

  /// Takes one job and acknowledges it. False if none is available.
  bool work(Kind kind) {
    fill();
    EXPECT_LE(window_->slots().size(), 2 * slots_);
    const bool has_job = window_->may_lock();
    if (has_job) finish(first_available(), kind);
    store();
    return has_job;
  }

  Offset first_available() const {
    uint8_t priority = wire::kPriorities - 1;
    while (window_->slots().available(priority).empty()) --priority;
    return *window_->slots().available(priority).begin();
  }

  void expect_none_due() const {
    std::set<uint64_t> keys;
    for (const auto& [offset, job] : jobs_) {
      if (job.is_accepted || job.is_dead) continue;
      const bool has_turn =
          !is_ordered_ || job.record.key == 0 || keys.insert(job.record.key).second;
      const int64_t due_ms = std::max(job.record.not_before_ms, job.retry_ms + kRetryMs / 8);
      ASSERT_FALSE(has_turn && due_ms <= now_ms_) << "job " << offset.value << " is held up";
    }
  }
  void expect_counts() const {
    const auto dead =
        std::ranges::count_if(jobs_, [](const auto& one) { return one.second.is_dead; });
    const QueueCounts counts = window_->counts({});
    ASSERT_EQ(counts.revivable, static_cast<uint64_t>(dead));
    ASSERT_EQ(counts.unfinished(), left() - counts.revivable);
  }

 private:
  static constexpr QueueSizes kSizes{.page_rows = 8, .inline_bytes = 40, .entry_bytes = 300};

  struct Job {
    QueuedRecord record;
    int64_t retry_ms = 0;
    bool is_accepted = false, is_dead = false, is_revived = false;
  };

  struct Replica {
    store::MemoryStateStore store;
    std::unique_ptr<JobIndex> index;
  };

  JobIndex& leader() { return *replicas_.at(leader_).index; }
  void restart(Replica& replica) {
    replica.index = std::make_unique<JobIndex>(
        replica.store, [this] { return ++last_id_; }, Uid{1}, "q");
    for (const auto& [machine, head] : JobIndex::find_saved(replica.store))
      replica.index->open(machine, head);
  }
  void save(JobIndex& index) {
    while (index.save(stored_.schedule, {}).value()) {
    }
  }
  void build(JobIndex& index, const DeliveryState& state) {
    while (index.load()) {
    }
    index.follow(state.schedule);
    while (const auto from = index.next_read(state, start_)) {
      const std::span rest(std::ranges::lower_bound(log_, *from, {}, &QueuedRecord::offset),
                           log_.end());
      const size_t count = std::min<size_t>(rest.size(), 1 + dice_.below(40));
      index.add(
          {*from, count < rest.size() ? rest[count].offset : Offset{UINT64_MAX}, rest.first(count)},
          state);
      indexed_records_ += count;
    }
    if (!index.leads() || index.unsaved_jobs() >= 600) save(index);
    ASSERT_FALSE(index.take_failure());
  }
  QueueTime time() const { return {Time{}.plus_ms(now_ms_), now_ms_}; }
  QueueRule rule() const {
    return queue_rule_of({{wire::kQueueKeyOrder, is_ordered_ ? "true" : "false"},
                          {wire::kQueuePriorities, has_priorities_ ? "true" : "false"},
                          {wire::kQueueDeliveryLimit, "1000"},
                          {wire::kQueueRetryDelays, std::to_string(kRetryMs)}});
  }
  void finish(Offset offset, Kind kind) {
    Job& job = jobs_.at(offset);
    ASSERT_FALSE(job.is_accepted || job.is_dead) << "job " << offset.value << " has returned";
    ASSERT_LE(std::max(job.record.not_before_ms, job.retry_ms), now_ms_) << "it is too early";
    if (is_ordered_ && !has_flipped_ && job.record.key != 0 && !job.is_revived) {
      ASSERT_TRUE(std::none_of(jobs_.begin(), jobs_.find(offset),
                               [&](const auto& one) {
                                 const Job& other = one.second;
                                 return other.record.key == job.record.key && !other.is_accepted &&
                                        !other.is_dead && !other.is_revived;
                               }))
          << "job " << offset.value << " has overtaken its key";
    }
    window_->lock(offset, 1);
    ASSERT_TRUE(window_->acknowledge({{offset, 1, kind}}, 1).ok());
    job.is_accepted = kind == Kind::kAccept;
    job.is_dead = kind == Kind::kReject;
    if (kind == Kind::kRelease) job.retry_ms = now_ms_ + kRetryMs;
    accepted_ += job.is_accepted ? 1 : 0;
  }
  void store(bool is_whole = false) {
    DeliveryState& state = window_->stored_state();
    if (!state.has_changes() && !is_whole) return;
    if (is_whole || dice_.percent(2)) {
      entries_.snapshot(state);
      stored_ = entries_.load();
    } else {
      stored_.apply(
          decode_queue_updates(encode_queue_updates({state.changes("q", {})})).value().at(0));
      entries_.change(state);
    }
    if (stored_.row_count() >= 100) return;
    const auto without_pages = [](QueueUpdate whole) {
      if (whole.paging) whole.paging->pages = {};
      if (!whole.paging) whole.extension->dead.clear();
      return whole;
    };
    ASSERT_EQ(without_pages(stored_.whole("q", {})), without_pages(state.whole("q", {})));
    if (!state.is_paged) {
      ASSERT_EQ(stored_.dead_jobs.jobs(), state.dead_jobs.jobs());
    }
    for (size_t part = 0; state.is_paged && part < kPagedParts; ++part)
      ASSERT_EQ(single_rows(stored_.paged(part)), single_rows(state.paged(part)));
  }

  Dice dice_;
  bool is_ordered_, is_paged_, has_flipped_ = false, has_priorities_ = false;
  const size_t slots_;
  int64_t now_ms_ = 1'000'000;
  std::vector<QueuedRecord> log_;
  std::map<Offset, Job> jobs_;
  size_t accepted_ = 0;
  DeliveryState stored_;
  Offset start_;
  std::array<Replica, 3> replicas_;
  size_t leader_ = 0, indexed_records_ = 0;
  uint64_t last_id_ = 0;
  StoredLog entries_{kSizes};
  store::MemoryStateStore cached_pages_;
  PageCache cache_{cached_pages_, 1, 100};
  std::optional<DeliveryWindow> window_;
};

}  // namespace strandlog::broker
