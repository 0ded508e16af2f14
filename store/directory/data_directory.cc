// Locking, checking and formatting of a data directory, with plain system calls.
#include "store/directory/data_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/version.h"
#include "store/directory/copy_stamp.h"
#include "store/directory/labels.h"
#include "store/directory/lost_stores.h"
#include "store/directory/small_files.h"

namespace strandlog::store {
namespace {

namespace fs = std::filesystem;

constexpr std::array kDirectories = {"journal", "state", "partitions", "tmp", "lost"};
constexpr std::array kLogDirectories = {"journal", "partitions"};
constexpr std::array kFiles = {"LOCK",         "FORMAT",        "FORMAT.new",        "identity",
                               "identity.new", "identity.copy", "identity.copy.new", "STAMP",
                               "STAMP.new",    "SECURE"};

template <class Names>
bool contains(const Names& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

// Empty, or what a formatting leaves that was cut short: our own names and nothing in them.
Result<bool> is_blank(const std::string& path) {
  ASSIGN(std::vector<std::string> names, names_in(path));
  for (const std::string& name : names) {
    const bool is_mounted = name == "lost+found";  // a disk that was just formatted; root's
    if (is_mounted || contains(kDirectories, name)) {
      Result<std::vector<std::string>> inside = names_in(path + "/" + name);
      if (!inside.ok() && !is_mounted) return inside.error();
      if (inside.ok() && !inside->empty()) return false;
    } else if (!contains(kFiles, name)) {
      return false;
    }
  }
  return true;
}

enum class Found { kAbsent, kBlank, kFormatted };

// Reads only: whatever is refused here stays untouched.
Result<Found> examine(const std::string& path) {
  if (path.empty()) return Error{Code::kInvalidArgument, "the path of the data directory is empty"};
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) {
    if (errno == ENOENT) return Found::kAbsent;
    return failed("stat " + path);
  }
  if (!S_ISDIR(info.st_mode)) return check_owner(path, true).error();
  // Whose it is comes first: nobody is told to change the mode of a directory that is not ours.
  ASSIGN(bool is_formatted, has_format(path));
  if (is_formatted) return Found::kFormatted;
  ASSIGN(bool is_empty, is_blank(path));
  // Where there is a store, FORMAT was deleted. What was set aside has one identity alone.
  const bool is_ours = fs::exists(path + "/identity.copy") && read_identity(path).ok();
  if (is_empty || is_ours) {
    TRY(check_owner(path, true));
    return is_empty ? Found::kBlank : Found::kFormatted;
  }
  return Error{Code::kWrongIdentity,
               path +
                   " is not empty and has no FORMAT file, so it is not a Strandlog data directory: "
                   "choose an empty or new directory"};
}

Error locked_by(const std::string& path, const std::optional<std::string>& pid) {
  std::string digits = pid.value_or("").substr(0, pid.value_or("").find('\n'));
  bool known = !digits.empty() && digits.find_first_not_of("0123456789") == std::string::npos;
  return {Code::kLocked, path + " is in use by " +
                             (known ? "process " + digits : std::string("another process")) +
                             ": stop it first, or choose another directory"};
}

Result<void> make_directories(const std::string& path, bool log_too) {
  for (const char* name : kDirectories) {
    if (!log_too && contains(kLogDirectories, name)) continue;
    std::string directory = path + "/" + name;
    if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) {
      return failed("make directory " + directory);
    }
  }
  return sync_directory(path);
}

Result<void> check_log_directories(const std::string& path) {
  for (const char* name : kLogDirectories) {
    std::string directory = path + "/" + name;
    if (!fs::exists(directory)) {
      const bool has_metadata = fs::exists(path + "/METADATA");
      return Error{Code::kCorruption,
                   directory + " is missing: restore it, " +
                       (has_metadata ? "create it empty to continue with the rest, " : "") +
                       "or move " + path + " away and start with an empty directory"};
    }
    TRY(check_owner(directory, true));
  }
  return {};
}

}  // namespace

DataDirectory::~DataDirectory() {
  if (lock_fd_ >= 0) {
    [[maybe_unused]] int ignored = ::ftruncate(lock_fd_, 0);
  }
  for (const int fd : {lock_fd_, directory_fd_}) {
    if (fd < 0) continue;
    ::flock(fd, LOCK_UN);  // the child of a fork() may have a copy
    ::close(fd);
  }
}

DataDirectory::DataDirectory(DataDirectory&& other) noexcept
    : path_(std::move(other.path_)),
      directory_fd_(std::exchange(other.directory_fd_, -1)),
      lock_fd_(std::exchange(other.lock_fd_, -1)),
      identity_(other.identity_),
      past_(other.past_),
      format_version_(other.format_version_),
      is_copy_(other.is_copy_) {}

const char* name_of(DataDirectory::Past past) {
  if (past == DataDirectory::Past::kFresh) return "fresh";
  return past == DataDirectory::Past::kClean ? "clean" : "crashed";
}

Result<DataDirectory> DataDirectory::lock(const std::string& path, bool read_only) {
  std::string file = path + "/LOCK";
  Fd directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.get() < 0) return failed("open " + path);
  // Somebody may have deleted LOCK under its holder. Not every file system locks directories.
  if (::flock(directory.get(), (read_only ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0 &&
      errno == EWOULDBLOCK) {
    const auto pid = read_small(file);
    return locked_by(path, pid.ok() ? *pid : std::nullopt);
  }
  int flags = O_RDWR | O_CLOEXEC | O_NOFOLLOW;
  Fd fd(::open(file.c_str(), read_only ? flags : flags | O_CREAT, 0600));
  if (fd.get() < 0) {
    // A copy, perhaps: the lock on the directory has to do.
    if (read_only && (errno == ENOENT || errno == EROFS)) {
      return DataDirectory(path, directory.release(), -1);
    }
    return failed("open " + file);
  }
  TRY(check_owner(file, false));
  if (::flock(fd.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return failed("lock " + file);
    ASSIGN(std::optional<std::string> pid, read_small(file));
    return locked_by(path, pid);
  }
  const auto left = read_small(file);  // who stops in order leaves nothing
  if (::ftruncate(fd.get(), 0) != 0) return failed("truncate " + file);
  // Only for the text of locked_by(): a full disk need not have room for it.
  Result<void> noted = write_text(fd.get(), file, std::to_string(::getpid()) + "\n");
  if (!noted.ok() && noted.error().code != Code::kDiskFull) return noted.error();
  DataDirectory locked(path, directory.release(), fd.release());
  if (!left.ok() || (*left && !(*left)->empty())) locked.past_ = Past::kCrashed;
  return locked;
}

Result<void> DataDirectory::write_layout() {
  TRY(make_directories(path_, true));
  TRY(write_identity(path_, identity_));
  TRY(write_format(path_, kFirstFeatureLevel));
  fs::path parent = fs::absolute(path_).lexically_normal();
  if (!parent.has_filename()) parent = parent.parent_path();
  return sync_directory(parent.parent_path());
}

Result<DataDirectory> DataDirectory::format(const std::string& path, BrokerId broker,
                                            Random& random) {
  ASSIGN(Found found, examine(path));
  if (found == Found::kAbsent && ::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return failed("make directory " + path);
  }
  if (found != Found::kFormatted) {
    ASSIGN(DataDirectory directory, lock(path, false));
    ASSIGN(found, examine(path));  // another process may have been faster
    if (found == Found::kBlank) {
      directory.identity_ = {ClusterId{}, broker, random.uuid<StoreId>()};
      directory.past_ = Past::kFresh;
      TRY(directory.write_layout());
      return directory;
    }
  }
  return Error{Code::kConflict,
               path + " is already formatted: use it as it is, or choose an empty directory"};
}

Result<void> DataDirectory::prepare_layout(bool read_only) const {
  TRY(check_log_directories(path_));
  if (read_only) return {};
  TRY(make_directories(path_, false));
  for (const char* name : kDirectories) TRY(check_owner(path_ + "/" + name, true));
  ASSIGN(std::vector<std::string> leftovers, names_in(path_ + "/tmp"));
  for (const std::string& name : leftovers) {
    std::error_code error;
    fs::remove_all(path_ + "/tmp/" + name, error);
    if (error) return Error{Code::kIo, "remove " + path_ + "/tmp/" + name + ": " + error.message()};
  }
  return {};
}

Result<DataDirectory> DataDirectory::open(const std::string& path, BrokerId broker) {
  ASSIGN(Found found, examine(path));
  if (found != Found::kFormatted) {
    return Error{
        Code::kNotFound,
        path + " holds no store: the directory is missing, empty or only partly formatted"};
  }
  // Before LOCK is touched: a refused directory stays as it is.
  ASSIGN(Identity identity, read_identity(path, broker));
  TRY(check_broker_of(identity, broker, path));
  TRY(check_log_directories(path));
  ASSIGN(DataDirectory directory, lock(path, false));
  ASSIGN(directory.identity_, read_identity(path, broker));
  TRY(mend_labels(path, directory.identity_));
  TRY(directory.prepare_layout(false));
  directory.format_version_ = read_format_version(path);
  // Version 0.1.0 wrote no stamp.
  const StampCheck stamp = check_copy_stamp(path);
  directory.is_copy_ =
      stamp == StampCheck::kDiffers ||
      (stamp == StampCheck::kAbsent && directory.format_version_ > kFirstFeatureLevel);
  return directory;
}

Result<DataDirectory> DataDirectory::open_or_format(const std::string& path, BrokerId broker,
                                                    Random& random) {
  ASSIGN(Found found, examine(path));
  if (found == Found::kFormatted) return open(path, broker);
  return format(path, broker, random);
}

Result<void> DataDirectory::check(const std::string& path, BrokerId broker) {
  const Result<Found> found = examine(path);
  if (!found.ok()) return found.error().code == Code::kCorruption ? Result<void>() : found.error();
  if (*found == Found::kFormatted) {
    const Result<Identity> identity = read_identity(path, broker);
    if (identity.ok()) return check_broker_of(*identity, broker, path);
    return identity.error().code == Code::kCorruption ? Result<void>() : identity.error();
  }
  fs::path writable = fs::absolute(path).lexically_normal();
  if (*found == Found::kAbsent) {
    if (!writable.has_filename()) writable = writable.parent_path();
    writable = writable.parent_path();
  }
  if (::access(writable.c_str(), W_OK | X_OK) == 0) return {};
  return failed("cannot create the data directory " + path + " in " + writable.string());
}

Result<void> DataDirectory::move_to_lost() const {
  std::string lost = path_ + "/lost", into = lost + "/" + identity_.store.text();
  if (::mkdir(lost.c_str(), 0700) != 0 && errno != EEXIST) return failed("make directory " + lost);
  const std::vector<Identity> held = LostStores(path_).all();
  const bool is_begun = std::any_of(held.begin(), held.end(), [this](const Identity& store) {
    return store.store == identity_.store;
  });
  if (!is_begun && held.size() >= kMostLost) {
    return Error{Code::kConflict, lost + " holds " + std::to_string(held.size()) +
                                      " quarantined stores already: inspect them, delete those you "
                                      "do not need, and restart the broker"};
  }
  if (::mkdir(into.c_str(), 0700) != 0 && errno != EEXIST) return failed("make directory " + into);
  TRY(replace_file(into, "identity", encode_identity(identity_)));
  for (const char* name : {"journal", "partitions", "state", "END", "METADATA", "REMNANTS"}) {
    std::string from = path_ + "/" + name, to = into + "/" + name;
    if (::rename(from.c_str(), to.c_str()) != 0 && errno != ENOENT) return failed("rename " + from);
  }
  TRY(sync_directory(into));
  TRY(sync_directory(lost));
  return sync_directory(path_);
}

// Nobody can say any more which store it was. Under a name of its own it waits until somebody looks
// at it; a call that was cut short may have moved a part of it there.
Identity DataDirectory::name_for_lost(BrokerId broker, Random& random) const {
  for (const Identity& lost : LostStores(path_).all()) {
    const bool is_part = !fs::exists(path_ + "/lost/" + lost.store.text() + "/partitions");
    if (lost.cluster.is_nil() && lost.broker == broker && is_part) return lost;
  }
  return {ClusterId{}, broker, random.uuid<StoreId>()};
}

// The new identity comes before new directories: an empty journal must never meet the old one.
Result<DataDirectory> DataDirectory::set_aside(const std::string& path, BrokerId broker,
                                               Random& random) {
  ASSIGN(Found found, examine(path));
  if (found != Found::kFormatted) return Error{Code::kNotFound, path + " holds no store"};
  ASSIGN(DataDirectory directory, lock(path, false));
  auto known = read_identity(path, broker);
  if (!known.ok() && known.error().code != Code::kCorruption) return known.error();
  directory.identity_ = known.ok() ? *known : directory.name_for_lost(broker, random);
  TRY(check_broker_of(directory.identity_, broker, path));
  // A call that was cut short behind the new identity may have made the first of the new ones.
  const std::string journal = path + "/journal";
  bool any = fs::exists(path + "/partitions") || (fs::exists(journal) && !fs::is_empty(journal));
  if (any) TRY(directory.move_to_lost());
  directory.identity_ = {ClusterId{}, broker, random.uuid<StoreId>()};
  TRY(write_identity(path, directory.identity_));
  TRY(make_directories(path, true));
  return directory;
}

Result<DataDirectory> DataDirectory::open_read_only(const std::string& path) {
  ASSIGN(Found found, examine(path));
  if (found != Found::kFormatted) {
    return Error{
        Code::kNotFound,
        path + " holds no store: the directory is missing, empty or only partly formatted"};
  }
  ASSIGN(DataDirectory directory, lock(path, true));
  ASSIGN(directory.identity_, read_identity(path));
  TRY(directory.prepare_layout(true));
  return directory;
}

Result<void> DataDirectory::raise_format_version(uint32_t version) {
  if (version <= format_version_) return {};
  TRY(write_format(path_, version));
  format_version_ = version;
  return {};
}

Result<void> DataDirectory::mark_as_original() {
  TRY(write_copy_stamp(path_));
  is_copy_ = false;
  return {};
}

Result<void> DataDirectory::join(ClusterId cluster) {
  CHECK(!cluster.is_nil());
  if (identity_.cluster == cluster) return {};
  if (!identity_.cluster.is_nil()) {
    return Error{Code::kConflict, path_ + " belongs to cluster " + identity_.cluster.text() +
                                      " and cannot join cluster " + cluster.text()};
  }
  Identity joined = identity_;
  joined.cluster = cluster;
  TRY(write_identity(path_, joined));
  identity_ = joined;
  return {};
}

}  // namespace strandlog::store
