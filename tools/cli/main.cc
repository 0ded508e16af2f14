// strandlog: the command. Parses, runs one handler, prints its error, leaves with a typed code.
#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <array>

#include "base/option_print.h"
#include "base/text_file.h"
#include "tools/cli/candidates.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

int leave(const Error& error) {
  // Who pressed Ctrl-C knows.
  if (error.code != Code::kInterrupted) print_error(error);
  return static_cast<int>(exit_of(error.code));
}

/// A closed standard descriptor would be given to the next thing that is opened, a socket even, and
/// then be read or written. One that cannot be used the way it is meant keeps its place instead.
void hold_standard_descriptors() {
  const std::array<int, 3> unusable = {O_WRONLY, O_RDONLY, O_RDONLY};
  for (int descriptor = 0; descriptor < 3; ++descriptor)
    if (::fcntl(descriptor, F_GETFD) < 0)
      (void)::open("/dev/null", unusable[static_cast<size_t>(descriptor)]);
}

/// Every poll allocates and frees megabytes. By default glibc returns them to the kernel each time,
/// and the page faults then cost more than the rest of a read.
void keep_freed_memory() {
  mallopt(M_MMAP_THRESHOLD, 32 << 20);
  mallopt(M_TRIM_THRESHOLD, 64 << 20);
}

CommandLine command_line(int argc, char** argv) {
  CommandLine line;
  line.arguments.assign(argv + (argc > 0 ? 1 : 0), argv + argc);
  line.environment = strandlog_environment();
  line.profile_name = profile_path();
  if (line.profile_name.empty()) return line;
  auto text = read_text_file(line.profile_name, "the profile");
  if (text.ok()) {
    line.profile_text = std::move(*text);
  } else if (::access(line.profile_name.c_str(), F_OK) == 0) {
    line.profile_error = text.error();
  }
  return line;
}

Result<Exit> run(Invocation& invocation) {
  const size_t width = terminal_width(STDOUT_FILENO);
  if (invocation.command == nullptr) {
    invocation.out->write(::isatty(STDOUT_FILENO) != 0 ? noun_overview(width)
                                                       : overview("", width));
    return Exit::kDone;
  }
  if (invocation.help) {
    const Command& command = *invocation.command;
    invocation.print({.document = command_json(command),
                      .table = command_help(command, width),
                      .names = {command.path}});
    return Exit::kDone;
  }
  ASSIGN(const Exit exit, invocation.command->handler(invocation));
  return exit == Exit::kUsage && invocation.asks_for_dry_run() ? Exit::kDone : exit;
}

int main(int argc, char** argv) {
  hold_standard_descriptors();
  keep_freed_memory();
  watch_interrupts();
  const CommandLine line = command_line(argc, argv);
  Out out(STDOUT_FILENO);
  if (!line.arguments.empty() && line.arguments.front() == kCompleteCommand)
    return static_cast<int>(print_candidates(line, out));
  auto invocation = parse_invocation(line);
  if (!invocation.ok()) return leave(invocation.error());
  invocation->out = &out;
  const auto result = run(*invocation);
  out.flush();
  if (!result.ok()) return leave(result.error());
  if (!out.state().ok()) return leave(out.state().error());
  return static_cast<int>(*result);
}

}  // namespace
}  // namespace strandlog::tools

int main(int argc, char** argv) { return strandlog::tools::main(argc, argv); }
