// SecurityFiles: the broker's keys and certificates, reloaded when their files change.
#pragma once

#include <atomic>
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
  /// The first is for the HTTP port, and for the Kafka listeners without files of their own.
  std::vector<wire::TlsFiles> tls;
  wire::PrincipalMapping principals = {};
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
  /// By its place in SecurityPaths::tls.
  std::shared_ptr<const wire::TlsContext> tls(size_t place = 0) const;
  /// Of the certificate that expires first.
  wire::Validity validity() const;
  /// How many of the files on disk are not in use, because they were refused.
  size_t refused() const { return refused_; }

 private:
  SecurityFiles(SecurityPaths paths, BrokerId self) : paths_(std::move(paths)), self_(self) {}
  Result<void> load_keys();
  Result<void> load_tls(size_t place);
  /// The key file, and then each set of TLS files.
  std::vector<std::string> digests() const;
  void watch();

  const SecurityPaths paths_;
  const BrokerId self_;
  std::vector<std::string> digests_;  ///< of the content that was last tried
  std::atomic<size_t> refused_ = 0;
  mutable std::mutex mutex_;
  std::condition_variable stop_;
  bool is_stopping_ = false;
  std::shared_ptr<const security::KeyFile> keys_;
  std::vector<std::shared_ptr<const wire::TlsContext>> tls_{paths_.tls.size()};
  std::thread thread_;
};

}  // namespace strandlog::broker
