#include "broker/queue/key_order.h"

#include <algorithm>

namespace strandlog::broker {

void KeyOrder::restart() {
  jobs_.clear();
  turns_.clear();
  find_idle_keys();
}

void KeyOrder::find_idle_keys() {
  idle_.clear();
  for (const auto& [key, parked] : basis_.state.keys.all()) follow_idle(key);
}

// A lock from an earlier leader may be younger than a job that was revived meanwhile.
void KeyOrder::add(JobSlot& slot) {
  const uint64_t key = slot.record.key;
  jobs_.emplace(key, slot.record.offset);
  slot.has_turn = false;
  const auto turn = turns_.find(key);
  if (slot.place == JobSlot::Place::kLocked &&
      (turn == turns_.end() || slots_.at(turn->second).place != JobSlot::Place::kLocked))
    give_turn(slot);
}

void KeyOrder::remove(uint64_t key, Offset offset) {
  jobs_.erase({key, offset});
  if (const auto turn = turns_.find(key); turn != turns_.end() && turn->second == offset)
    turns_.erase(turn);
}

void KeyOrder::give_turn(JobSlot& slot) {
  if (std::exchange(slot.has_turn, true)) return;
  const auto [turn, is_new] = turns_.try_emplace(slot.record.key, slot.record.offset);
  if (!is_new) {
    JobSlot& before = slots_.at(std::exchange(turn->second, slot.record.offset));
    before.has_turn = false;
    before.late_holder = 0;
    if (!before.is_running()) slots_.enqueue(before);
  }
  if (!slot.is_running()) slots_.enqueue(slot);
  follow_idle(slot.record.key);
}

std::vector<Offset> KeyOrder::settle(uint64_t key) {
  const auto turn = turns_.find(key);
  if (turn != turns_.end() && slots_.at(turn->second).is_running()) return {};
  const std::optional<DeliveryRange> paged = basis_.state.waiting.first_of(key);
  std::vector<Offset> behind;
  for (auto job = jobs_.lower_bound({key, {}}); job != jobs_.end() && job->first == key; ++job) {
    JobSlot& slot = slots_.at(job->second);
    if (!paged || job->second < paged->begin || slot.is_running()) {
      give_turn(slot);
      return {};
    }
    behind.push_back(job->second);
  }
  if (paged) basis_.state.waiting.wake(*paged);
  follow_idle(key);
  return behind;
}

// The fuller the window is, the fewer slots a key gets. Half of them stay free for other keys.
bool KeyOrder::has_room(uint64_t key, Offset offset) const {
  constexpr size_t kSlotsOfBusyKey = 64;
  const size_t limit = basis_.limits.slots;
  if (slots_.size() >= limit / 4 && has_slot(key)) {
    if (slots_.size() >= limit / 2) return false;
    size_t count = 0;
    for (auto job = jobs_.lower_bound({key, {}}); job != jobs_.end() && job->first == key; ++job) {
      if (++count == kSlotsOfBusyKey) return false;
    }
  }
  return !basis_.state.waiting.has_before(key, offset);
}

// A rule costs the same for any number of jobs, but every snapshot has all rules.
bool KeyOrder::park(uint64_t key, Offset offset) {
  const DeliveryState& state = basis_.state;
  const ParkedKey* parked = state.keys.find(key);
  if (parked != nullptr
          ? offset < parked->end
          : basis_.rule.replaces_by_key ||
                (state.is_paged && state.keys.all().size() >= basis_.limits.slots / 4))
    return false;
  put({key, parked != nullptr ? parked->begin : offset, offset.plus(1),
       parked != nullptr ? parked->count + 1 : 1});
  return true;
}

void KeyOrder::put(const ParkedKey& parked) {
  ParkedKeys& keys = basis_.state.keys;
  const ParkedKey* old = keys.find(parked.key);
  if (old != nullptr) idle_.erase({old->begin, old->key});
  if (old == nullptr || *old != parked)
    keys.put(parked.begin < parked.end ? parked : ParkedKey{parked.key});
  follow_idle(parked.key);
}

bool KeyOrder::is_idle(uint64_t key) const {
  return !has_slot(key) &&
         !basis_.state.waiting.has_before(key, basis_.state.keys.find(key)->begin);
}

void KeyOrder::follow_idle(uint64_t key) {
  const ParkedKey* parked = basis_.state.keys.find(key);
  if (parked == nullptr) return;
  if (is_idle(key)) {
    idle_.emplace(parked->begin, key);
  } else {
    idle_.erase({parked->begin, key});
  }
}

uint64_t KeyOrder::drop_parked_below(Offset start) {
  const ParkedKeys& keys = basis_.state.keys;
  uint64_t dropped = 0;
  while (!keys.by_begin().empty() && keys.by_begin().begin()->first < start) {
    const ParkedKey parked = *keys.find(keys.by_begin().begin()->second);
    dropped += parked.end <= start ? parked.count : 1;
    put({parked.key, start, parked.end, std::max<uint64_t>(parked.count - 1, 1)});
  }
  return dropped;
}

void KeyOrder::follow_growth(uint32_t partitions, Offset end) {
  constexpr size_t kMaxGrowths = 16;
  DeliveryState& state = basis_.state;
  if (!basis_.rule.orders_keys) {
    if (std::exchange(state.partitions, 0) != 0) state.touch();
    state.growths.clear();
    return;
  }
  if (partitions <= state.partitions) return;
  if (state.growths.size() >= kMaxGrowths) {
    state.growths.back().partitions = partitions;
  } else if (state.partitions != 0) {
    state.growths.push_back({partitions, end});
  }
  state.partitions = partitions;
  state.touch();
}

uint32_t KeyOrder::ordered_partitions() const {
  const DeliveryState& state = basis_.state;
  if (state.growths.empty()) return state.partitions;
  const auto& [partitions, offset] = state.growths.front();
  return state.first_unfinished() >= offset ? partitions : partitions - 1;
}

void KeyOrder::end_growth() {
  basis_.state.growths.erase(basis_.state.growths.begin());
  basis_.state.touch();
}

Offset KeyOrder::readable_end(Offset end) const {
  const std::vector<Growth>& growths = basis_.state.growths;
  return growths.empty() ? end : std::min(end, growths.front().offset);
}

std::optional<std::string> KeyOrder::find_broken_invariant() const {
  size_t keyed = 0;
  std::set<uint64_t> keys;
  for (const auto& [offset, slot] : slots_.all()) {
    const uint64_t key = slot.record.key;
    const std::string job = "job " + std::to_string(offset.value);
    if (key == 0 && !slot.has_turn) return job + " has no key, and waits for one";
    if (key == 0) continue;
    ++keyed;
    const bool is_first = keys.insert(key).second;
    const auto turn = turns_.find(key);
    if (!jobs_.contains({key, offset}) || turn == turns_.end() ||
        slot.has_turn != (turn->second == offset))
      return "the key of " + job + " does not have exactly one turn";
    if (slot.has_turn && !slot.is_running() &&
        (!is_first || basis_.state.waiting.has_before(key, offset)))
      return job + " has the turn before an earlier job of its key";
  }
  if (keyed != jobs_.size() || keys.size() != turns_.size()) return "a turn has no slot";
  for (const auto& [key, parked] : basis_.state.keys.all()) {
    if (is_idle(key) && !idle_.contains({parked.begin, key}))
      return "the parked jobs from " + std::to_string(parked.begin.value) + " on wait for no job";
  }
  return std::nullopt;
}

}  // namespace strandlog::broker
