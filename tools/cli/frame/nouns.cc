// The first screen of the help: what the commands are about.
#include "base/option_print.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

std::string noun_overview(size_t width) {
  constexpr size_t kColumn = 29;
  static const std::vector<std::pair<std::string, const char*>> kNouns = {
      {"produce, consume, get", "write and read records"},
      {"cat, tail, replay", "search, follow and copy records"},
      {"topic, partition", "topics, settings and files"},
      {"group, offsets", "consumer groups and their lag"},
      {"queue, txn", "job queues and transactions"},
      {"cluster, health, top", "overview, defaults and load"},
      {"broker, connection", "brokers and their clients"},
      {"events, status, debug", "diagnosis and bug reports"},
      {"backup", "backups and their restores"},
      {"restore", "rebuilds of lost replicas"},
      {"migrate, link", "copies of other clusters"},
      {"security, user, acl, quota", "keys, logins and access"},
      {"profile", "which cluster to use"},
      {"dev, bench, log", "local clusters and offline data"},
      {"explain, cheat, completion", "errors, examples and shells"},
      {"help, version", "this program"}};
  std::string out = "strandlog COMMAND [options]: manage a Strandlog cluster\n\n";
  for (const auto& [nouns, subject] : kNouns) {
    out.append("  ").append(nouns).append(kColumn - 2 - nouns.size(), ' ');
    out += wrapped(subject, width - kColumn, kColumn) + "\n";
  }
  return out +
         "\nmore:       strandlog help topic     strandlog help --all\n"
         "start here: strandlog dev up -n 3    strandlog cluster info\n";
}

std::string related_commands(const std::string& noun) {
  static const std::map<std::string, const char*> kRelated = {
      {"group", "to reset a group's offsets: strandlog help offsets set"},
      {"topic", "to write and read records: strandlog help produce, strandlog help consume"},
      {"restore", "to restore from a backup: strandlog help backup"},
      {"cluster", "see also: strandlog help health, strandlog help broker"}};
  const auto found = kRelated.find(noun);
  return found == kRelated.end() ? "" : std::string("\n") + found->second + "\n";
}

}  // namespace strandlog::tools
