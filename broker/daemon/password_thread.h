// PasswordThread: the PasswordChecker of a real broker.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "broker/security/password_checker.h"

namespace strandlog::broker {

class PasswordThread : public PasswordChecker {
 public:
  static constexpr size_t kMaxWaiting = 1024;

  /// The thread calls `wake` when poll() has a result.
  explicit PasswordThread(std::function<void()> wake);
  ~PasswordThread() override;

  bool submit(security::ScramCredential credential, std::string password,
              std::function<void(bool)> done) override;
  void poll() override;

 private:
  struct Check {
    security::ScramCredential credential;
    std::string password;
  };

  void work();

  const std::function<void()> wake_;
  std::deque<std::function<void(bool)>> callbacks_;  ///< of the caller's thread, in order
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;
  std::deque<Check> checks_;
  std::vector<bool> results_;
  std::thread thread_;
};

}  // namespace strandlog::broker
