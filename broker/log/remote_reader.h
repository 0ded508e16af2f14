// RemoteReader: reads the records of tiered partitions that are no longer local.
#pragma once

#include "broker/log/entry_sizes.h"
#include "broker/log/remote_cache.h"

namespace strandlog::broker {

/// Its calls never wait, and fail as RemoteCache::get(). Only the archive may have `from`.
class RemoteReader {
 public:
  struct Query {
    Offset from;
    uint64_t max_bytes = 1;  ///< the first entry may be larger
    int64_t min_appended_ms = INT64_MIN;
    bool reads_ahead = false;
    bool is_exact = false;  ///< it downloads only these entries, if it knows where they are
  };
  struct Run {
    Offset begin, end;
    std::vector<Bytes> entries =
        {};  ///< empty: these offsets were lost before their upload, or are too old
    std::vector<wire::TransactionRange> aborted = {};
  };

  RemoteReader(const ShardContext& context, store::ObjectStore* objects)
      : cache(context, objects), sizes(context) {}

  /// `from`, or the first offset of a later object that `wants` accepts, or the local start.
  Result<Offset> seek(const Replica& replica, Offset from, const store::NodeFilter& wants);
  /// From one object, and only below the local start.
  Result<Run> read(const Replica& replica, const Query& query);

  RemoteCache cache;
  EntrySizes sizes;

 private:
  Result<const store::RemoteNode*> find(const Replica& replica, Offset from,
                                        const store::NodeFilter& wants = {});
  /// The whole object, or a range of it that begins with the entry of `query.from`.
  Result<RemoteCache::Content*> content_of(const Replica& replica, const store::RemoteNode& node,
                                           const Query& query);
  void read_ahead(const Replica& replica, Offset from);
};

}  // namespace strandlog::broker
