// OpenFiles: lets a disk keep more files open than the process has descriptors for.
#pragma once

#include <atomic>
#include <chrono>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace strandlog::store {

/// When descriptors run low, it closes the files that were idle for longest, and opens each again
/// at its next use. A flush through the new descriptor covers the writes through the old one.
/// Any thread may call it.
class OpenFiles {
 public:
  struct File;

  /// Keeps a file's descriptor open while it lives.
  class Lease {
   public:
    Lease(OpenFiles& owner, File* file, int fd, int error)
        : owner_(owner), file_(file), fd_(fd), error_(error) {}
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    int fd() const { return fd_; }        ///< -1: the file could not be opened again
    int error() const { return error_; }  ///< the errno of that failure

   private:
    OpenFiles& owner_;
    File* file_;
    int fd_;
    int error_;
  };

  /// Paths are relative to `root_fd`, which must outlive the object.
  explicit OpenFiles(int root_fd);
  ~OpenFiles();
  OpenFiles(const OpenFiles&) = delete;
  OpenFiles& operator=(const OpenFiles&) = delete;

  /// Like openat(). Without a free descriptor it frees one, or retries until `timeout`.
  int open_descriptor(const std::string& path, int flags, std::chrono::milliseconds timeout);
  /// Takes over `fd`, which `flags` opened. With `keep_open` it is never closed for being idle.
  std::shared_ptr<File> add(int fd, std::string path, int flags, bool keep_open);
  /// Closes the file for good. It must have no lease.
  void remove(File& file);
  Lease lease(File& file);

  /// For a process whose descriptors are not all the store's. Call it before the first use.
  void limit_idle_files(size_t count) { max_idle_ = count; }
  /// Closes idle files if sockets have taken most of the remaining descriptors. Call it regularly.
  void check_headroom();
  uint64_t idle_files_closed() const { return idle_files_closed_.load(); }

  /// How long a use of a file or directory waits for a descriptor.
  static constexpr std::chrono::milliseconds kLongTimeout{60'000};

 private:
  /// These two need the lock.
  size_t close_idle_files(size_t count);
  void make_idle(File& file);

  const int root_fd_;
  size_t max_idle_ = SIZE_MAX;
  std::mutex mutex_;
  std::list<File*> idle_;   ///< open and without a lease; least recently used first
  std::vector<int> spare_;  ///< descriptors held only to be freed when nothing else can be
  std::chrono::steady_clock::time_point next_warning_;
  std::atomic<uint64_t> idle_files_closed_{0};
};

}  // namespace strandlog::store
