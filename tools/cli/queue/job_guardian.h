// JobGuardian: kills a worker's running jobs when the worker itself is killed.
#pragma once

#include <sys/types.h>

#include <memory>

#include "base/result.h"

namespace strandlog::tools {

/// A job that outlived its worker would run beside its next delivery, and beside the later jobs of
/// its key. The guardian is a process in a group of its own, and acts when its socket closes.
class JobGuardian {
 public:
  static constexpr size_t kMaxJobs = 1000;

  /// Call it before any thread starts.
  static Result<std::unique_ptr<JobGuardian>> start();
  JobGuardian(pid_t process, int socket) : process_(process), socket_(socket) {}
  JobGuardian(const JobGuardian&) = delete;
  JobGuardian& operator=(const JobGuardian&) = delete;
  ~JobGuardian();

  /// `job` leads a process group.
  void watch(pid_t job) const { tell(job); }
  void forget(pid_t job) const { tell(-job); }

 private:
  void tell(pid_t message) const;

  const pid_t process_;
  const int socket_;
};

}  // namespace strandlog::tools
