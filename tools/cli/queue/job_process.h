// Runs a command for one job.
#pragma once

#include <sys/types.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "strandlog/queue.h"
#include "tools/cli/queue/job_guardian.h"

namespace strandlog::tools {

/// The path of an executable file, found as a shell would. kInvalidArgument if there is none.
Result<std::string> find_program(const std::string& name);

/// A file in memory, into which a command can write the delay of its retry.
class DelayFile {
 public:
  /// The command's descriptor for it.
  static constexpr int kDescriptor = 3;

  static Result<DelayFile> create();
  int fd() const { return fileno(file_.get()); }
  /// Nothing if the file is empty. kInvalidArgument unless it has one duration.
  Result<std::optional<client::milliseconds>> read() const;

 private:
  struct Closer {
    void operator()(FILE* file) const { (void)std::fclose(file); }
  };
  explicit DelayFile(FILE* file) : file_(file) {}

  std::unique_ptr<FILE, Closer> file_;
};

struct JobExtras {
  bool passes_headers = false;
  const DelayFile* delay = nullptr;
};

/// The job's value is the process's stdin, and STRANDLOG_JOB_* variables describe the job.
/// The process leads a new process group, which the guardian watches.
Result<pid_t> start_job(const std::string& program, std::vector<std::string> arguments,
                        const client::Job& job, const JobExtras& extras,
                        const JobGuardian& guardian);

struct JobEnd {
  std::string failure;             ///< empty for exit status 0
  std::optional<int> status = {};  ///< if the process has exited by itself
};
/// Nothing while the process runs.
std::optional<JobEnd> end_of_job(pid_t process);

}  // namespace strandlog::tools
