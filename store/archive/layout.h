// The names and contents of an archive's objects. Pure. See store/format.md, "Archive".
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/entry.h"
#include "store/archive/object_store.h"

namespace strandlog::store {

/// With leading zeroes, so that names sort as their numbers do.
std::string sortable(uint64_t number);

/// The objects that one cluster writes.
struct Archive {
  std::string root;  ///< archive.url
  std::string id;
  bool operator==(const Archive&) const = default;

  std::string owners() const { return root + "/owners/" + id + "/"; }
  std::string points() const { return root + "/points/" + id + "/"; }
  std::string pins() const { return root + "/pins/" + id + "/"; }
  std::string logs() const { return root + "/logs/" + id + "/"; }
  std::string packs() const { return logs() + "packs/"; }
  /// It is written once, so a location without it does not have this archive.
  std::string identity() const { return owners() + "identity"; }
  std::string claim(uint64_t number) const { return owners() + sortable(number); }
  /// A claim above all others. It makes a cluster that still writes here start another archive.
  std::string fence() const { return claim(UINT64_MAX); }
};

/// A partition's folder in Archive::logs().
std::string log_folder(uint64_t creation, const GroupId& group);

struct PointName {
  Archive archive;
  uint64_t number = 0;
  int64_t time_ms = 0;
  int64_t retention_ms = 0;  ///< as it was then; a clone's shorter one must not expire it
  bool operator==(const PointName&) const = default;

  std::string url() const;
  static std::optional<PointName> parse(const std::string& url);
};

/// Leaves out foreign objects.
std::vector<PointName> parse_point_names(const std::vector<std::string>& urls);
/// The newest of a listing that is not after `at_ms`. kNotFound. kConflict if the listing has
/// several archives.
Result<PointName> choose_point(const std::vector<PointName>& points, int64_t at_ms);
/// Where the restore points of that archive are listed, or those of all if `id` is empty.
Result<std::string> points_url(const std::string& root, const std::string& id);

/// An entry, and through its chain the whole log up to it.
struct LogLink {
  Index index;
  uint64_t chain = 0;
  auto operator<=>(const LogLink&) const = default;  // NOLINT(modernize-use-nullptr)
};

/// An object with the newest entries of many partitions, back to back.
struct PackName {
  uint64_t claim = 0;  ///< when it was written
  uint64_t random = 0;
  bool operator==(const PackName&) const = default;

  std::string name() const;
  static std::optional<PackName> parse(std::string_view url);
};

/// Holds the entries after `previous` up to `last`. Its name determines its content, so a late or
/// repeated upload does no harm, whoever sends it.
struct LogObject {
  LogLink previous, last;
  Offset end;            ///< after its last record
  bool is_lost = false;  ///< it has one entry, whose body was corrupt on every replica
  /// If the slice has a size, it is that part of a pack, and has no name in its folder.
  PackName pack = {};
  ObjectRequest::Range slice = {};
  bool operator==(const LogObject&) const = default;

  std::string name() const;
  static std::optional<LogObject> parse(std::string_view url);
  /// kCorruption unless `content` is what the name says.
  Result<void> check(ByteView content, const GroupId& group) const;
  /// Downloads and checks it.
  ObjectRequest download(const std::string& folder, const GroupId& group) const;
};

/// Requires that `content` has passed LogObject::check().
std::vector<EntryView> entries_in(ByteView content, const GroupId& group);

/// The objects of one partition. Leaders may have uploaded overlapping ranges, and after a forced
/// recovery even different histories.
class ArchivedLog {
 public:
  explicit ArchivedLog(Index start) : start_(start) {}

  /// In the order of a listing. Ignores foreign objects.
  void add(std::string_view url);
  void add(const LogObject& object);
  /// Those that other objects connect to the start without a gap, by their last entries.
  const std::map<LogLink, LogObject>& connected() const { return connected_; }
  /// From the start to `head`. kCorruption names a missing object in `folder`.
  Result<std::vector<LogObject>> path_to(LogLink head, const std::string& folder) const;
  /// The lowest index above `after` at which an object could be connected.
  std::optional<Index> end_of_gap(Index after) const;

 private:
  Index start_;
  std::map<LogLink, LogObject> connected_, detached_;
};

}  // namespace strandlog::store
