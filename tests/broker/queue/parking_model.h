// A window with few slots beside a model that knows every job, on three replicas.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <memory>

#include "store/state/memory_state_store.h"
#include "tests/broker/queue/fill_window.h"
#include "tests/dice.h"

namespace strandlog::broker {

class ParkingModel {
 public:
  using Kind = wire::Acknowledgement::Kind;
  static constexpr int64_t kRetryMs = 5000;

  ParkingModel(uint64_t seed, bool is_ordered, size_t slots)
      : dice_(seed), is_ordered_(is_ordered), slots_(slots) {
    for (Replica& replica : replicas_) restart(replica);
    change_leader();
  }

  Dice& dice() { return dice_; }
  DeliveryWindow& window() { return window_; }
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
    jobs_[offset] = {log_.back()};
  }
  void wait(int64_t ms) {
    now_ms_ += ms;
    window_.set_time(time());
  }
  void change_leader() {
    window_ = DeliveryWindow(stored_, rule(), time());
    wait(0);
    leader().step_down();
    leader_ = dice_.below(replicas_.size());
    window_.use_index(leader());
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
    stored_.forget_changes();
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
      window_.set_limits({.slots = slots_, .demand = 1, .due_jobs = 8, .unsaved_jobs = 600});
      build(leader(), window_.state());
      const bool is_fed =
          window_.next_read({}, log_.empty() ? Offset{} : log_.back().offset.plus(1)).has_value();
      fill_window(window_, log_, 1 + dice_.below(40));
      has_more = window_.release_due() || is_fed || !leader().is_complete(window_.state().schedule);
      window_.mark_read({}, {UINT64_MAX});
      if (leader().unsaved_jobs() >= 600) store();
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
    while (window_.state().first_unfinished() < start_) window_.drop_below(start_);
    store();
  }
  /// From then on, the model no longer checks the order of keys.
  void flip_order() {
    is_ordered_ = !is_ordered_;
    has_flipped_ = true;
    window_.set_rule(rule());
  }
  void revive() {
    for (auto& [offset, job] : jobs_) {
      if (std::exchange(job.is_dead, false)) job.is_revived = true;
    }
    window_.revive({{}, {INT64_MAX}});
    store();
  }

  /// Takes one job and acknowledges it. False if none is available.
  bool work(Kind kind) {
    fill();
    EXPECT_LE(window_.size(), 2 * slots_);
    const bool has_job = window_.may_lock();
    if (has_job) finish(*window_.available().begin(), kind);
    store();
    return has_job;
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
    const QueueCounts counts = window_.counts({});
    ASSERT_EQ(counts.revivable, static_cast<uint64_t>(dead));
    ASSERT_EQ(counts.unfinished(), left() - counts.revivable);
  }

 private:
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
    window_.lock(offset, 1);
    ASSERT_TRUE(window_.acknowledge({{offset, 1, kind}}, 1).ok());
    job.is_accepted = kind == Kind::kAccept;
    job.is_dead = kind == Kind::kReject;
    if (kind == Kind::kRelease) job.retry_ms = now_ms_ + kRetryMs;
    accepted_ += job.is_accepted ? 1 : 0;
  }
  void store() {
    if (!window_.has_changes()) return;
    const bool is_whole = window_.state().size() < 100 && dice_.percent(5);
    const QueueUpdate update = is_whole ? window_.state().whole("q", {}) : window_.changes("q", {});
    stored_.apply(decode_queue_updates(encode_queue_updates({update})).value().at(0));
    window_.forget_changes();
    if (stored_.size() < 100) {
      ASSERT_EQ(stored_.whole("q", {}), window_.state().whole("q", {}));
    }
  }

  Dice dice_;
  bool is_ordered_, has_flipped_ = false;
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
  DeliveryWindow window_{DeliveryState(), {}, {}};
};

}  // namespace strandlog::broker
