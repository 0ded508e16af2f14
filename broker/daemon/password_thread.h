// PasswordThread: the PasswordChecker of a real broker.
#pragma once

#include <deque>
#include <mutex>
#include <vector>

#include "broker/daemon/job_threads.h"
#include "broker/security/password_checker.h"

namespace strandlog::broker {

class PasswordThread : public PasswordChecker {
 public:
  static constexpr size_t kMaxWaiting = 1024;

  /// The thread calls `wake` when poll() has a result.
  explicit PasswordThread(std::function<void()> wake) : thread_(1, std::move(wake), "passwords") {}

  bool submit(security::ScramCredential credential, std::string password,
              std::function<void(bool)> done) override;
  void poll() override;

 private:
  std::deque<std::function<void(bool)>> callbacks_;  ///< of the caller's thread, in order
  std::mutex mutex_;
  std::vector<bool> results_;
  JobThreads thread_;  ///< only one, so that the results keep their order
};

}  // namespace strandlog::broker
