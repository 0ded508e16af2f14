// LinkContext: what the coroutines of links use.
#pragma once

#include "broker/catalog/link_rows.h"
#include "broker/common/token_bucket.h"
#include "broker/link/fetched_batch.h"
#include "broker/link/source_network.h"
#include "broker/view/task_context.h"

namespace strandlog::broker {

/// Elections and restarts on either side take less.
constexpr int64_t kLinkAlarmMs = 15'000;

/// Adds a line for people, unless it is there. A list has at most 100, of 1000 bytes each.
void add_link_line(std::vector<std::string>& lines, const std::string& line);
/// Adds at most five lines that begin with `text`, and list as many of the names as fit.
void add_link_names(std::vector<std::string>& lines, const std::string& text,
                    const std::set<std::string>& names, const std::string& separator = " ");

/// The catalog and the replicas can change during every wait, so no coroutine keeps a pointer to
/// them.
struct LinkContext : TaskContext {
  struct OwnRead {
    std::vector<FetchedBatch> batches;
    Offset end;
    EntryHeader first_entry = {};  ///< of those that take offsets
  };
  /// Where the copied batches of each producer end in a log, as far as this leader knows.
  struct CopiedBatches {
    Term term;
    Offset known_from;
    std::map<int64_t, Offset> ends = {};
    Offset end_of(int64_t producer) const {
      return ends.contains(producer) ? ends.at(producer) : known_from;
    }
  };

  LinkContext(const ShardContext& context, SourceNetwork* seam)
      : TaskContext(context), sources(seam) {}

  /// One attempt. Call ensure_coordinator() first.
  template <class Answer>
  Async<Answer> ask_coordinator(const std::string& name, wire::RequestBody body) {
    return answer_of<Answer>(router.call_coordinator(name, std::move(body)));
  }
  /// Waits until this broker's catalog has all that was committed before the call.
  Async<> confirm_catalog();
  /// One at a time, because the rows of feature level 23 need that.
  Async<> change(wire::ChangeLink transition);
  /// One report for each partition, in their order. One without a leader has a problem.
  Task<std::vector<wire::CopyReport>> ask_leaders(wire::LinkStepRequest request);
  /// Creates __groups if needed.
  Async<> ensure_coordinator(std::string group);

  /// Batches of a partition that this broker leads, also of open transactions. None only at its
  /// end.
  Async<OwnRead> read_own(wire::TopicPartition where, Offset from, uint32_t max_bytes);
  Async<OffsetContent> own_content(wire::TopicPartition where, Offset offset);
  CopiedBatches& copied_batches(const Replica& leader);
  bool compacts(const TopicId& topic) const;
  /// Whether offsets at the end of the source's log count as empty if it returns nothing for them.
  bool accepts_empty_tail(const TopicId& topic) const;

  /// Waits until link.max.bytes.per.second allows another fetch.
  Async<> throttle();
  void count_fetched(uint64_t bytes);
  /// One fetch's share of the memory and of the rate.
  uint32_t fetch_bytes() const;

  SourceNetwork* sources;
  uint32_t last_correlation_id = 0;
  size_t fetchers = 0;
  TokenBucket fetched;
  std::map<std::string, bool> access_locks;  ///< for LinkLock, by the source's cluster ID
  bool is_changing = false;                  ///< likewise
  std::map<Uid, CopiedBatches> batches_by_log;
};

/// Keeps other coroutines out while it lives.
class LinkLock {
 public:
  explicit LinkLock(bool& is_held) : is_held_(is_held) {}
  ~LinkLock() {
    if (is_own_) is_held_ = false;
  }
  LinkLock(const LinkLock&) = delete;
  LinkLock& operator=(const LinkLock&) = delete;

  /// kTimeout.
  Async<> acquire(LinkContext& context, int64_t timeout_ms = 30'000);

 private:
  bool& is_held_;
  bool is_own_ = false;
};

}  // namespace strandlog::broker
