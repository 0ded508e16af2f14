// Finds the command that some words name, also in the spellings of other tools.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

constexpr size_t kMaxCommandWords = 3;

struct NamedCommand {
  const Command* command = nullptr;
  size_t words = 0;  ///< how many of the words name it
};
NamedCommand find_command(const std::vector<std::string>& words);

/// Our noun for a word such as "topics", or else the word.
std::string usual_noun(const std::string& word);
/// The words that can follow this start of a path, in the order of the table.
std::vector<std::string> next_words(const std::string& start);
/// For words that name no command. It suggests what the user may have meant.
Error unknown_command(const std::vector<std::string>& words);

}  // namespace strandlog::tools
