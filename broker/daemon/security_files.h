// SecurityFiles: the broker's keys and certificates, reloaded when their files change.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "base/security/key_file.h"
#include "wire/stream/tls_context.h"

namespace strandlog::broker {

struct SecurityPaths {
  std::string keys;
  wire::TlsFiles tls;
};

/// A thread reads the files once a second. Files that cannot be used are reported, and the previous
/// content stays in use. Any thread may call the getters.
class SecurityFiles {
 public:
  /// kInvalidArgument if a file cannot be used.
  static Result<std::unique_ptr<SecurityFiles>> load(SecurityPaths paths, BrokerId self);
  ~SecurityFiles();

  void start_watching();
  std::shared_ptr<const security::KeyFile> keys() const;
  std::shared_ptr<const wire::TlsContext> tls() const;

 private:
  SecurityFiles(SecurityPaths paths, BrokerId self) : paths_(std::move(paths)), self_(self) {}
  Result<void> load_keys();
  Result<void> load_tls();
  void watch();

  const SecurityPaths paths_;
  const BrokerId self_;
  std::string keys_digest_;  ///< of the content that was last tried
  std::string tls_digest_;
  mutable std::mutex mutex_;
  std::condition_variable stop_;
  bool is_stopping_ = false;
  std::shared_ptr<const security::KeyFile> keys_;
  std::shared_ptr<const wire::TlsContext> tls_;
  std::thread thread_;
};

}  // namespace strandlog::broker
