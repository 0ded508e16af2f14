// The fixture of the directed tests of a DeliveryWindow.
#pragma once

#include <gtest/gtest.h>

#include "store/state/memory_state_store.h"
#include "tests/broker/queue/fill_window.h"

namespace strandlog::broker {

class DeliveryWindowTest : public testing::Test {
 protected:
  using enum wire::Acknowledgement::Kind;
  using Offsets = std::vector<uint64_t>;

  DeliveryWindowTest() { window_.emplace(DeliveryState(), QueueRule{}, QueueTime{}); }
  void TearDown() override { EXPECT_EQ(window_->find_broken_invariant(), std::nullopt); }

  /// As a new leader, of a log whose records have these keys.
  void open(const SettingMap& configs, const Offsets& keys) {
    rule_ = queue_rule_of(configs);
    log_.clear();
    for (uint64_t offset = 0; offset < keys.size(); ++offset)
      log_.push_back({{offset}, keys[offset]});
    elect({});
    wait(0);
  }
  void elect(std::optional<Offset> inherited_end = {}) {
    DeliveryState state = window_->state();
    if (!state.is_paged) state.begin_paging();
    window_.emplace(std::move(state), rule_, QueueTime{Time{}.plus_ms(now_ms_), now_ms_},
                    inherited_end.value_or(Offset{}));
    if (index_) window_->use_index(*index_);
  }
  void use_index() {
    index_.emplace(
        store_, [this] { return ++last_id_; }, Uid{1}, "q");
    window_->use_index(*index_);
  }
  void move_to_another_cluster() {
    DeliveryState copy = import_delivery(export_delivery(window_->state())).value();
    window_.emplace(std::move(copy), rule_, QueueTime{Time{}.plus_ms(now_ms_), now_ms_});
  }
  void append(const QueuedRecord& record) {
    log_.push_back(record);
    fill();
  }
  void fill() {
    do {
      fill_window(*window_, log_, 100, find_replaced_);
    } while (window_->work_on_pages());
    window_->mark_read({}, {UINT64_MAX});
    fill_window(*window_, log_, 100, find_replaced_);
  }
  void wait(int64_t ms) {
    now_ms_ += ms;
    window_->set_time({Time{}.plus_ms(now_ms_), now_ms_});
    fill();
  }
  Offsets take(DeliveryWindow::Member member = 1) {
    Offsets taken;
    while (window_->may_lock()) {
      const auto choice = window_->shares().choose(window_->priorities_with_jobs({}));
      taken.push_back(window_->slots().available(choice->priority).begin()->value);
      deliveries_ = window_->lock({taken.back()}, member);
    }
    return taken;
  }
  bool acknowledge(uint64_t offset, wire::Acknowledgement::Kind kind) {
    return window_->acknowledge({{{offset}, 1, kind}}, 1).ok();
  }
  wire::FoundJob cancel(uint64_t offset) { return change(offset, &DeliveryWindow::cancel); }
  wire::FoundJob make_due(uint64_t offset) { return change(offset, &DeliveryWindow::make_due); }

  store::MemoryStateStore store_;
  std::optional<JobIndex> index_;
  std::optional<DeliveryWindow> window_;
  DeliveryWindow::FindReplaced find_replaced_;
  std::vector<QueuedRecord> log_;
  int64_t now_ms_ = 0;
  int deliveries_ = 0;

 private:
  using Change = std::optional<wire::FoundJob> (DeliveryWindow::*)(Offset,
                                                                   DeliveryWindow::JobSearch&);
  wire::FoundJob change(uint64_t offset, Change how) {
    if (!index_) use_index();
    DeliveryWindow::JobSearch search;
    std::optional<wire::FoundJob> found;
    for (int steps = 0; steps < 10 && !found; ++steps) {
      found = (*window_.*how)({offset}, search);
      fill();
    }
    return found.value_or(wire::FoundJob::kNone);
  }

  QueueRule rule_;
  uint64_t last_id_ = 0;
};

}  // namespace strandlog::broker
