#include "tools/cli/queue/job_process.h"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace strandlog::tools {
namespace {

std::vector<std::string> job_environment(const client::Job& job) {
  constexpr size_t kMaxKeyBytes = 4096;
  std::vector<std::string> variables = {
      "STRANDLOG_JOB_TOPIC=" + job.where.topic,
      "STRANDLOG_JOB_PARTITION=" + std::to_string(job.where.partition),
      "STRANDLOG_JOB_OFFSET=" + std::to_string(job.offset),
      "STRANDLOG_JOB_DELIVERIES=" + std::to_string(job.deliveries)};
  if (job.key && job.key->size() <= kMaxKeyBytes && job.key->find('\0') == std::string::npos)
    variables.push_back("STRANDLOG_JOB_KEY=" + *job.key);
  for (char** one = environ; *one != nullptr; ++one) {
    if (!std::string_view(*one).starts_with("STRANDLOG_JOB_")) variables.emplace_back(*one);
  }
  return variables;
}

std::vector<char*> null_terminated(std::vector<std::string>& texts) {
  std::vector<char*> pointers(texts.size() + 1);
  for (size_t i = 0; i < texts.size(); ++i) pointers[i] = texts[i].data();
  return pointers;
}

bool is_program(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) && access(path.c_str(), X_OK) == 0;
}

// A worker that exits at each start of a job would make those jobs suspects, and kill them.
Result<std::string> with_interpreter_checked(const std::string& path) {
  std::array<char, 256> head{};  // the kernel reads no more
  std::ifstream(path).get(head.data(), head.size());
  const std::string line = head.data();
  if (!line.starts_with("#!")) return path;
  const size_t begin = std::min(line.size(), line.find_first_not_of(" \t", 2));
  const std::string interpreter = line.substr(begin, line.find_first_of(" \t", begin) - begin);
  if (is_program(interpreter)) return path;
  return Error{Code::kIo, "cannot start " + path + ": its interpreter \"" + interpreter +
                              "\" is not an executable file" +
                              (line.ends_with('\r') ? "; the script has Windows line ends" : "")};
}

}  // namespace

Result<std::string> find_program(const std::string& name) {
  const bool is_path = name.find('/') != std::string::npos;
  if (is_path && is_program(name)) return with_interpreter_checked(name);
  const char* search = std::getenv("PATH");
  std::istringstream folders(search != nullptr ? search : "/usr/bin:/bin");
  for (std::string folder; !is_path && std::getline(folders, folder, ':');) {
    const std::string path = (folder.empty() ? "." : folder) + "/" + name;
    if (is_program(path)) return with_interpreter_checked(path);
  }
  return Error{
      Code::kInvalidArgument,
      "\"" + name + "\" is not an executable file; for a shell command, write: -- sh -c '…'"};
}

// A file in memory takes a job of any size, whether the process reads it or not.
Result<pid_t> start_job(const std::string& program, std::vector<std::string> arguments,
                        const client::Job& job) {
  const std::string_view value = job.value ? std::string_view(*job.value) : "";
  const int input = memfd_create("job", MFD_CLOEXEC);
  int error = input < 0 ? errno : 0;
  if (error == 0 && pwrite(input, value.data(), value.size(), 0) != std::ssize(value))
    error = ENOMEM;
  pid_t process = 0;
  if (error == 0) {
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    sigset_t ignored_here;
    sigemptyset(&ignored_here);
    sigaddset(&ignored_here, SIGPIPE);
    posix_spawnattr_setsigdefault(&attributes, &ignored_here);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
    std::vector<std::string> variables = job_environment(job);
    error = posix_spawn(&process, program.c_str(), &actions, &attributes,
                        null_terminated(arguments).data(), null_terminated(variables).data());
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
  }
  if (input >= 0) close(input);
  if (error != 0) return Error{Code::kIo, "cannot start " + program + ": " + std::strerror(error)};
  return process;
}

std::optional<std::string> failure_of_job(pid_t process) {
  int status = 0;
  const pid_t ended = waitpid(process, &status, WNOHANG);
  if (ended == 0) return std::nullopt;
  if (ended < 0) return "an unknown exit status";
  if (WIFSIGNALED(status)) return "signal " + std::to_string(WTERMSIG(status));
  return WEXITSTATUS(status) == 0 ? "" : "exit status " + std::to_string(WEXITSTATUS(status));
}

}  // namespace strandlog::tools
