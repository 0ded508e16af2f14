// Waiting for what a cluster does by itself; see waiting.h.
#include "tools/cli/frame/waiting.h"

#include <chrono>
#include <thread>

namespace strandlog::tools {

OptionTable waiting_options(const std::string& help) {
  return {{.name = "wait", .type = OptionType::kBool, .help = help},
          {.name = "wait-timeout",
           .type = OptionType::kDuration,
           .unit = "s",
           .fallback = "10m",
           .min = 1,
           .max = 86400000,
           .help = "stop waiting after this long without progress"}};
}

Result<void> wait_until_done(const Invocation& invocation,
                             const std::function<Result<Step>()>& look,
                             const std::string& afterwards) {
  using std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kBetween{200};
  const auto patience = invocation.values.duration("wait-timeout");
  std::string words, trouble;
  for (auto progress = steady_clock::now(); steady_clock::now() < progress + patience;) {
    const auto step = look();
    if (!step.ok() && exit_of(step.error().code) != Exit::kUnreachable) return step.error();
    if (step.ok() && step->done) return {};
    if (!step.ok() && trouble.empty()) invocation.note(step.error().text);
    trouble = step.ok() ? "" : step.error().text;
    if (step.ok() && step->words != words) {
      words = step->words;
      progress = steady_clock::now();
      invocation.note(words);
    }
    std::this_thread::sleep_for(kBetween);
  }
  return Error{Code::kTimeout, "no progress within --wait-timeout; " + afterwards + ": " +
                                   (trouble.empty() ? words : trouble)};
}

}  // namespace strandlog::tools
