#include "tools/cli/queue/job_process.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "base/option_types.h"

namespace strandlog::tools {
namespace {

bool fits_a_variable(const std::optional<std::string>& text) {
  constexpr size_t kMaxVariableBytes = 4096;
  return text && text->size() <= kMaxVariableBytes && text->find('\0') == std::string::npos;
}

// A job must not be able to exceed the kernel's limit on the environment, which would stop the
// worker.
void add_header_variables(const client::Job& job, std::vector<std::string>& variables) {
  constexpr size_t kMaxHeaderBytes = 64u << 10;
  std::map<std::string, const client::Header*> last;
  for (const client::Header& header : job.headers) {
    std::string name = "STRANDLOG_JOB_HEADER_";
    for (const unsigned char letter : header.key)
      name +=
          letter < 128 && std::isalnum(letter) != 0 ? static_cast<char>(std::toupper(letter)) : '_';
    last[name] = &header;
  }
  size_t bytes = 0, omitted = 0;
  for (const auto& [name, header] : last) {
    if (!header->value) continue;
    const size_t size = name.size() + header->value->size();
    if (fits_a_variable(header->value) && bytes + size <= kMaxHeaderBytes) {
      bytes += size;
      variables.push_back(name + "=" + *header->value);
    } else {
      ++omitted;
    }
  }
  variables.push_back("STRANDLOG_JOB_OMITTED_HEADERS=" + std::to_string(omitted));
}

std::vector<std::string> job_environment(const client::Job& job, bool passes_headers) {
  std::vector<std::string> variables = {
      "STRANDLOG_JOB_TOPIC=" + job.where.topic,
      "STRANDLOG_JOB_PARTITION=" + std::to_string(job.where.partition),
      "STRANDLOG_JOB_OFFSET=" + std::to_string(job.offset),
      "STRANDLOG_JOB_DELIVERIES=" + std::to_string(job.deliveries)};
  if (fits_a_variable(job.key)) variables.push_back("STRANDLOG_JOB_KEY=" + *job.key);
  if (passes_headers) add_header_variables(job, variables);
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

struct Launch {
  const char* program;
  std::vector<char*> arguments, variables;
  int input, delay;  ///< descriptors; `delay` may be -1
  const JobGuardian& guardian;
  int error;
};

bool inherit_as(int descriptor, int number) {
  return (descriptor == number ? fcntl(number, F_SETFD, 0) : dup2(descriptor, number)) >= 0;
}

// It runs in the worker's memory, so it makes only system calls.
int become_job(void* argument) {
  Launch& launch = *static_cast<Launch*>(argument);
  setpgid(0, 0);
  launch.guardian.watch(getpid());
  std::signal(SIGPIPE, SIG_DFL);
  if (inherit_as(launch.input, STDIN_FILENO) &&
      (launch.delay < 0 || inherit_as(launch.delay, DelayFile::kDescriptor)))
    execve(launch.program, launch.arguments.data(), launch.variables.data());
  launch.error = errno;
  return 1;
}

// The job reports itself to the guardian before its program starts. After posix_spawn(), the worker
// could be killed before it had done that.
pid_t spawn(Launch& launch) {
  alignas(std::max_align_t) std::array<char, 64u << 10> stack{};
  const pid_t process =
      ::clone(become_job, stack.data() + stack.size(), CLONE_VM | CLONE_VFORK | SIGCHLD, &launch);
  if (process < 0) {
    launch.error = errno;
  } else if (launch.error != 0) {
    launch.guardian.forget(process);
    waitpid(process, nullptr, 0);
  }
  return process;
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

Result<DelayFile> DelayFile::create() {
  const int fd = memfd_create("delay", MFD_CLOEXEC);
  if (FILE* file = fd < 0 ? nullptr : fdopen(fd, "r")) return DelayFile(file);
  const std::string why = std::strerror(errno);
  if (fd >= 0) close(fd);
  return Error{Code::kIo, "cannot create a file for the job's delay: " + why};
}

Result<std::optional<client::milliseconds>> DelayFile::read() const {
  std::array<char, 64> bytes{};
  const auto size =
      static_cast<size_t>(std::max<ssize_t>(pread(fd(), bytes.data(), bytes.size(), 0), 0));
  std::ranges::replace(bytes, '\n', ' ');
  const std::string_view text = trimmed({bytes.data(), size});
  if (text.empty()) return std::optional<client::milliseconds>();
  const std::optional<int64_t> ms = parse_duration_ms(text, "s");
  if (!ms || *ms < 0 || size == bytes.size())
    return Error{Code::kInvalidArgument, "its delay is not a duration such as 90s or 2h"};
  return std::optional(client::milliseconds(*ms));
}

// A file in memory takes a job of any size, whether the process reads it or not.
Result<pid_t> start_job(const std::string& program, std::vector<std::string> arguments,
                        const client::Job& job, const JobExtras& extras,
                        const JobGuardian& guardian) {
  const std::string_view value = job.value ? std::string_view(*job.value) : "";
  const int input = memfd_create("job", MFD_CLOEXEC);
  int error = input < 0 ? errno : 0;
  if (error == 0 && pwrite(input, value.data(), value.size(), 0) != std::ssize(value))
    error = ENOMEM;
  std::vector<std::string> variables = job_environment(job, extras.passes_headers);
  Launch launch{program.c_str(),
                null_terminated(arguments),
                null_terminated(variables),
                input,
                extras.delay != nullptr ? extras.delay->fd() : -1,
                guardian,
                error};
  const pid_t process = error == 0 ? spawn(launch) : 0;
  error = launch.error;
  if (input >= 0) close(input);
  if (error != 0) return Error{Code::kIo, "cannot start " + program + ": " + std::strerror(error)};
  return process;
}

std::optional<JobEnd> end_of_job(pid_t process) {
  int status = 0;
  const pid_t ended = waitpid(process, &status, WNOHANG);
  if (ended == 0) return std::nullopt;
  if (ended < 0) return JobEnd{"an unknown exit status"};
  if (WIFSIGNALED(status)) return JobEnd{"signal " + std::to_string(WTERMSIG(status))};
  const int code = WEXITSTATUS(status);
  return JobEnd{code == 0 ? "" : "exit status " + std::to_string(code), code};
}

}  // namespace strandlog::tools
