// What befalls disks: they stall, fill up, fail, rot, and lose what was not flushed.
#include "tests/sim/injector.h"
#include "tests/sim/journal_holes.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kFailureLookUs = 100'000;
constexpr int kFailureLooks = 100;

}  // namespace

bool Injector::rot(SimBroker& one, Dice& dice) { return cluster_.can_spare(one) && one.rot(dice); }

bool Injector::make_hole(SimBroker& one, Dice& dice) {
  if (!one.is_up() || !cluster_.can_spare(one)) return false;
  const Promises promises = promises_of(one);
  one.kill();
  const bool has_hole = erase_recent_commits(one, dice);
  cluster_.note(one.host() + (has_hole ? " has a hole in its journal" : " is killed"));
  if (!one.start()) down_for_a_while(one, dice);
  if (const std::string broken = broken_promise(promises, one); !broken.empty())
    cluster_.violated(broken);
  return has_hole;
}

// To have an election, it kills the busiest leader.
bool Injector::make_hole_soon(SimBroker& one, Dice& dice) {
  if (dice.percent(40)) return make_hole(one, dice);
  kill(busy_leader(), dice);
  cluster_.watch().await_vote([this, dice](const VoteSeen& vote) mutable {
    later(dice.between(300, 300'000), [this, &voter = broker_on(vote.host), dice]() mutable {
      if (make_hole(voter, dice)) ++counts_[Fault::kHole];
    });
  });
  return false;
}

bool Injector::stall_disk(SimBroker& one, Dice& dice) {
  one.stall_disk(dice.between(100, 5'000));
  return one.is_up();
}

bool Injector::fill_disk(SimBroker& one, Dice& dice) {
  one.disk().leave_free(dice.pick<uint64_t>({0, 4u << 10, 300u << 10}));
  lasts(Fault::kDiskFull, one.host(), dice.between(500'000, 10'000'000),
        [&one] { one.disk().set_capacity(store::FakeDisk::kAmple); });
  return one.is_up();
}

// Where sectors tear and names are lost, sometimes both at once.
store::FakeDisk::Harm Injector::draw_harm(Fault fault, Dice& dice) const {
  bool tears = fault == Fault::kTornWrites, loses = fault == Fault::kLostNames;
  bool both = is_drawn(Fault::kTornWrites) && is_drawn(Fault::kLostNames) && dice.percent(50);
  return {tears || (loses && both), loses || (tears && both)};
}

// Of one broker, sometimes of others at the same time.
bool Injector::lose_power(SimBroker& one, store::FakeDisk::Harm harm, Dice& dice) {
  bool any = false;
  for (auto& broker : cluster_.brokers()) {
    if (broker.get() != &one && !dice.percent(20)) continue;
    bool was_up = broker->is_up();
    broker->lose_power(harm);
    any |= was_up && !broker->is_up();
    down_for_a_while(*broker, dice);
  }
  return any;
}

// One kind of step in one folder, whichever is taken more often: journals would have nearly all.
bool Injector::fail_disk(SimBroker& one, Dice& dice) {
  using Step = store::FakeDisk::Step;
  static const std::vector<std::pair<Step, const char*>> kSteps = {
      {Step::kWrite, "journal"},
      {Step::kWrite, "partitions"},
      {Step::kFlush, "journal"},
      {Step::kFlush, "partitions"},
      {Step::kAllocate, "journal"},
      {Step::kFlushDirectory, "journal"},
      {Step::kFlushDirectory, "partitions"},
  };
  const auto& [step, folder] = dice.pick(kSteps);
  uint64_t nth = 1 + dice.below(step == Step::kWrite || step == Step::kFlush ? 20 : 3);
  store::FakeDisk& disk = one.disk();
  if (disk.is_failing()) return false;
  if (step == Step::kFlush) {
    disk.fail_flush(nth, dice.percent(50), folder);
  } else {
    disk.fail(step, nth, folder);
  }
  await_failure(one, disk.errors_made_up(), kFailureLooks, dice);
  return false;
}

void Injector::await_failure(SimBroker& one, uint64_t failures, int looks, Dice dice) {
  later(kFailureLookUs, [this, &one, failures, looks, dice]() mutable {
    if (one.disk().errors_made_up() > failures) {
      cluster_.note("a step of the disk of " + one.host() + " failed");
      ++counts_[Fault::kDiskError];
      return down_for_a_while(one, dice);
    }
    if (!one.disk().is_failing()) return;  // a loss of power came first
    if (looks > 0) return await_failure(one, failures, looks - 1, dice);
    one.disk().fail_nothing();
  });
}

}  // namespace strandlog::sim
