#include "tools/cli/admin/recovery_watch.h"

namespace strandlog::tools {

Result<Step> RecoveryWatch::look() {
  if (!given_up_.empty()) return Step{false, given_up_};
  if (!has_started_) {
    const auto started = lift(admin_.force_recovery(spec_));
    if (!started.ok() && started.error().code == Code::kConflict)
      return Step{false, "__catalog/0: " + started.error().text};
    if (!started.ok()) return started.error();
    has_started_ = true;
  }
  ASSIGN(const client::RecoveryProgress progress, lift(admin_.follow_recovery(spec_.archive)));
  for (const std::string& what : progress.omitted) {
    if (omitted_.insert(what).second) print_warning("not recovered: " + what);
  }
  for (const std::string& warning : progress.warnings) print_warning(warning);
  recovered_.insert(progress.recovered.begin(), progress.recovered.end());
  std::string words =
      progress.error ? "recovering configs and offsets: " + progress.error->text : "";
  const bool has_ended = !progress.is_running || !progress.overdue.empty();
  for (const std::string& line : progress.waiting) words += (words.empty() ? "" : "\n") + line;
  overdue_ = progress.overdue;
  if (has_ended) given_up_ = words;
  if (has_ended && words.empty()) return Step{true};
  return Step{false, words.empty() ? "recovering configs, offsets and transactions" : words};
}

}  // namespace strandlog::tools
