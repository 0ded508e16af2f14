#include "tools/cli/candidates.h"

#include <algorithm>

#include "strandlog/admin.h"
#include "tools/cli/frame/profile.h"
#include "tools/cli/frame/spellings.h"

namespace strandlog::tools {
namespace {

using Words = std::vector<std::string>;

template <class Item>
Words names_in(const client::Result<std::vector<Item>>& items) {
  Words names;
  if (!items.ok()) return names;
  for (const Item& item : *items) names.push_back(item.name);
  return names;
}

Candidates plain(const Words& words) {
  Candidates candidates;
  for (const std::string& word : words) candidates.words.push_back({word});
  return candidates;
}

/// Reads the finished words of a command line, as far as they make sense.
class PartialLine {
 public:
  explicit PartialLine(const CommandLine& line) : line_(line) {
    for (size_t i = 0; i + 1 < line.arguments.size(); ++i) take(line.arguments[i]);
  }

  Candidates complete(const std::string& word) const {
    if (awaited_ != nullptr) return values_of(*awaited_);
    if (has_ended_options_ || !word.starts_with('-')) return next_argument();
    const size_t equals = word.find('=');
    if (equals == std::string::npos) return options();
    const Option* option = find_option(word);
    Candidates values = option != nullptr ? values_of(*option) : Candidates();
    for (auto& value : values.words) value.text.insert(0, word, 0, equals + 1);
    return values;
  }

 private:
  void take(const std::string& word) {
    if (awaited_ != nullptr) {
      keep(*std::exchange(awaited_, nullptr), word);
    } else if (has_ended_options_ || word.size() < 2 || word.front() != '-') {
      words_.push_back(word);
      if (named_.command == nullptr) named_ = find_command(words_);
    } else if (word == "--") {
      has_ended_options_ = true;
    } else if (const Option* option = find_option(word)) {
      const size_t end = word[1] == '-' ? std::min(word.find('='), word.size()) : 2;
      if (end < word.size()) {
        keep(*option, word.substr(word[1] == '-' ? end + 1 : end));
      } else if (option->type == OptionType::kBool) {
        keep(*option, "true");
      } else {
        awaited_ = option;
      }
    }
  }

  void keep(const Option& option, const std::string& value) {
    if (is_connection_option(option.name)) connection_[option.name] = value;
  }

  std::vector<const Option*> all_options() const {
    std::vector<const Option*> all;
    for (const Option& option : global_options()) all.push_back(&option);
    if (named_.command == nullptr) return all;
    for (const Option& option : named_.command->options) all.push_back(&option);
    return all;
  }

  const Option* find_option(const std::string& word) const {
    const std::string name = word.substr(0, word.find('='));
    for (const Option* option : all_options()) {
      if (name == "--" + option->name || (option->flag != 0 && word[1] == option->flag))
        return option;
    }
    return nullptr;
  }

  Candidates options() const {
    Candidates candidates;
    for (const Option* option : all_options()) {
      if (option->hidden) continue;
      candidates.words.push_back({"--" + option->name, option->help});
      if (option->flag != 0) candidates.words.push_back({{'-', option->flag}, option->help});
    }
    return candidates;
  }

  Candidates values_of(const Option& option) const {
    if (option.type == OptionType::kChoice) return plain(option.choices);
    if (option.unit == "POS") return plain({"start", "end"});
    if (option.name == "topic") return names_of("TOPIC");
    if (option.name == "group") return names_of("GROUP");
    const bool is_path = option.name == "dir" || option.name.ends_with("-file");
    return names_of(is_path ? "FILE" : option.unit);
  }

  static Candidates subcommands(const Words& words) {
    std::string start;
    for (const std::string& word : words) start += start.empty() ? usual_noun(word) : " " + word;
    Candidates candidates = plain(next_words(start));
    for (auto& next : candidates.words) {
      Words path = words;
      path.push_back(next.text);
      if (const Command* command = find_command(path).command) next.description = command->summary;
    }
    return candidates;
  }

  Candidates next_argument() const {
    if (named_.command == nullptr) return subcommands(words_);
    const Command& command = *named_.command;
    const Words given(words_.begin() + static_cast<ptrdiff_t>(named_.words), words_.end());
    if (command.path == "help") return subcommands(given);
    if (command.positionals.empty() ||
        (given.size() >= command.positionals.size() && !command.positionals.back().repeated))
      return {};
    const std::string& name =
        command.positionals[std::min(given.size(), command.positionals.size() - 1)].name;
    if (command.path == "topic create" || (name == "NAME" && command.path.ends_with(" create")))
      return {};
    if (name == "NAME" && command.path.starts_with("queue ")) return names_of("QUEUE");
    if (name == "NAME" && command.path.starts_with("link ")) return names_of("LINK");
    return names_of(name == "COMMAND" ? "FILE" : name);
  }

  /// `kind` is the placeholder in the help.
  Candidates names_of(const std::string& kind) const {
    if (kind == "FILE" || kind == "DIR") return {.are_files = true};
    if (kind == "SHELL") return plain({"bash", "zsh", "fish"});
    if (kind == "PROFILE") return plain(Profiles(line_.profile_name).names());
    if (kind != "TOPIC" && kind != "GROUP" && kind != "QUEUE" && kind != "LINK") return {};
    CommandLine asking = line_;
    asking.arguments = {"topic", "list", "--timeout=500ms"};
    for (const auto& [name, value] : connection_) {
      if (name != "timeout")
        asking.arguments.push_back(std::string("--").append(name).append("=").append(value));
    }
    const auto invocation = parse_invocation(asking);
    auto client = invocation.ok() ? invocation->connect() : invocation.error();
    if (!client.ok()) return {};
    client::Admin admin = client->admin();
    if (kind == "GROUP") return plain(names_in(admin.list_groups()));
    if (kind == "QUEUE") return plain(names_in(admin.list_queues()));
    if (kind == "LINK") return plain(names_in(admin.list_links()));
    Words topics = names_in(admin.list_topics());
    std::erase(topics, "__groups");
    return plain(topics);
  }

  const CommandLine& line_;
  Words words_;  ///< those that are neither options nor their values
  NamedCommand named_;
  const Option* awaited_ = nullptr;  ///< the next word is its value
  bool has_ended_options_ = false;
  std::map<std::string, std::string> connection_;
};

}  // namespace

Candidates candidates_for(const CommandLine& line) {
  const std::string word = line.arguments.empty() ? "" : line.arguments.back();
  Candidates candidates = PartialLine(line).complete(word);
  std::erase_if(candidates.words, [&](const Candidates::Word& one) {
    return !one.text.starts_with(word) || printable(one.text) != one.text;
  });
  return candidates;
}

}  // namespace strandlog::tools
