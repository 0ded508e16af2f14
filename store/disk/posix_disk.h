// PosixDisk: the real Disk, a directory served by one thread per lane.
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/env.h"
#include "store/disk/open_files.h"
#include "store/disk/read_pacer.h"

namespace strandlog::store {

/// A Disk on the file system below one directory. One thread calls it; each lane runs on
/// a thread of its own, the background lane's with lower CPU and I/O priority.
///
/// Direct modes use O_DIRECT; a file system that refuses it gets buffered ones, and
/// what it remembers is dropped when such a file is opened for reading.
/// Errors: kNotFound for an absent file, kDiskFull for ENOSPC and EDQUOT, kIo for the rest; the
/// text names what was tried, path, position and errno.
class PosixDisk : public Disk {
 public:
  /// Operations waiting in one lane; submit() of one more blocks the caller until a place is free.
  static constexpr size_t kQueueLimit = 4096;

  /// `root` must exist; kIo when it cannot be opened or no thread or eventfd is to be had.
  static Result<std::unique_ptr<PosixDisk>> open(const std::string& root);
  /// Waits until everything submitted has run; its completions are dropped.
  ~PosixDisk() override;
  PosixDisk(const PosixDisk&) = delete;
  PosixDisk& operator=(const PosixDisk&) = delete;

  /// An eventfd that is readable when completions wait for poll(), which clears it. A lane that has
  /// more to do may signal later.
  int wake_fd() const { return wake_fd_; }
  /// Files that were closed for lack of descriptors, to be opened again at their next use.
  void limit_idle_files(size_t count) { open_files_.limit_idle_files(count); }
  uint64_t idle_files_closed() const { return open_files_.idle_files_closed(); }

  Result<FileHandle> open(const std::string& path, OpenMode mode) override;
  FileHandle open_later(const std::string& path, OpenMode mode) override;
  /// Waits for this file's submitted operations first.
  void close(FileHandle file) override;
  Result<uint64_t> size(FileHandle file) override;
  Result<uint64_t> read(FileHandle file, uint64_t position, MutableByteView into) override;
  Result<void> write(FileHandle file, uint64_t position, ByteView bytes) override;
  Result<void> flush(FileHandle file) override;
  Result<void> allocate(FileHandle file, uint64_t bytes) override;
  Result<void> make_directory(const std::string& path) override;
  Result<void> flush_directory(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& path) override;
  Result<void> remove(const std::string& path) override;
  Result<uint64_t> free_bytes() override;
  /// True on ext4 and XFS from Linux 5.17, where syncfs(2) flushes everything and reports failures,
  /// unless the segments are on another file system.
  bool can_flush_all() const override { return can_flush_all_; }
  void submit(DiskOp op) override;
  void poll(std::vector<DiskDone>& done) override;

 private:
  struct OpenFile {
    OpenFile(std::string name, OpenMode how) : mode(how), path(std::move(name)) {}
    const OpenMode mode;
    const std::string path;
    std::mutex opening;
    std::shared_ptr<OpenFiles::File> descriptor;  ///< null until connect() has succeeded
  };
  /// An operation with all its thread needs; the open file outlives it.
  struct Task {
    DiskOp op;
    std::shared_ptr<OpenFile> file;
  };
  struct Lane {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<Task> queue;  ///< the first one is being run
    std::vector<DiskDone> done;
    bool stop = false;
    std::thread thread;
  };

  PosixDisk(int root_fd, int wake_fd);
  void serve(Lane& lane);
  /// Opens the file for the first time. Any thread may call it.
  Result<void> connect(OpenFile& file, bool makes_directory);
  FileHandle add(std::shared_ptr<OpenFile> file);
  DiskDone complete(const Task& task);
  Result<uint64_t> run(const Task& task);
  Result<uint64_t> read_yielding(int fd, const std::string& path, const DiskOp& op);
  /// Calls `use` with the file's descriptor, which it opens again if it was closed.
  template <class Use>
  std::invoke_result_t<Use, int> with_descriptor(const OpenFile& file, const Use& use);
  const std::shared_ptr<OpenFile>& opened(FileHandle file) const;

  const int root_fd_;
  const int wake_fd_;
  std::atomic<bool> is_signaled_{false};  ///< wake_fd_ is readable, or is about to be
  const bool can_flush_all_;
  OpenFiles open_files_;
  ReadPacer pacer_;
  uint64_t polls_ = 0;
  std::atomic<bool> direct_refused_{false};
  uint64_t next_handle_ = 1;
  std::map<FileHandle, std::shared_ptr<OpenFile>> files_;
  std::array<std::atomic<bool>, DiskOp::kLanes> has_done_{};  ///< by lane; poll() locks only those
  std::array<Lane, DiskOp::kLanes> lanes_;
};

}  // namespace strandlog::store
