// CheckpointPace: spreads the journal's room over the segment writes of a checkpoint. Pure.
#pragma once

#include <cstdint>

namespace strandlog::store {

/// A checkpoint frees journal files only when it ends. Appends that took the room before that would
/// all wait for the rest of it, so they get the room in step with its writes.
class CheckpointPace {
 public:
  CheckpointPace() = default;
  /// `filed` counts the bytes that have ever gone to segments.
  CheckpointPace(uint64_t journal_room, uint64_t to_file, uint64_t filed)
      : room_(static_cast<double>(journal_room)), to_file_(to_file), filed_before_(filed) {}

  /// `journaled` counts from the beginning of the checkpoint.
  bool is_outrun(uint64_t journaled, uint64_t filed) const {
    const uint64_t done = filed - filed_before_;
    if (done >= to_file_) return false;
    const uint64_t steps = done * kSteps / to_file_;
    const double progress = static_cast<double>(steps) / kSteps;
    return static_cast<double>(journaled) > room_ * (kFreeShare + kPacedShare * progress);
  }

 private:
  // The room comes in steps, because many small group commits cost more than a few large ones.
  static constexpr uint64_t kSteps = 64;
  // The rest of the room is for the time of the flushes.
  static constexpr double kFreeShare = 0.1, kPacedShare = 0.7;

  double room_ = 0;
  uint64_t to_file_ = 0, filed_before_ = 0;
};

}  // namespace strandlog::store
