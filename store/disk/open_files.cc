#include "store/disk/open_files.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <thread>
#include <utility>

#include "base/descriptors.h"
#include "base/log.h"

namespace strandlog::store {
namespace {

constexpr size_t kSpareDescriptors = 4;

/// The kernel hands out the lowest free number, so all below a new descriptor are in use.
bool is_near_the_limit(int new_fd) {
  const uint64_t limit = descriptor_limit();
  return static_cast<uint64_t>(new_fd) >= limit - std::min<uint64_t>(limit / 4, 256);
}

}  // namespace

struct OpenFiles::File {
  int fd = -1;  ///< -1: closed for being idle
  std::string path;
  int flags = 0;
  bool keep_open = false;
  size_t leases = 0;
  std::optional<std::list<File*>::iterator> idle_position;
};

OpenFiles::Lease::~Lease() {
  if (file_ == nullptr) return;
  const std::lock_guard lock(owner_.mutex_);
  if (--file_->leases == 0) owner_.make_idle(*file_);
}

OpenFiles::OpenFiles(int root_fd) : root_fd_(root_fd) {
  for (size_t i = 0; i < kSpareDescriptors; ++i) check_headroom();
}

OpenFiles::~OpenFiles() {
  for (const int fd : spare_) ::close(fd);
}

void OpenFiles::make_idle(File& file) {
  if (file.fd >= 0 && !file.keep_open) file.idle_position = idle_.insert(idle_.end(), &file);
  if (idle_.size() > max_idle_) close_idle_files(1);
}

size_t OpenFiles::close_idle_files(size_t count) {
  count = std::min(count, idle_.size());
  for (size_t i = 0; i < count; ++i) {
    File& file = *idle_.front();
    idle_.pop_front();
    file.idle_position.reset();
    ::close(std::exchange(file.fd, -1));
  }
  idle_files_closed_ += count;
  const auto now = std::chrono::steady_clock::now();
  if (now >= next_warning_) {
    next_warning_ = now + std::chrono::minutes(1);
    LOG(kWarn, "running low on file descriptors: closing idle files; raise the limit (ulimit -n)",
        kv("limit", descriptor_limit()), kv("closed_total", idle_files_closed_.load()));
  }
  return count;
}

int OpenFiles::open_descriptor(const std::string& path, int flags,
                               std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    const int fd = ::openat(root_fd_, path.c_str(), flags, 0600);
    const int error = errno;
    if (fd < 0 && error != EMFILE && error != ENFILE) return -1;
    if (fd >= 0 && !is_near_the_limit(fd)) return fd;
    std::unique_lock lock(mutex_);
    const size_t closed = close_idle_files(idle_.size() / 8 + 1);
    if (fd >= 0) return fd;
    if (closed > 0) continue;
    if (!spare_.empty()) {
      ::close(spare_.back());
      spare_.pop_back();
      continue;
    }
    lock.unlock();
    if (std::chrono::steady_clock::now() >= deadline) {
      errno = error;
      return -1;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

std::shared_ptr<OpenFiles::File> OpenFiles::add(int fd, std::string path, int flags,
                                                bool keep_open) {
  auto file = std::make_shared<File>(File{fd, std::move(path), flags, keep_open, 0, std::nullopt});
  const std::lock_guard lock(mutex_);
  make_idle(*file);
  return file;
}

void OpenFiles::remove(File& file) {
  std::unique_lock lock(mutex_);
  if (file.idle_position) idle_.erase(*file.idle_position);
  file.idle_position.reset();
  const int fd = std::exchange(file.fd, -1);
  lock.unlock();  // closing a deleted file frees its blocks, which takes time
  if (fd >= 0) ::close(fd);
}

OpenFiles::Lease OpenFiles::lease(File& file) {
  std::unique_lock lock(mutex_);
  ++file.leases;
  if (file.idle_position) idle_.erase(*file.idle_position);
  file.idle_position.reset();
  if (file.fd >= 0) return {*this, &file, file.fd, 0};
  lock.unlock();
  const int fd = open_descriptor(file.path, file.flags, kLongTimeout);
  const int error = errno;
  lock.lock();
  if (file.fd < 0) {
    file.fd = fd;
  } else if (fd >= 0) {
    ::close(fd);  // another thread was faster
  }
  return {*this, &file, file.fd, error};
}

void OpenFiles::check_headroom() {
  const int probe = ::eventfd(0, EFD_CLOEXEC);
  const std::lock_guard lock(mutex_);
  if (probe < 0 || is_near_the_limit(probe)) close_idle_files(idle_.size() / 2 + 1);
  if (probe < 0) return;
  if (spare_.size() < kSpareDescriptors) {
    spare_.push_back(probe);
  } else {
    ::close(probe);
  }
}

}  // namespace strandlog::store
