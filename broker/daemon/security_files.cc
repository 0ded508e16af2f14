#include "broker/daemon/security_files.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/background_thread.h"
#include "base/log.h"
#include "base/text_file.h"

namespace strandlog::broker {
namespace {

constexpr std::chrono::seconds kWatchInterval{1};

std::string digest_of_files(std::initializer_list<std::string> paths) {
  std::string all;
  for (const std::string& path : paths) {
    const auto text = read_text_file(path, "a file");
    all += security::digest(security::Hash::kSha256, text.ok() ? *text : "");
  }
  return all;
}

std::string digest_of_files(const wire::TlsFiles& files) {
  return digest_of_files({files.certificate, files.key, files.authorities});
}

Result<void> check_broker_keys(const security::KeyFile& keys, BrokerId self,
                               const std::string& path) {
  const auto unusable = [&](const std::string& why) {
    return Error{Code::kInvalidArgument, "cannot use the key file " + path + ": " + why};
  };
  if (keys.cluster_secrets.empty())
    return unusable("it has no line \"listener\", so it is not a broker's");
  if (std::ranges::count(keys.cluster_keys, keys.cluster_secrets.front().public_key()) == 0)
    return unusable("no line \"cluster\" has the public key of the first line \"listener\"");
  const auto owner = keys.brokers.find(keys.own.front().public_key());
  if (owner == keys.brokers.end() || owner->second != self)
    return unusable("its own key does not belong to broker " + std::to_string(self.value));
  return {};
}

void report_reload(const char* what, const Result<void>& outcome) {
  if (outcome.ok()) {
    LOG(kInfo, "reloaded security files", kv("what", what));
  } else {
    LOG(kError, "cannot reload security files: keeping the old ones", kv("what", what),
        kv("why", outcome.error().text));
  }
}

}  // namespace

Result<std::unique_ptr<SecurityFiles>> SecurityFiles::load(SecurityPaths paths, BrokerId self) {
  std::unique_ptr<SecurityFiles> files(new SecurityFiles(std::move(paths), self));
  files->keys_digest_ = digest_of_files({files->paths_.keys});
  files->tls_digest_ = digest_of_files(files->paths_.tls);
  TRY(files->load_keys());
  TRY(files->load_tls());
  return files;
}

SecurityFiles::~SecurityFiles() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stop_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void SecurityFiles::start_watching() {
  thread_ = background_thread([this] { watch(); });
}

std::shared_ptr<const security::KeyFile> SecurityFiles::keys() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

std::shared_ptr<const wire::TlsContext> SecurityFiles::tls() const {
  const std::lock_guard lock(mutex_);
  return tls_;
}

Result<void> SecurityFiles::load_keys() {
  ASSIGN(security::KeyFile keys, security::KeyFile::read(paths_.keys));
  TRY(check_broker_keys(keys, self_, paths_.keys));
  const std::lock_guard lock(mutex_);
  keys_ = std::make_shared<const security::KeyFile>(std::move(keys));
  return {};
}

Result<void> SecurityFiles::load_tls() {
  ASSIGN(auto context, wire::TlsContext::load(paths_.tls));
  const std::lock_guard lock(mutex_);
  tls_ = std::move(context);
  return {};
}

void SecurityFiles::watch() {
  const auto has_changed = [](std::string& known, const std::string& now) {
    return std::exchange(known, now) != now;
  };
  for (;;) {
    if (std::unique_lock lock(mutex_);
        stop_.wait_for(lock, kWatchInterval, [this] { return is_stopping_; }))
      return;
    if (has_changed(keys_digest_, digest_of_files({paths_.keys})))
      report_reload("keys", load_keys());
    if (has_changed(tls_digest_, digest_of_files(paths_.tls)))
      report_reload("certificates", load_tls());
  }
}

}  // namespace strandlog::broker
