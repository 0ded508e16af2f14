// KeyLookups: serves a key's latest record and its history.
#pragma once

#include <list>

#include "broker/common/responder.h"
#include "broker/keys/batch_cache.h"
#include "broker/keys/key_indexes.h"

namespace strandlog::broker {

/// A majority first confirms each partition's leader. A lookup then reads only the batches that the
/// index names. At most 1000 requests wait, and 64 lookups read at a time.
class KeyLookups {
 public:
  KeyLookups(KeyContext& context, KeyIndexes& indexes);

  void handle(const ReplyTo& to, wire::ReadKeysRequest request, Time deadline);
  /// Responds to the requests that have ended.
  void respond();

 private:
  using Query = wire::ReadKeysRequest::Item;
  struct Found {
    wire::ReadKeysAnswer::Item item;
    BatchBuilder batch = {};
    bool is_full = false;
  };
  /// Of one request.
  struct Progress {
    Time deadline;
    size_t bytes = 0;
  };
  struct Serving {
    ReplyTo to;
    Task<PendingResponse> task;
  };

  Task<PendingResponse> serve(wire::ReadKeysRequest request, Time deadline);
  Task<Found> look_up(const Query& query, Progress& progress);
  bool has_time_left();
  /// The leader's view of the committed records that the query covers. It waits a moment for an
  /// index that is behind.
  Async<KeyView> view_for(const Query& query);
  Async<> find_latest(const Query& query, Time deadline, Found& found);
  Async<> find_history(const Query& query, Time deadline, Found& found);
  /// Adds the records from the batch that has the first of these offsets. Returns the offset up to
  /// which it has looked. kLost sets the item's `loss`.
  Async<Offset> read_records(const Query& query, std::span<const Offset> offsets, Time deadline,
                             Found& found);
  /// It has at least the records at these offsets. `owners` keep `body` alive.
  Async<std::shared_ptr<const UnpackedBatch>> unpack(BatchCache::Name name, ByteView body,
                                                     const std::vector<Bytes>& owners,
                                                     std::span<const Offset> offsets);

  KeyContext& context_;
  KeyIndexes& indexes_;
  uint64_t& lookups_total_;
  Slots reads_;
  BatchCache batches_;
  Time counts_until_;
  uint64_t earlier_reads_ = 0;
  std::list<Serving> serving_;
};

}  // namespace strandlog::broker
