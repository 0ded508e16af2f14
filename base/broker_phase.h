// BrokerPhase: how far a broker is from serving.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <utility>

namespace strandlog {

enum class BrokerPhase {
  kReady,
  kStarting,
  kWaiting,
  kBlank,
  kPrepared,
  kUnsupported,
  kRemoved,
  kFenced,
  kStopping
};

struct BrokerStage {
  BrokerPhase phase = BrokerPhase::kStarting;
  std::string text = {};  ///< one sentence, which begins with the phase's keyword
};

/// Decodes the `state` of a status response. Every version begins it with these keywords, except in
/// the phase kFenced.
inline BrokerPhase phase_of_state(std::string_view state) {
  using enum BrokerPhase;
  constexpr std::array<std::pair<std::string_view, BrokerPhase>, 7> kKeywords = {
      {{"ready", kReady},
       {"starting", kStarting},
       {"waiting", kWaiting},
       {"blank", kBlank},
       {"prepared", kPrepared},
       {"unsupported", kUnsupported},
       {"removed", kRemoved}}};
  for (const auto& [keyword, phase] : kKeywords) {
    if (state.starts_with(keyword)) return phase;
  }
  return kFenced;
}

}  // namespace strandlog
