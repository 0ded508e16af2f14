// completion: the scripts for each shell, and the candidates in the form that each script reads.
#include <cctype>

#include "tools/cli/candidates.h"

namespace strandlog::tools {
namespace {

// Each script falls back to the program on the PATH if its first word is an alias. Exit code 3 asks
// for file names.
constexpr const char* kBashScript = R"script(_strandlog() {
  local program=${COMP_WORDS[0]} found
  type -P -- "$program" >/dev/null || program=strandlog
  COMPREPLY=()
  found=$("$program" __complete bash "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  if (($? == 3)); then
    compopt -o default 2>/dev/null
  elif [[ -n $found ]]; then
    mapfile -t COMPREPLY <<<"$found"
  fi
  return 0
}
complete -F _strandlog strandlog
)script";

constexpr const char* kZshScript = R"script(#compdef strandlog
_strandlog() {
  local program=${(Q)words[1]} found
  whence -p -- "$program" >/dev/null || program=strandlog
  found=$("$program" __complete zsh "${(@)words[2,CURRENT-1]}" "${compstate[quote]}$PREFIX" 2>/dev/null)
  if (($? == 3)); then
    compset -P '--*='
    _files
  elif [[ -n $found ]]; then
    local -a candidates=("${(@f)found}")
    _describe strandlog candidates
  fi
}
if [[ $funcstack[1] == _strandlog ]]; then
  _strandlog "$@"
else
  (($+functions[compdef])) || { autoload -U compinit && compinit; }
  compdef _strandlog strandlog
fi
)script";

constexpr const char* kFishScript = R"script(function __strandlog_complete
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -l program $words[1]
    command -q -- $program; or set program strandlog
    set -e words[1]
    $program __complete fish (string escape -- $words) "$word" 2>/dev/null
    if test $status = 3
        __fish_complete_path "$word"
    end
end
complete -c strandlog -f -a '(__strandlog_complete)'
)script";

/// As the shell would pass it on. `quote` becomes the one that is still open, or 0.
std::string without_quotes(const std::string& word, char& quote) {
  std::string text;
  quote = 0;
  for (size_t i = 0; i < word.size(); ++i) {
    if (word[i] == '\\' && quote != '\'' && i + 1 < word.size()) {
      text += word[++i];
    } else if (quote == 0 ? word[i] == '"' || word[i] == '\'' : word[i] == quote) {
      quote = quote == 0 ? word[i] : '\0';
    } else {
      text += word[i];
    }
  }
  return text;
}

/// Bash makes a word of each = and : in an argument.
std::vector<std::string> rejoined(const std::vector<std::string>& words) {
  std::vector<std::string> arguments;
  bool continues = false;
  for (const std::string& word : words) {
    const bool is_break = !word.empty() && word.find_first_not_of("=:") == std::string::npos;
    if (arguments.empty() || !(is_break || continues)) arguments.emplace_back();
    arguments.back() += word;
    continues = is_break;
  }
  return arguments;
}

std::string with_backslashes(const std::string& text, bool (*needs_one)(unsigned char)) {
  std::string escaped;
  for (const char letter : text) {
    if (needs_one(static_cast<unsigned char>(letter))) escaped += '\\';
    escaped += letter;
  }
  return escaped;
}

/// Bash inserts it as it is, in place of the part of `typed` after its last = or :.
std::string bash_line(const std::string& candidate, const std::string& typed) {
  char quote = 0;
  const std::string plain = without_quotes(typed, quote);
  if (typed.find_first_of("\"'") != std::string::npos) {
    // After an open quote, it replaces what follows the quote. It keeps a closed one.
    const bool is_one_open_quote = quote != 0 && typed == quote + plain;
    const bool is_harmless = candidate.find_first_of("\"'$`\\!") == std::string::npos;
    return is_one_open_quote && is_harmless ? candidate + "\n" : "";
  }
  const std::string kept = without_quotes(typed.substr(0, typed.find_last_of("=:") + 1), quote);
  return with_backslashes(candidate.substr(std::min(kept.size(), candidate.size())),
                          [](unsigned char letter) {
                            return letter < 128 && std::isalnum(letter) == 0 &&
                                   std::string_view("._-/=:,+").find(static_cast<char>(letter)) ==
                                       std::string_view::npos;
                          }) +
         "\n";
}

Result<Exit> completion(Invocation& invocation) {
  const std::string& shell = invocation.positionals[0];
  const std::string script = shell == "bash"   ? kBashScript
                             : shell == "zsh"  ? kZshScript
                             : shell == "fish" ? kFishScript
                                               : "";
  if (script.empty())
    return Error{Code::kInvalidArgument, "no completion for \"" + shell + "\": bash, zsh or fish"};
  invocation.print({.document = {{"shell", shell}, {"script", script}},
                    .table = script,
                    .names = {"bash", "zsh", "fish"}});
  return Exit::kDone;
}

}  // namespace

Exit print_candidates(CommandLine line, Out& out) {
  if (line.arguments.size() < 3) return Exit::kUsage;
  const std::string shell = line.arguments[1];
  line.arguments.erase(line.arguments.begin(), line.arguments.begin() + 2);
  if (shell == "bash") line.arguments = rejoined(line.arguments);
  const std::string typed = line.arguments.back();
  char quote = 0;
  for (std::string& word : line.arguments) word = without_quotes(word, quote);
  const Candidates candidates = candidates_for(line);
  for (const auto& [text, description] : candidates.words) {
    if (shell == "bash") {
      out.write(bash_line(text, typed));
      continue;
    }
    const auto is_special = [](unsigned char letter) { return letter == ':' || letter == '\\'; };
    out.write(shell == "zsh" ? with_backslashes(text, is_special) : text);
    if (!description.empty()) out.write((shell == "zsh" ? ":" : "\t") + description);
    out.write("\n");
  }
  out.flush();
  return candidates.are_files ? Exit::kNotFound : Exit::kDone;
}

std::vector<Command> completion_commands() {
  return {{.path = "completion",
           .summary = "print a shell script that completes commands, options, topics, groups, "
                      "queues and profiles",
           .positionals = {{.name = "SHELL", .help = "bash, zsh or fish"}},
           .examples = {"source <(strandlog completion bash)"},
           .json = R"({"shell","script"})",
           .handler = completion}};
}

}  // namespace strandlog::tools
