// System calls of the real disk: whole transfers or an error, never a short one.
#include "store/disk/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>
#include <utility>

#include "base/background_thread.h"
#include "base/log.h"
#include "store/format/journal_format.h"
#include "store/format/segment_format.h"
#include "store/pages.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kAlignment = 4096;
constexpr uint64_t kPollsPerHeadroomCheck = 16;
constexpr mode_t kDirectoryMode = 0700;

Error failed_call(const std::string& what, int number) {
  Code code = Code::kIo;
  if (number == ENOSPC || number == EDQUOT) code = Code::kDiskFull;
  if (number == ENOENT) code = Code::kNotFound;
  if (number == EMFILE || number == ENFILE) code = Code::kBusy;  // of the process, not of the disk
  return {code, what + ": " + std::generic_category().message(number) + " (errno " +
                    std::to_string(number) + ")"};
}

std::string at(const char* verb, const std::string& path, uint64_t position, uint64_t bytes) {
  return std::string(verb) + " " + path + " at " + std::to_string(position) + ", " +
         std::to_string(bytes) + " bytes";
}

// The root is "" or "." to callers; the system calls want ".".
const char* directory_name(const std::string& path) { return path.empty() ? "." : path.c_str(); }

void check_aligned(OpenMode mode, uint64_t position, const void* memory, uint64_t size) {
  if (!is_direct(mode)) return;
  CHECK(position % kAlignment == 0);
  CHECK(size % kAlignment == 0);
  CHECK(reinterpret_cast<uintptr_t>(memory) % kAlignment == 0);
}

// Drops the first `count` bytes of what is still to be transferred.
void advance(std::vector<iovec>& rest, size_t& first, uint64_t count) {
  while (count > 0) {
    iovec& head = rest[first];
    if (count < head.iov_len) {
      head.iov_base = static_cast<uint8_t*>(head.iov_base) + count;
      head.iov_len -= count;
      return;
    }
    count -= head.iov_len;
    ++first;
  }
}

// On a device with forced unit access, a durable write is one command instead of two.
ssize_t write_durably(int fd, const iovec* pieces, int count, off_t position) {
  ssize_t moved = ::pwritev2(fd, pieces, count, position, RWF_DSYNC);
  if (moved >= 0 || (errno != EOPNOTSUPP && errno != ENOSYS)) return moved;
  moved = ::pwritev(fd, pieces, count, position);
  return moved > 0 && ::fdatasync(fd) != 0 ? -1 : moved;
}

Result<uint64_t> write_all(int fd, const std::string& path, uint64_t position,
                           const std::vector<ByteView>& pieces, bool is_durable = false) {
  const auto write = is_durable ? write_durably : ::pwritev;
  const char* verb = is_durable ? "write and flush" : "write";
  std::vector<iovec> rest;
  uint64_t total = 0, done = 0;
  for (ByteView piece : pieces) {
    if (piece.empty()) continue;
    rest.push_back({const_cast<uint8_t*>(piece.data()), piece.size()});
    total += piece.size();
  }
  size_t first = 0;
  while (done < total) {
    int count = static_cast<int>(std::min<size_t>(rest.size() - first, IOV_MAX));
    ssize_t moved = write(fd, rest.data() + first, count, static_cast<off_t>(position + done));
    if (moved < 0 && errno == EINTR) continue;
    if (moved < 0) return failed_call(at(verb, path, position + done, total - done), errno);
    if (moved == 0) return failed_call(at(verb, path, position + done, total - done), EIO);
    done += static_cast<uint64_t>(moved);
    advance(rest, first, static_cast<uint64_t>(moved));
  }
  return total;
}

Result<uint64_t> read_all(int fd, const std::string& path, uint64_t position,
                          MutableByteView into) {
  uint64_t done = 0;
  while (done < into.size()) {
    ssize_t moved =
        ::pread(fd, into.data() + done, into.size() - done, static_cast<off_t>(position + done));
    if (moved < 0 && errno == EINTR) continue;
    if (moved < 0) return failed_call(at("read", path, position + done, into.size() - done), errno);
    if (moved == 0) break;
    done += static_cast<uint64_t>(moved);
    // A direct read that stops inside a block has met the end of the file.
    if (done % 512 != 0 && done < into.size()) break;
  }
  return done;
}

// From the end of the file up to `bytes`, in whole pages, which O_DIRECT accepts.
Result<void> extend_with_zeroes(int fd, const std::string& path, uint64_t bytes) {
  static std::once_flag warned;
  std::call_once(warned, [] {
    LOG(kWarn, "the file system does not support fallocate: writing zeroes to reserve space");
  });
  struct stat info {};
  if (::fstat(fd, &info) != 0) return failed_call("stat " + path, errno);
  Pages zeroes(1u << 20);
  std::memset(zeroes.data(), 0, zeroes.size());
  for (uint64_t at = page_up(static_cast<uint64_t>(info.st_size)); at < bytes;
       at += zeroes.size()) {
    const size_t size = std::min<uint64_t>(zeroes.size(), page_up(bytes) - at);
    TRY(write_all(fd, path, at, {ByteView(zeroes.data(), size)}));
  }
  return {};
}

// Without fallocate(2), posix_fallocate() tries single bytes, which O_DIRECT refuses with EINVAL.
Result<void> allocate_all(int fd, const std::string& path, uint64_t bytes) {
  int number = 0;
  do {
    number = ::posix_fallocate(fd, 0, static_cast<off_t>(bytes));
  } while (number == EINTR);
  if (number == 0 || bytes == 0) return {};
  if (number == EOPNOTSUPP || number == ENOSYS || number == EINVAL) {
    return extend_with_zeroes(fd, path, bytes);
  }
  return failed_call(at("allocate", path, 0, bytes), number);
}

// Never retried: after a failed flush the kernel may have dropped the dirty pages.
Result<void> flush_all(int fd, const std::string& path) {
  if (::fdatasync(fd) != 0) return failed_call("flush " + path, errno);
  return {};
}

Result<void> remove_at(int root_fd, const std::string& path) {
  if (::unlinkat(root_fd, path.c_str(), 0) == 0) return {};
  if (errno == EISDIR && ::unlinkat(root_fd, path.c_str(), AT_REMOVEDIR) == 0) return {};
  return failed_call("remove " + path, errno);
}

int open_directory(OpenFiles& files, const std::string& path) {
  return files.open_descriptor(directory_name(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                               OpenFiles::kLongTimeout);
}

Result<void> flush_directory_at(OpenFiles& files, const std::string& path) {
  int fd = open_directory(files, path);
  if (fd < 0) return failed_call("open directory " + path, errno);
  int number = ::fsync(fd) == 0 ? 0 : errno;
  ::close(fd);
  if (number != 0) return failed_call("flush directory " + path, number);
  return {};
}

// Nice 10 and the lowest best-effort I/O class, of this thread alone. Advice: failure is harmless.
void lower_priority() {
  constexpr int kWhoProcess = 1, kBestEffort = 2, kClassShift = 13, kLowest = 7;
  auto thread = static_cast<id_t>(::syscall(SYS_gettid));
  ::setpriority(PRIO_PROCESS, thread, 10);
  ::syscall(SYS_ioprio_set, kWhoProcess, 0, kBestEffort << kClassShift | kLowest);
}

bool names_a_path(DiskOp::Kind kind) {
  return kind == DiskOp::Kind::kRemove || kind == DiskOp::Kind::kFlushDirectory ||
         kind == DiskOp::Kind::kFlushAll;
}

bool has_reliable_syncfs(int fd) {
  struct statfs file_system {};
  utsname system{};
  if (::fstatfs(fd, &file_system) != 0 || ::uname(&system) != 0) return false;
  struct stat root {};
  struct stat segments {};
  const bool has_segments =
      ::fstat(fd, &root) == 0 && ::fstatat(fd, kSegmentsDirectory, &segments, 0) == 0;
  if (!has_segments || root.st_dev != segments.st_dev) return false;
  const bool is_known =
      file_system.f_type == EXT4_SUPER_MAGIC || file_system.f_type == XFS_SUPER_MAGIC;
  return is_known && ::strverscmp(system.release, "5.17") >= 0;
}

// A wake-up costs as much as a small write. A group commit needs all operations of a direct lane,
// and the background lane only needs more work before its queue is empty.
bool wakes_loop(DiskOp::Lane lane, size_t queued) {
  constexpr size_t kBackgroundBatch = 8;
  if (lane == DiskOp::Lane::kBackground) return queued % kBackgroundBatch == 0;
  return queued == 0 || lane < DiskOp::Lane::kDirect;
}

int64_t steady_us() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

size_t lane_number(DiskOp::Lane lane) { return static_cast<size_t>(lane); }

}  // namespace

Result<std::unique_ptr<PosixDisk>> PosixDisk::open(const std::string& root) {
  int root_fd = ::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (root_fd < 0) return failed_call("open directory " + root, errno);
  int wake_fd = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (wake_fd < 0) {
    int number = errno;
    ::close(root_fd);
    return failed_call("eventfd", number);
  }
  std::unique_ptr<PosixDisk> disk(new PosixDisk(root_fd, wake_fd));
  try {
    for (Lane& lane : disk->lanes_) {
      lane.thread = background_thread("disk", [&disk = *disk, &lane] { disk.serve(lane); });
    }
  } catch (const std::system_error& error) {
    return failed_call("start a disk thread", error.code().value());
  }
  return disk;
}

PosixDisk::PosixDisk(int root_fd, int wake_fd)
    : root_fd_(root_fd),
      wake_fd_(wake_fd),
      can_flush_all_(has_reliable_syncfs(root_fd)),
      open_files_(root_fd) {}

PosixDisk::~PosixDisk() {
  for (Lane& lane : lanes_) {
    std::lock_guard lock(lane.mutex);
    lane.stop = true;
    lane.changed.notify_all();
  }
  for (Lane& lane : lanes_) {
    if (lane.thread.joinable()) lane.thread.join();
  }
  for (const auto& [handle, file] : files_) {
    if (file->descriptor) open_files_.remove(*file->descriptor);
  }
  ::close(wake_fd_);
  ::close(root_fd_);
}

const std::shared_ptr<PosixDisk::OpenFile>& PosixDisk::opened(FileHandle file) const {
  auto it = files_.find(file);
  CHECK(it != files_.end());
  return it->second;
}

template <class Use>
std::invoke_result_t<Use, int> PosixDisk::with_descriptor(const OpenFile& file, const Use& use) {
  const OpenFiles::Lease lease = open_files_.lease(*file.descriptor);
  if (lease.fd() < 0) return failed_call("open " + file.path + " again", lease.error());
  return use(lease.fd());
}

// ------------------------------------------------------------------------------------- blocking

Result<void> PosixDisk::connect(OpenFile& file, bool makes_directory) {
  const std::lock_guard lock(file.opening);
  if (file.descriptor) return {};
  const std::string& path = file.path;
  const OpenMode mode = file.mode;
  if (const size_t slash = path.rfind('/'); makes_directory && slash != std::string::npos)
    TRY(make_directory(path.substr(0, slash)));
  int flags = O_CLOEXEC | O_NOFOLLOW | (is_for_reading(mode) ? O_RDONLY : O_RDWR | O_CREAT);
  constexpr std::chrono::milliseconds kTimeout(100);  // the event loop or a lane waits
  const bool direct = is_direct(mode);
  if (direct) flags |= O_DIRECT;
  int fd = open_files_.open_descriptor(path, flags, kTimeout);
  if (fd < 0 && direct && errno == EINVAL) {  // tmpfs and some FUSE file systems
    if (!direct_refused_.exchange(true)) {
      LOG(kWarn, "the file system does not support O_DIRECT: using buffered I/O");
    }
    flags &= ~O_DIRECT;
    fd = open_files_.open_descriptor(path, flags, kTimeout);
    if (fd >= 0 && mode == OpenMode::kReadDirect) ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  }
  // An absent directory is not an absent file: the caller of a write asked for creation.
  if (fd < 0 && errno == ENOENT && !is_for_reading(mode)) {
    return Error{Code::kIo, "open " + path + ": its directory does not exist"};
  }
  if (fd < 0) return failed_call("open " + path, errno);
  struct stat info {};
  if (::fstat(fd, &info) != 0 || !S_ISREG(info.st_mode)) {
    ::close(fd);
    return Error{Code::kIo, "open " + path + ": not a regular file"};
  }
  // A journal file or a file that is being read may be deleted meanwhile, and is still needed.
  const bool keep_open = path.starts_with(kJournalDirectory) || is_for_reading(mode);
  file.descriptor = open_files_.add(fd, path, flags, keep_open);
  return {};
}

FileHandle PosixDisk::add(std::shared_ptr<OpenFile> file) {
  const FileHandle handle{next_handle_++};
  files_[handle] = std::move(file);
  return handle;
}

Result<FileHandle> PosixDisk::open(const std::string& path, OpenMode mode) {
  auto file = std::make_shared<OpenFile>(path, mode);
  TRY(connect(*file, false));
  return add(std::move(file));
}

FileHandle PosixDisk::open_later(const std::string& path, OpenMode mode) {
  return add(std::make_shared<OpenFile>(path, mode));
}

void PosixDisk::close(FileHandle handle) {
  auto it = files_.find(handle);
  if (it == files_.end()) return;
  for (Lane& lane : lanes_) {
    std::unique_lock lock(lane.mutex);
    lane.changed.wait(lock, [&] {
      return std::none_of(lane.queue.begin(), lane.queue.end(),
                          [&](const Task& task) { return task.file == it->second; });
    });
  }
  if (it->second->descriptor) open_files_.remove(*it->second->descriptor);
  files_.erase(it);
}

Result<uint64_t> PosixDisk::size(FileHandle handle) {
  const OpenFile& file = *opened(handle);
  return with_descriptor(file, [&](int fd) -> Result<uint64_t> {
    struct stat info {};
    if (::fstat(fd, &info) != 0) return failed_call("stat " + file.path, errno);
    return static_cast<uint64_t>(info.st_size);
  });
}

Result<uint64_t> PosixDisk::read(FileHandle handle, uint64_t position, MutableByteView into) {
  const OpenFile& file = *opened(handle);
  check_aligned(file.mode, position, into.data(), into.size());
  return with_descriptor(file, [&](int fd) { return read_all(fd, file.path, position, into); });
}

Result<void> PosixDisk::write(FileHandle handle, uint64_t position, ByteView bytes) {
  const OpenFile& file = *opened(handle);
  CHECK(!is_for_reading(file.mode));
  check_aligned(file.mode, position, bytes.data(), bytes.size());
  auto written =
      with_descriptor(file, [&](int fd) { return write_all(fd, file.path, position, {bytes}); });
  if (!written.ok()) return written.error();
  return {};
}

Result<void> PosixDisk::flush(FileHandle handle) {
  const OpenFile& file = *opened(handle);
  return with_descriptor(file, [&](int fd) { return flush_all(fd, file.path); });
}

Result<void> PosixDisk::allocate(FileHandle handle, uint64_t bytes) {
  const OpenFile& file = *opened(handle);
  return with_descriptor(file, [&](int fd) { return allocate_all(fd, file.path, bytes); });
}

Result<void> PosixDisk::make_directory(const std::string& path) {
  if (path.empty() || ::mkdirat(root_fd_, path.c_str(), kDirectoryMode) == 0) return {};
  int number = errno;
  struct stat info {};
  if (number == EEXIST && ::fstatat(root_fd_, path.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
      S_ISDIR(info.st_mode)) {
    return {};
  }
  Error error = failed_call("make directory " + path, number);
  error.code = error.code == Code::kNotFound ? Code::kIo : error.code;
  return error;
}

Result<void> PosixDisk::flush_directory(const std::string& path) {
  return flush_directory_at(open_files_, path);
}

Result<std::vector<std::string>> PosixDisk::list(const std::string& path) {
  int fd = open_directory(open_files_, path);
  if (fd < 0) return failed_call("open directory " + path, errno);
  DIR* directory = ::fdopendir(fd);
  if (directory == nullptr) {
    int number = errno;
    ::close(fd);
    return failed_call("list " + path, number);
  }
  std::vector<std::string> names;
  errno = 0;
  while (dirent* item = ::readdir(directory)) {
    std::string name = item->d_name;
    if (name != "." && name != "..") names.push_back(std::move(name));
    errno = 0;
  }
  int number = errno;
  ::closedir(directory);
  if (number != 0) return failed_call("list " + path, number);
  std::sort(names.begin(), names.end());
  return names;
}

Result<void> PosixDisk::remove(const std::string& path) { return remove_at(root_fd_, path); }

Result<uint64_t> PosixDisk::free_bytes() {
  struct statvfs info {};
  if (::fstatvfs(root_fd_, &info) != 0) return failed_call("statvfs", errno);
  return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
}

// --------------------------------------------------------------------------------- asynchronous

void PosixDisk::submit(DiskOp op) {
  Task task;
  if (!names_a_path(op.kind)) {
    task.file = opened(op.file);
    uint64_t position = op.position;
    for (const Bytes& piece : op.pieces) {
      check_aligned(task.file->mode, position, piece.data(), piece.size());
      position += piece.size();
    }
    if (op.kind == DiskOp::Kind::kRead) {
      check_aligned(task.file->mode, op.position, op.into.data(), op.into.size());
    }
  }
  Lane& lane = lanes_[lane_number(op.lane)];
  task.op = std::move(op);
  std::unique_lock lock(lane.mutex);
  lane.changed.wait(lock, [&] { return lane.queue.size() < kQueueLimit; });
  lane.queue.push_back(std::move(task));
  lock.unlock();  // or its thread wakes only to wait for the lock
  lane.changed.notify_all();
}

void PosixDisk::poll(std::vector<DiskDone>& done) {
  if (++polls_ % kPollsPerHeadroomCheck == 0) open_files_.check_headroom();
  uint64_t count = 0;
  // Cleared first: what completes from here on raises it again.
  if (is_signaled_ && ::read(wake_fd_, &count, sizeof count) > 0) is_signaled_ = false;
  for (size_t i = 0; i < lanes_.size(); ++i) {
    if (!has_done_[i]) continue;
    Lane& lane = lanes_[i];
    std::lock_guard lock(lane.mutex);
    has_done_[i] = false;
    std::move(lane.done.begin(), lane.done.end(), std::back_inserter(done));
    lane.done.clear();
  }
}

Result<uint64_t> PosixDisk::read_yielding(int fd, const std::string& path, const DiskOp& op) {
  const bool is_paced = pacer_.paces(steady_us());
  // The kernel would read ahead in pieces of its own size.
  if (is_paced) ::posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
  uint64_t done = 0;
  while (done < op.into.size()) {
    const uint64_t rest = op.into.size() - done;
    const uint64_t wanted = is_paced ? std::min(rest, ReadPacer::kPieceBytes) : rest;
    const int64_t began = steady_us();
    ASSIGN(const uint64_t got,
           read_all(fd, path, op.position + done, op.into.subspan(done, wanted)));
    const int64_t busy = steady_us() - began;
    pacer_.on_read(got, busy);
    if (is_paced)
      std::this_thread::sleep_for(std::chrono::microseconds(ReadPacer::pause_after(busy)));
    done += got;
    if (got < wanted) break;
  }
  return done;
}

Result<uint64_t> PosixDisk::run(const Task& task) {
  const DiskOp& op = task.op;
  if (op.kind == DiskOp::Kind::kFlushAll) {
    if (::syncfs(root_fd_) != 0) return failed_call("flush the file system", errno);
    return uint64_t{0};
  }
  if (names_a_path(op.kind)) {
    TRY(op.kind == DiskOp::Kind::kRemove ? remove_at(root_fd_, op.path)
                                         : flush_directory_at(open_files_, op.path));
    return uint64_t{0};
  }
  const std::string& path = task.file->path;
  return with_descriptor(*task.file, [&](int fd) -> Result<uint64_t> {
    if (op.kind == DiskOp::Kind::kRead)
      return op.may_yield ? read_yielding(fd, path, op) : read_all(fd, path, op.position, op.into);
    if (op.kind == DiskOp::Kind::kWrite) {
      CHECK(!is_for_reading(task.file->mode));
      return write_all(fd, path, op.position, {op.pieces.begin(), op.pieces.end()}, op.flush_after);
    }
    if (op.kind == DiskOp::Kind::kAllocate) TRY(allocate_all(fd, path, op.position));
    if (op.kind == DiskOp::Kind::kFlush || op.flush_after) TRY(flush_all(fd, path));
    return uint64_t{0};
  });
}

DiskDone PosixDisk::complete(const Task& task) {
  if (task.file) {
    const auto connected = connect(*task.file, !is_for_reading(task.file->mode));
    if (!connected.ok())
      return {.ticket = task.op.ticket, .result = connected.error(), .has_failed_to_open = true};
  }
  const int64_t began = steady_us();
  if (task.op.lane == DiskOp::Lane::kJournal) pacer_.on_write(began);
  Result<uint64_t> result = run(task);
  return {task.op.ticket, std::move(result), static_cast<uint64_t>(steady_us() - began)};
}

void PosixDisk::serve(Lane& lane) {
  constexpr std::array kNames = {"disk-journal", "disk-read", "disk-background", "disk-direct"};
  name_this_thread(kNames[std::min(static_cast<size_t>(&lane - lanes_.data()), kNames.size() - 1)]);
  if (&lane == &lanes_[lane_number(DiskOp::Lane::kBackground)]) lower_priority();
  std::unique_lock lock(lane.mutex);
  while (true) {
    lane.changed.wait(lock, [&] { return lane.stop || !lane.queue.empty(); });
    if (lane.queue.empty()) return;         // stopped and drained
    const Task& task = lane.queue.front();  // a deque keeps it in place while others are added
    lock.unlock();
    DiskDone done = complete(task);
    lock.lock();
    lane.done.push_back(std::move(done));
    has_done_[lane_number(task.op.lane)] = true;
    Task finished = std::move(lane.queue.front());
    lane.queue.pop_front();
    const bool wakes = wakes_loop(finished.op.lane, lane.queue.size());
    lane.changed.notify_all();
    lock.unlock();
    uint64_t one = 1;
    if (wakes && !is_signaled_.exchange(true)) (void)!::write(wake_fd_, &one, sizeof one);
    finished = {};  // its buffers are released outside the lock
    lock.lock();
  }
}

}  // namespace strandlog::store
