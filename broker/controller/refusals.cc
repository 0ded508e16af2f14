// Pauses that get longer; see refusals.h.
#include "broker/controller/refusals.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr int64_t kFirstPauseMs = 5'000;
constexpr int64_t kLongestPauseMs = 600'000;  // after copies that were short
constexpr int64_t kPausePerCopy = 4;
constexpr int64_t kLongestOfAllMs = 21'600'000;
constexpr int64_t kForgottenMs = 1'200'000;  // after the end of a pause
}  // namespace

void Refusals::look(Time now, const std::set<Uid>& newcomers) {
  std::erase_if(coming_, [&](const auto& entry) { return !newcomers.contains(entry.first); });
  for (Uid uid : newcomers) coming_.try_emplace(uid, now);
  std::erase_if(refusals_, [now](const auto& entry) {
    return now >= entry.second.at.plus_ms(entry.second.pause_ms + kForgottenMs);
  });
}

void Refusals::add(Time now, Uid newcomer, BrokerId broker) {
  // Copies that ran together also fail together. Only a failure after the pause is a new attempt.
  const bool is_new_attempt = !holds(now, broker);
  Refusal& last = refusals_[broker];
  auto since = coming_.find(newcomer);
  const int64_t copied_ms = since == coming_.end() ? 0 : (now.us - since->second.us) / 1000;
  const int64_t longer_ms = is_new_attempt
                                ? std::clamp(2 * last.pause_ms, kFirstPauseMs, kLongestPauseMs)
                                : last.pause_ms;
  last = {now, std::min(std::max(longer_ms, kPausePerCopy * copied_ms), kLongestOfAllMs)};
}

bool Refusals::holds(Time now, BrokerId broker) const {
  auto found = refusals_.find(broker);
  return found != refusals_.end() && is_recent(now, broker, found->second.pause_ms);
}

bool Refusals::is_recent(Time now, BrokerId broker, int64_t ms) const {
  auto found = refusals_.find(broker);
  return found != refusals_.end() && now < found->second.at.plus_ms(ms);
}

}  // namespace strandlog::broker
