// KeyView: what a leader knows about the keys and message IDs of its partition.
#pragma once

#include "broker/keys/key_indexer.h"

namespace strandlog::broker {

/// It searches the tail and the index, and skips aborted records. A result that depends on an open
/// transaction is kBusy. It is valid until its user waits.
class KeyView {
 public:
  /// Requires that the indexer has followed the replica, and covers the offsets below `end`. Later
  /// records do not count.
  KeyView(KeyContext& context, KeyIndexer& indexer, const Replica& leader,
          const CatalogTopic& topic, Offset end)
      : context_(context), indexer_(indexer), leader_(leader), topic_(topic), end_(end) {}

  /// It may be a tombstone. kLost if a later one may have been lost.
  Result<std::optional<KeyHit>> last_record(std::string_view key) const;
  /// The same among the records below `end` that have survived.
  Result<std::optional<KeyHit>> last_kept(std::string_view key, Offset end) const;
  /// The record that was stored within the window with the ID of entry number `entry` of `keys`.
  /// The open transaction of `producer` counts as committed.
  Result<std::optional<KeyHit>> find_id(const RecordKeys& keys, size_t entry, const IdProbe* probe,
                                        std::optional<int64_t> producer) const;

  struct History {
    std::vector<Offset> offsets = {};        ///< compaction may have removed some
    std::optional<wire::KeyLoss> loss = {};  ///< after them
    Offset next = {};
    bool is_end = false;
  };
  Result<History> history(std::string_view key, Offset from, size_t limit) const;

  /// The first of the index's losses that overlaps [from, end) and is not accepted.
  std::optional<wire::KeyLoss> unaccepted_loss(Offset from) const;
  /// kLost, with the way out.
  Error error_of(const wire::KeyLoss& loss) const;

 private:
  enum class Outcome : uint8_t { kCommitted, kAborted, kOpen };

  Outcome outcome_of(const KeyedBatch& batch) const;
  /// The newest in the tail that is not aborted.
  Result<std::optional<KeyHit>> last_in_tail(const KeyName& name, Offset end,
                                             std::optional<int64_t> producer) const;
  Error failed(const Error& error) const;

  KeyContext& context_;
  KeyIndexer& indexer_;
  const Replica& leader_;
  const CatalogTopic& topic_;
  const Offset end_;
};

}  // namespace strandlog::broker
