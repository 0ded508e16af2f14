// RemoteLog: the index of the records that a partition has in object storage. Pure.
// See store/format.md, "Remote log".
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog::store {

/// A folder of an archive. A restore, a fork or a new archive.url adds another one.
struct RemoteSource {
  std::string root, archive;
  uint64_t creation = 0;
  GroupId group = {};
  Index first = {}, last = {};  ///< the numbers with which the names of its objects begin
  bool operator==(const RemoteSource&) const = default;
};

/// An object with entries, or an immutable page that lists such objects or other pages.
struct RemoteNode {
  /// `bytes` and `records` count from any earlier place.
  struct Position {
    Offset offset = {};
    uint64_t bytes = 0, records = 0;
    bool operator==(const Position&) const = default;
  };
  struct Aborted {
    int64_t producer = 0;
    int16_t epoch = 0;
    Offset first = {}, marker = {};
    bool operator==(const Aborted&) const = default;
  };

  uint8_t level = 0;  ///< 0: it has entries, which may reach beyond `begin` and `end`
  uint8_t source = 0;
  std::string name = {};
  uint64_t size = 0;
  Position begin = {}, end = {};
  int64_t max_timestamp_ms = -1;
  int64_t appended_ms = 0;            ///< of its last record
  std::vector<Aborted> aborted = {};  ///< at level 0: the transactions that overlap it
  bool operator==(const RemoteNode&) const = default;
};

/// The number with which the name of an object or a page begins; 0 if there is none.
Index last_index_in(std::string_view name);

/// The root of a tree of pages. Its size grows with the logarithm of the number of objects.
struct RemoteLog {
  static constexpr size_t kMaxSources = 64;

  uint64_t version = 0;      ///< rises with each change
  Index catalog_index = {};  ///< the topic was tiered as of this command
  Offset start = {};         ///< the partition's first readable offset
  std::vector<RemoteSource> sources = {};
  RemoteNode first = {};  ///< no earlier object is needed; it may end below `start`
  std::vector<RemoteNode> nodes = {};
  bool operator==(const RemoteLog&) const = default;

  bool empty() const { return nodes.empty(); }
  RemoteNode::Position end() const {
    return empty() ? RemoteNode::Position{start} : nodes.back().end;
  }
  uint64_t bytes() const { return empty() ? 0 : end().bytes - first.begin.bytes; }
  /// The ranges of objects and pages that must stay.
  std::vector<RemoteSource> needed() const;
  void drop_below(Offset offset);

  std::vector<uint8_t> encode() const;
  /// kCorruption.
  static Result<RemoteLog> decode(ByteView bytes);
};

using SharedRemote = std::shared_ptr<const RemoteLog>;

std::vector<uint8_t> encode_remote_nodes(const std::vector<RemoteNode>& nodes);
/// kCorruption, also unless they follow each other without a gap.
Result<std::vector<RemoteNode>> decode_remote_nodes(ByteView bytes);
std::vector<uint8_t> encode_remote_sources(const std::vector<RemoteSource>& sources);
Result<std::vector<RemoteSource>> decode_remote_sources(ByteView bytes);

}  // namespace strandlog::store
