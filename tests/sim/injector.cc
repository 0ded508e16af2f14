// Strikes: when each comes, what it calls for, whether it did anything.
#include "tests/sim/injector.h"

#include <algorithm>

#include "tests/sim/effects.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kLongestEffectUs = 10'000'000;

}  // namespace

void Injector::begin(const std::vector<Strike>& strikes) {
  *active_ = true;
  for (const Strike& one : strikes) {
    later(one.at_ms * 1000, [this, one] { strike(one); });
  }
}

void Injector::later(int64_t us, std::function<void()> what) {
  cluster_.schedule().after_us(us, [active = active_, what = std::move(what)] {
    if (*active) what();
  });
}

SimBroker& Injector::any_broker(Dice& dice) {
  return cluster_.broker(1 + dice.below(cluster_.broker_count()));
}

SimBroker& Injector::broker_on(const std::string& host) {
  auto is_it = [&](const auto& broker) { return broker->host() == host; };
  auto found = std::find_if(cluster_.brokers().begin(), cluster_.brokers().end(), is_it);
  return found == cluster_.brokers().end() ? cluster_.broker(1) : **found;
}

SimBroker& Injector::busy_leader() {
  const auto& seen = cluster_.watch().busy_leader();
  return seen ? broker_on(*seen) : cluster_.broker(1);
}

void Injector::down_for_a_while(SimBroker& broker, Dice& dice) {
  int64_t us = dice.between(100'000, 8'000'000);
  cluster_.start_later(broker, us, dice.fork(), [active = active_] { return *active; });
}

Time Injector::lasts(Fault fault, const std::string& host, int64_t us, std::function<void()> end) {
  Time& until = until_[{fault, host}];
  until = std::max(until, Time{cluster_.schedule().now().us + us});
  later(us, [this, &until, end = std::move(end)] {
    if (cluster_.schedule().now() >= until) end();
  });
  return until;
}

uint64_t Injector::count() const {
  uint64_t sum = 0;
  for (const auto& [fault, count] : counts_) sum += count;
  return sum;
}

void Injector::strike(const Strike& strike) {
  if (strike.is_spare && count() >= kFewestStrikes) return;
  Dice dice(strike.seed);
  SimBroker& one = any_broker(dice);
  cluster_.note(std::string(name_of(strike.fault)) + " " + one.host());
  std::optional<uint64_t> before = effect_of_each(strike.fault, cluster_);
  if (!befalls(strike.fault, one, dice)) return;
  if (!before) {
    ++counts_[strike.fault];
    return;
  }
  uint64_t number = strikes_++;
  unseen_[number] = {strike.fault, *before};
  later(kLongestEffectUs, [this, number] { count_if_seen(number); });
}

void Injector::count_if_seen(uint64_t number) {
  Unseen strike = unseen_.extract(number).mapped();
  if (*effect_of_each(strike.fault, cluster_) > strike.before) ++counts_[strike.fault];
}

void Injector::end() {
  *active_ = false;
  for (auto& clone : clones_) clone->kill();
  while (!unseen_.empty()) count_if_seen(unseen_.begin()->first);
}

bool Injector::is_drawn(Fault fault) const {
  return std::find(drawn_.begin(), drawn_.end(), fault) != drawn_.end();
}

bool Injector::befalls(Fault fault, SimBroker& one, Dice& dice) {
  switch (fault) {
    case Fault::kKill:
      return kill(one, dice);
    case Fault::kVoterDies:
      return kill_next_voter(dice);
    case Fault::kPowerLoss:
    case Fault::kTornWrites:
    case Fault::kLostNames:
      return lose_power(one, draw_harm(fault, dice), dice);
    case Fault::kPause:
      return pause(one, dice.between(100'000, 10'000'000));
    case Fault::kSleepwalk:
      return sleepwalk(one, dice);
    case Fault::kLeadersFall:
      return fell_leaders(dice);
    case Fault::kAdrift:
      return set_adrift(dice);
    case Fault::kCleanStop:
      return stop(one, dice);
    case Fault::kClock:
      if (!wrong_clock_) wrong_clock_ = &one;
      return set_clock(*wrong_clock_, dice.between(-3'600'000, 3'600'000));
    case Fault::kCut:
    case Fault::kOneWay:
      return cut(one, fault == Fault::kOneWay, dice);
    case Fault::kReset:
      return reset(one, dice);
    case Fault::kReplay:
      return replay(one, dice);
    case Fault::kLose:
    case Fault::kDouble:
    case Fault::kNarrow:
    case Fault::kLatency:
      return change_weather(fault, dice);
    case Fault::kDiskStall:
      return stall_disk(one, dice);
    case Fault::kDiskFull:
      return fill_disk(one, dice);
    case Fault::kDiskError:
      return fail_disk(one, dice);
    case Fault::kWipe:
      return wipe(one, dice);
    case Fault::kOlderCopy:
      return put_backup_back(one, dice);
    case Fault::kRot:
      return rot(one, dice);
    case Fault::kUnreadable:
      return cluster_.can_spare(one) && one.lose_sector(dice);
    case Fault::kAstray:
      return cluster_.can_spare(one) && one.lead_astray(dice);
    case Fault::kHole:
      return make_hole_soon(one, dice);
    case Fault::kMove:
      return move_last(dice);
    case Fault::kClone:
      return clone(one, dice);
  }
  return false;
}

}  // namespace strandlog::sim
