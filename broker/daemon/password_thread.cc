#include "broker/daemon/password_thread.h"

#include <utility>

namespace strandlog::broker {

bool PasswordThread::submit(security::ScramCredential credential, std::string password,
                            std::function<void(bool)> done) {
  if (callbacks_.size() >= kMaxWaiting) return false;
  callbacks_.push_back(std::move(done));
  thread_.submit([this, stored = std::move(credential), given = std::move(password)] {
    const bool matches = stored.matches(given);
    const std::lock_guard lock(mutex_);
    results_.push_back(matches);
  });
  return true;
}

void PasswordThread::poll() {
  if (callbacks_.empty()) return;
  std::unique_lock lock(mutex_);
  const std::vector<bool> results = std::exchange(results_, {});
  lock.unlock();
  for (const bool matches : results) {
    callbacks_.front()(matches);
    callbacks_.pop_front();
  }
}

}  // namespace strandlog::broker
