// DataDirectory: whose directory this is, and that nobody else uses it now.
#pragma once

#include <optional>
#include <string>

#include "base/env.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog::store {

/// Who a store is; in the file `identity`, with a checksum.
struct Identity {
  ClusterId cluster;  ///< nil while the broker is blank
  BrokerId broker;
  StoreId store;
  bool operator==(const Identity&) const = default;
};

/// A formatted directory, locked for this process as long as the object lives. Layout and files:
/// store/format.md, "Data directory". Works on the real file system at start-up, before there is a
/// Disk; blocks.
///
/// What every opening call refuses, without changing anything in the directory:
/// kDenied: another owner, or others may read or write it; kWrongIdentity: not a Strandlog
/// directory, or another broker's; kUnsupported: of a newer version; kCorruption: both copies of
/// the identity, or the directories of the log, are damaged or missing; kLocked: another process
/// has it, named by its pid; kNotFound: nothing there; kIo: the rest. The texts name the next step.
class DataDirectory {
 public:
  /// Makes the directory (its parent must exist) or takes an empty one, and formats it under a new
  /// store id. kConflict when it is formatted already. A formatting that was cut short is finished.
  static Result<DataDirectory> format(const std::string& path, BrokerId broker, Random& random);
  /// Opens a formatted directory and empties tmp/. kWrongIdentity when it belongs to another
  /// broker.
  static Result<DataDirectory> open(const std::string& path, BrokerId broker);
  /// For a daemon: open() when formatted, else format().
  static Result<DataDirectory> open_or_format(const std::string& path, BrokerId broker,
                                              Random& random);
  /// Moves what is there to lost/<store id>/ and formats the rest anew under a new store id: for a
  /// store that cannot be trusted. Nothing is deleted. Where both copies of the identity are lost
  /// it is called by a new id. A call that was cut short is finished by the next one: open() says
  /// kCorruption until then. kConflict when lost/ holds kMostLost stores already; what open() says
  /// of a directory that is another's.
  static Result<DataDirectory> set_aside(const std::string& path, BrokerId broker, Random& random);
  static constexpr size_t kMostLost = 3;
  /// What open_or_format() would refuse, except for a lock and for corruption, which a broker
  /// recovers from. Changes nothing.
  static Result<void> check(const std::string& path, BrokerId broker);
  /// For offline tools: any broker's; locks but changes nothing (the pid in LOCK excepted).
  static Result<DataDirectory> open_read_only(const std::string& path);

  ~DataDirectory();
  DataDirectory(DataDirectory&& other) noexcept;
  DataDirectory& operator=(DataDirectory&&) = delete;

  /// How the last user left it, as far as this process saw.
  enum class Past { kFresh, kClean, kCrashed };
  Past past() const { return past_; }
  const std::string& path() const { return path_; }
  const Identity& identity() const { return identity_; }
  /// Names the cluster, durably. kConflict when it already belongs to another one.
  Result<void> join(ClusterId cluster);

  /// The version in FORMAT. It follows the cluster's feature level, so that a broker too old for
  /// that level refuses the directory.
  uint32_t format_version() const { return format_version_; }
  Result<void> raise_format_version(uint32_t version);

  /// open() found that the files are a copy of those that the last broker wrote (copy_stamp.h).
  /// Every later open() finds the same, until mark_as_original().
  bool is_copy() const { return is_copy_; }
  Result<void> mark_as_original();

 private:
  DataDirectory(std::string path, int directory_fd, int lock_fd)
      : path_(std::move(path)), directory_fd_(directory_fd), lock_fd_(lock_fd) {}
  static Result<DataDirectory> lock(const std::string& path, bool read_only);
  Result<void> write_layout();
  Result<void> move_to_lost() const;
  Identity name_for_lost(BrokerId broker, Random& random) const;
  Result<void> prepare_layout(bool read_only) const;

  std::string path_;
  int directory_fd_ = -1;
  int lock_fd_ = -1;  ///< -1: read-only and never opened by a daemon
  Identity identity_;
  Past past_ = Past::kClean;
  uint32_t format_version_ = 1;
  bool is_copy_ = false;
};
const char* name_of(DataDirectory::Past past);

/// kWrongIdentity when the store at `path` is not this broker's.
Result<void> check_broker_of(const Identity& identity, BrokerId broker, const std::string& path);

/// The file `identity`, and back. kCorruption when damaged, kUnsupported when newer.
std::string encode_identity(const Identity& identity);
Result<Identity> decode_identity(const std::string& text);

}  // namespace strandlog::store
