// What can follow on a command line. The completion scripts of all shells ask for this.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/frame/command.h"

namespace strandlog::tools {

struct Candidates {
  struct Word {
    std::string text;
    std::string description = {};
  };
  std::vector<Word> words = {};
  bool are_files = false;  ///< the shell should complete a path instead
};

/// The last argument is the unfinished word. Names come from the cluster that the other arguments
/// and the profile select, within half a second per request.
Candidates candidates_for(const CommandLine& line);

/// `strandlog __complete SHELL WORD…`: prints the candidates as that shell's script reads them.
constexpr const char* kCompleteCommand = "__complete";
Exit print_candidates(CommandLine line, Out& out);

}  // namespace strandlog::tools
