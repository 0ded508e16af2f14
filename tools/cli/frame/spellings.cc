#include "tools/cli/frame/spellings.h"

#include <algorithm>
#include <map>

#include "base/option_types.h"

namespace strandlog::tools {
namespace {

using Spellings = std::map<std::string, std::string>;

std::string spelled(const Spellings& spellings, const std::string& word) {
  const auto found = spellings.find(word);
  return found == spellings.end() ? word : found->second;
}

std::string usual_verb(const std::string& word) {
  static const Spellings kVerbs = {
      {"ls", "list"}, {"rm", "delete"}, {"add", "create"}, {"info", "describe"}};
  return spelled(kVerbs, word);
}

/// These take the same arguments as ours, so they run.
std::string usual_path(const std::string& path) {
  static const Spellings kPaths = {{"topic consume", "consume"},
                                   {"topic produce", "produce"},
                                   {"cluster health", "health"},
                                   {"cluster describe", "cluster info"},
                                   {"cluster metadata", "cluster info"},
                                   {"cluster status", "cluster info"},
                                   {"cluster connections list", "connection list"},
                                   {"profile select", "profile use"},
                                   {"profile print", "profile show"},
                                   {"profile describe", "profile show"}};
  return spelled(kPaths, path);
}

/// These take other arguments, so they are only suggested.
const Spellings& equivalents() {
  static const Spellings kPaths = {{"group reset", "offsets set"},
                                   {"group reset-offsets", "offsets set"},
                                   {"group seek", "offsets set"},
                                   {"group offset-delete", "offsets delete"},
                                   {"group lag", "group describe"},
                                   {"offsets reset", "offsets set"},
                                   {"lag", "group list"},
                                   {"topic alter", "topic set"},
                                   {"topic alter-config", "topic set"},
                                   {"topic edit", "topic set"},
                                   {"topic trim-prefix", "topic trim"},
                                   {"topic import", "topic apply"},
                                   {"topic purge", "topic trim"},
                                   {"cluster config get", "cluster config list"},
                                   {"cluster config export", "cluster config list"},
                                   {"cluster connections", "connection list"},
                                   {"cluster logdirs", "topic list"},
                                   {"cluster maintenance", "broker drain"},
                                   {"cluster partitions", "partition list"},
                                   {"broker decommission", "broker remove"},
                                   {"broker delete", "broker remove"},
                                   {"security acl", "acl list"},
                                   {"security user", "user list"},
                                   {"container", "dev up"},
                                   {"info", "cluster info"},
                                   {"config", "cluster config list"},
                                   {"pub", "produce"},
                                   {"sub", "consume"}};
  return kPaths;
}

std::string first_words(const std::vector<std::string>& words, size_t count) {
  std::string path;
  for (size_t i = 0; i < count; ++i) path += (i > 0 ? " " : "") + words[i];
  return path;
}

const Command* command_at(const std::string& path) {
  for (const auto& command : commands())
    if (command.path == path) return &command;
  return nullptr;
}

std::string suggestion(const std::vector<std::string>& paths) {
  constexpr size_t kMaxSuggestions = 3;
  if (paths.empty() || paths.size() > kMaxSuggestions) return "";
  std::string text = "; did you mean ";
  for (const std::string& path : paths)
    text += (&path == &paths.front() ? "\"" : " or \"") + path + '"';
  return text + "?";
}

/// The words before `known` are the start of a path.
std::string suggestion_for(const std::vector<std::string>& words, size_t known) {
  if (const auto found = equivalents().find(first_words(words, known + 1));
      found != equivalents().end())
    return suggestion({found->second});
  if (known == 0 && words.size() > 1) {
    if (const auto swapped = find_command({words[1], words[0]}); swapped.words == 2)
      return suggestion({swapped.command->path});
  }
  std::vector<std::string> with_verb, all;
  for (const Command& command : commands()) {
    all.push_back(command.path);
    if (command.path.ends_with(" " + words[known]) || command.path == words[known])
      with_verb.push_back(command.path);
  }
  for (const std::string& text :
       {suggestion(with_verb), did_you_mean(words[known], next_words(first_words(words, known)))}) {
    if (!text.empty()) return text;
  }
  return did_you_mean(first_words(words, known + 1), all);
}

}  // namespace

std::string usual_noun(const std::string& word) {
  static const Spellings kNouns = {
      {"topics", "topic"},    {"groups", "group"},         {"brokers", "broker"},
      {"queues", "queue"},    {"partitions", "partition"}, {"users", "user"},
      {"acls", "acl"},        {"profiles", "profile"},     {"connections", "connection"},
      {"context", "profile"}, {"consumer-group", "group"}, {"offset", "offsets"}};
  return spelled(kNouns, word);
}

NamedCommand find_command(const std::vector<std::string>& words) {
  for (size_t count = std::min(words.size(), kMaxCommandWords); count > 0; --count) {
    if (const Command* command = command_at(first_words(words, count))) return {command, count};
  }
  for (size_t count = std::min(words.size(), kMaxCommandWords); count > 1; --count) {
    std::vector<std::string> usual = words;
    usual.front() = usual_noun(usual.front());
    usual[count - 1] = usual_verb(usual[count - 1]);
    if (const Command* command = command_at(usual_path(first_words(usual, count))))
      return {command, count};
  }
  return {};
}

std::vector<std::string> next_words(const std::string& start) {
  const std::string prefix = start.empty() ? "" : start + " ";
  std::vector<std::string> words;
  for (const Command& command : commands()) {
    const std::string& path = command.path;
    if (!path.starts_with(prefix)) continue;
    const std::string word =
        path.substr(prefix.size(), path.find(' ', prefix.size()) - prefix.size());
    if (std::ranges::count(words, word) == 0) words.push_back(word);
  }
  return words;
}

Error unknown_command(const std::vector<std::string>& words) {
  std::vector<std::string> usual = words;
  usual.front() = usual_noun(usual.front());
  size_t known = 0;
  while (known < usual.size() && !usual[known].empty() &&
         !next_words(first_words(usual, known + 1)).empty())
    ++known;
  const std::string start = first_words(usual, known);
  const std::string see =
      known == 0 ? "\n  all commands: strandlog help" : "\n  see: strandlog help " + start;
  if (known < usual.size()) {
    return {Code::kInvalidArgument, "unknown command \"" + first_words(words, known + 1) + "\"" +
                                        suggestion_for(usual, known) + see};
  }
  std::string verbs;
  for (const std::string& verb : next_words(start)) verbs += (verbs.empty() ? ": " : ", ") + verb;
  return {Code::kInvalidArgument, start + " needs a subcommand" + verbs + see};
}

}  // namespace strandlog::tools
