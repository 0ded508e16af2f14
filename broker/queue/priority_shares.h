// PriorityShares: chooses the priority of a response's jobs. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "wire/queue/messages.h"

namespace strandlog::broker {

/// Each priority leaves a tenth of its deliveries to the lower ones together, while they have jobs.
/// A response has one priority, because workers run its jobs in the order of their offsets.
class PriorityShares {
 public:
  using HasJobs = std::array<bool, wire::kPriorities>;
  struct Choice {
    uint8_t priority = 0;
    uint64_t most = UINT64_MAX;  ///< jobs
  };

  std::optional<Choice> choose(const HasJobs& has_jobs) const {
    std::optional<Choice> choice;
    for (uint8_t priority = wire::kPriorities; priority-- > 0;) {
      if (!has_jobs[priority]) continue;
      if (!choice) {
        choice = Choice{priority};
        continue;
      }
      const uint64_t owed = lead_[choice->priority] / kLeadPerJob;
      if (owed == 0) break;
      choice = Choice{priority, std::min(choice->most, owed)};
    }
    return choice;
  }

  /// `has_jobs` is what choose() got.
  void count(uint8_t delivered, uint64_t jobs, const HasJobs& has_jobs) {
    bool has_lower = false;
    for (uint8_t priority = 0; priority < wire::kPriorities; ++priority) {
      uint64_t& lead = lead_[priority];
      if (!has_jobs[priority] || !has_lower) {
        lead = 0;
      } else if (priority == delivered) {
        lead += jobs;
      } else if (priority > delivered) {
        lead -= std::min(lead, jobs * kLeadPerJob);
      }
      has_lower |= has_jobs[priority];
    }
  }

 private:
  static constexpr uint64_t kLeadPerJob = 9;

  std::array<uint64_t, wire::kPriorities> lead_ = {};  ///< deliveries while a lower one had jobs
};

}  // namespace strandlog::broker
