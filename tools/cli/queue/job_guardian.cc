#include "tools/cli/queue/job_guardian.h"

#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>

namespace strandlog::tools {
namespace {

[[noreturn]] void guard_jobs(int socket) {
  for (const int ignored : {SIGINT, SIGTERM, SIGHUP}) std::signal(ignored, SIG_IGN);
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (stream != socket) close(stream);  // whoever reads the worker's output waits for its end
  }
  std::array<pid_t, JobGuardian::kMaxJobs> jobs{};
  pid_t message = 0;
  for (ssize_t size = 0; (size = recv(socket, &message, sizeof message, 0)) != 0;) {
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) break;
    auto* const place = std::ranges::find(jobs, message > 0 ? 0 : -message);
    if (place != jobs.end()) *place = std::max(message, 0);
  }
  for (const pid_t job : jobs) {
    if (job > 0) kill(-job, SIGKILL);
  }
  _exit(0);
}

Error guardian_failed(int error) {
  return {Code::kIo, std::string("cannot start the guardian of the jobs: ") + std::strerror(error)};
}

}  // namespace

Result<std::unique_ptr<JobGuardian>> JobGuardian::start() {
  std::array<int, 2> sockets{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) != 0)
    return guardian_failed(errno);
  const pid_t process = fork();
  const int error = errno;
  close(sockets[process == 0 ? 0 : 1]);
  if (process == 0) guard_jobs(sockets[1]);
  if (process < 0) {
    close(sockets[0]);
    return guardian_failed(error);
  }
  setpgid(process, process);
  return std::make_unique<JobGuardian>(process, sockets[0]);
}

JobGuardian::~JobGuardian() {
  close(socket_);
  waitpid(process_, nullptr, 0);
}

// If someone has killed the guardian, the jobs still run.
void JobGuardian::tell(pid_t message) const {
  while (send(socket_, &message, sizeof message, MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
}

}  // namespace strandlog::tools
