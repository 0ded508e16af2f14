// Backlog: produce requests and appends that wait until the gathering round and the journal have
// room.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/env.h"
#include "broker/common/batch_scan.h"
#include "broker/common/responder.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// They keep their order of arrival, with one exception: what replicas catch up with waits in a
/// lane of its own, for a bound of its own, and holds up nobody else. A replica's appends are in
/// one lane at a time. The two take turns.
class Backlog {
 public:
  struct Item {
    ReplyTo to;
    Time deadline;  ///< of a produce request
    std::optional<wire::ProduceRequest> produce;
    BrokerId from;  ///< of an append
    std::optional<wire::RaftMessage> append;
    std::vector<Bytes> frames;
    BootId boot = {};  ///< the sender's, and how many leaderships it had lost, when it spoke
    uint64_t leaderships_lost = 0;
    bool is_settled = false;  ///< an append that is not for the journal, but for its segment
    BatchScans scans = {};    ///< of a produce request
    size_t bytes() const { return bytes_of(frames); }
    bool has_entries() const { return append && !frames.empty(); }
  };
  /// With an overhead.
  static size_t bytes_of(const std::vector<Bytes>& frames);
  using HasRoom = std::function<bool(const Item&)>;

  /// Each lane takes items until it holds `most_bytes`: the last one may go beyond.
  explicit Backlog(size_t most_bytes) : most_bytes_(most_bytes) {}

  /// Records leave half of a lane to what other leaders send.
  bool takes_records(size_t coming_bytes = 0) const {
    return live_.bytes + coming_bytes < (most_bytes_ + 1) / 2;
  }
  /// False, and it is dropped: its lane is full. A produce request was admitted by takes_records().
  bool add(Item item);
  bool has_next(const HasRoom& has_room) const;
  /// The first of a lane that has room; nothing when neither has.
  std::optional<Item> next(const HasRoom& has_room);
  /// What comes without entries has to wait for these, and for nothing else.
  bool has_entries_of(Uid replica) const {
    return live_.entries.contains(replica) || catching_up_.entries.contains(replica);
  }
  size_t bytes() const { return live_.bytes + catching_up_.bytes; }

 private:
  struct Lane {
    std::deque<Item> items;
    size_t bytes = 0;
    std::map<Uid, size_t> entries;  ///< appends that have some, by replica
  };

  size_t most_bytes_;
  Lane live_, catching_up_;
  bool was_live_ = false;  ///< whose turn it was
};

}  // namespace strandlog::broker
