// A window with few slots against a model that knows every job, through changes of its leader.
#include <gtest/gtest.h>

#include "tests/broker/queue/fill_window.h"
#include "tests/dice.h"

namespace strandlog::broker {
namespace {

class ParkingModel {
 public:
  using Kind = wire::Acknowledgement::Kind;
  static constexpr int64_t kRetryMs = 5000;

  ParkingModel(uint64_t seed, bool is_ordered, size_t slots)
      : dice_(seed), is_ordered_(is_ordered), slots_(slots) {
    change_leader();
  }

  Dice& dice() { return dice_; }
  DeliveryWindow& window() { return window_; }
  size_t left() const { return log_.size() - accepted_; }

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
    window_.extend();
    wait(0);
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
    window_.set_limits({.slots = slots_, .demand = 1});
    fill_window(window_, log_, 1 + dice_.below(40));
    EXPECT_LE(window_.size(), slots_);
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
  DeliveryWindow window_{DeliveryState(), {}, {}};
};

void run_parking_model(uint64_t seed, bool is_ordered, bool flips) {
  using enum wire::Acknowledgement::Kind;
  ParkingModel model(seed, is_ordered, 64);
  Dice& dice = model.dice();
  for (int step = 0; step < 150 && !testing::Test::HasFailure(); ++step) {
    for (uint64_t left = dice.below(8); left > 0; --left) {
      model.append(dice.percent(5) ? dice.below(2000) : 0, dice.percent(30) ? 0 : 1 + dice.below(5),
                   dice.percent(30) ? dice.between(1, 60'000) : 0);
    }
    model.wait(dice.between(0, 500));
    if (dice.percent(10)) model.change_leader();
    if (flips && dice.percent(5)) model.flip_order();
    // A revived job waits for the retry of a later job of its key, which the model does not know.
    if ((!is_ordered || flips) && dice.percent(5)) model.revive();
    if (dice.percent(30)) continue;
    while (!testing::Test::HasFailure() && model.work(dice.percent(70)   ? kAccept
                                                      : dice.percent(70) ? kRelease
                                                                         : kReject)) {
    }
    if (flips || model.window().size() == 64) continue;
    model.expect_none_due();
    model.expect_counts();
  }
  model.revive();
  for (int step = 0; step < 20 && !testing::Test::HasFailure(); ++step) {
    model.wait(10'000);
    while (!testing::Test::HasFailure() && model.work(kAccept)) {
    }
  }
  EXPECT_EQ(model.left(), 0U);
  EXPECT_EQ(model.window().state().size(), 0U);
}

TEST(Parking, EveryJobRunsWhenItIsDueAndIsAcceptedOnce) {
  for (uint64_t seed = 0; seed < 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    run_parking_model(seed, seed % 3 == 1, seed % 3 == 2);
  }
}

TEST(Parking, SpansAreJoinedAtTheirLimitAndLoseNothing) {
  ParkingModel model(1, false, 64);
  for (size_t job = 0; job < ParkedSpans::kMaxSpans + 1500; ++job)
    model.append(2000, 0, model.dice().between(100'000, 10'000'000));
  ASSERT_FALSE(model.work(ParkingModel::Kind::kAccept));
  EXPECT_EQ(model.window().state().size(), ParkedSpans::kMaxSpans);

  for (int step = 0; step < 101 && !HasFailure(); ++step) {
    model.wait(100'000);
    if (step % 10 == 0) model.change_leader();
    while (!HasFailure() && model.work(ParkingModel::Kind::kAccept)) {
    }
    model.expect_none_due();
    ASSERT_LE(model.window().state().spans.all().size(), ParkedSpans::kMaxSpans + 64);
  }
  EXPECT_EQ(model.left(), 0U);
}

TEST(Parking, AtTheLimitNewJobsStillFillAShortSpan) {
  ParkedSpans spans;
  const uint64_t full = ParkedSpans::kMaxSpans * 1024;
  for (uint64_t offset = 0; offset < full; offset += 1024) {
    spans.park({{offset}, 0, 100}, false);
    spans.park({{offset + 1023}, 0, 100}, false);
  }

  for (uint64_t offset = full; offset < full + 10; ++offset) spans.park({{offset}, 0, 100}, false);

  EXPECT_EQ(spans.all().size(), ParkedSpans::kMaxSpans);
  EXPECT_EQ(spans.all().rbegin()->second.count, 10U);
}

TEST(Parking, RetriesOfAnOutageShareTheirRanges) {
  ParkingModel model(1, false, 64);
  for (int job = 0; job < 5000; ++job) model.append(0, 0, 0);
  for (int job = 0; model.work(ParkingModel::Kind::kRelease); ++job) model.wait(job % 2);

  EXPECT_EQ(model.window().counts({}).delayed, 5000U);
  EXPECT_LT(model.window().state().size(), 40U);
}

}  // namespace
}  // namespace strandlog::broker
