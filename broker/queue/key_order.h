// KeyOrder: which job of each key may run, in an ordered queue. Pure.
#pragma once

#include <unordered_map>

#include "broker/queue/job_slots.h"

namespace strandlog::broker {

/// A key's unfinished jobs are, from the oldest on: those with slots or in pages, those of its
/// ParkedKey, and those in the schedule. The job that is running has the key's turn, and otherwise
/// the oldest one. A key that has slots has its turn in one of them.
class KeyOrder {
 public:
  KeyOrder(WindowBasis& basis, JobSlots& slots) : basis_(basis), slots_(slots) {}

  /// Forgets the slots.
  void restart();
  /// Call it when the pages have lost their keys.
  void find_idle_keys();
  /// For a new slot with a key, which must have its place if it is running. Call settle() next.
  void add(JobSlot& slot);
  /// For a slot that is gone. Call settle() next.
  void remove(uint64_t key, Offset offset);
  /// Passes the turn on, after a job of the key has come, gone or stopped running. If the oldest
  /// job is in a page, it returns the key's slots, which the caller must page out.
  std::vector<Offset> settle(uint64_t key);
  bool has_slot(uint64_t key) const { return turns_.contains(key); }
  /// Whether a job of this key that comes after its others should get a slot.
  bool has_room(uint64_t key, Offset offset) const;

  // ---- jobs that a rule describes
  /// For the key's newest job. False if it needs a row in a page instead.
  bool park(uint64_t key, Offset offset);
  /// With an empty range, the key has no parked jobs.
  void put(const ParkedKey& parked);
  /// The parked keys that have no earlier job, by their beginnings.
  const std::set<std::pair<Offset, uint64_t>>& idle() const { return idle_; }
  /// Returns about how many jobs it has ended.
  uint64_t drop_parked_below(Offset start);

  // ---- added partitions
  /// Jobs from `end` on wait until end_growth(), if the topic has grown.
  void follow_growth(uint32_t partitions, Offset end);
  /// The most partitions for which no earlier job is left here.
  uint32_t ordered_partitions() const;
  /// Requires a growth, which every partition has finished.
  void end_growth();
  /// The cursor must not pass it.
  Offset readable_end(Offset end) const;

  std::optional<std::string> find_broken_invariant() const;

 private:
  using Jobs = std::set<std::pair<uint64_t, Offset>>;
  void give_turn(JobSlot& slot);
  void follow_idle(uint64_t key);
  bool is_idle(uint64_t key) const;

  WindowBasis& basis_;
  JobSlots& slots_;
  Jobs jobs_;                                   ///< those with slots
  std::unordered_map<uint64_t, Offset> turns_;  // order never escapes
  std::set<std::pair<Offset, uint64_t>> idle_;
};

}  // namespace strandlog::broker
