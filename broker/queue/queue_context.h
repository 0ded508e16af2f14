// QueueContext: what the queues of all partitions of one event loop share.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "base/conditions/kinds.h"
#include "broker/common/job_pool.h"
#include "broker/log/partition_log.h"
#include "broker/queue/page_cache.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// Empty until the response has arrived.
using PendingCall = std::shared_ptr<std::optional<InternalClient::Response>>;

/// One owner's part of a sum.
class UsageShare {
 public:
  explicit UsageShare(uint64_t& total) : total_(total) {}
  UsageShare(const UsageShare&) = delete;
  UsageShare& operator=(const UsageShare&) = delete;
  ~UsageShare() { set(0); }

  uint64_t get() const { return own_; }
  void set(uint64_t own) { total_ += own - std::exchange(own_, own); }

 private:
  uint64_t& total_;
  uint64_t own_ = 0;
};

class JobIndexes;
class KeyIndexes;

struct QueueContext : ShardContext {
  static constexpr uint64_t kMaxReads = 16;

  PartitionLog& log;
  KeyIndexes& keys;
  PageCache& pages;
  JobPool* pool = nullptr;
  JobIndexes* indexes = nullptr;
  std::set<Uid> changed = {};          ///< partitions that have work to do
  std::set<std::pair<Time, Uid>> deadlines = {};  ///< of each QueuePartition
  std::set<Uid> decoding = {};         ///< those that wait for the pool
  std::map<uint64_t, Uid> loads = {};  ///< by the tickets of their reads
  std::set<Uid> starved = {};          ///< they wait for one of the kMaxReads
  std::map<TopicId, std::vector<std::string>> queues_of_topics = {};  ///< from the catalog
  // Limited for the whole broker:
  uint64_t window_records = 0;
  uint64_t windows = 0;  ///< that have more than a few records
  uint64_t state_size = 0;
  uint64_t cached_bytes = 0;
  uint64_t reads = 0;
  std::array<uint64_t, 2> due_reads = {};  ///< local and remote
  uint64_t index_reads = 0;
  uint64_t unsaved_jobs = 0;  ///< of the indexes
  uint64_t dead_letter_writes = 0;
  uint64_t bytes_on_full_disks = 0;

  /// Fills `pending`, and marks the partition as changed.
  InternalClient::Callback deliver(Uid uid, PendingCall& pending) {
    pending = std::make_shared<PendingCall::element_type>();
    return [this, uid, pending](InternalClient::Response response) {
      *pending = std::move(response);
      changed.insert(uid);
    };
  }
  /// To this broker.
  PendingCall call(Uid uid, wire::RequestBody request) {
    PendingCall pending;
    client.send({{}, std::move(request)}, deliver(uid, pending));
    return pending;
  }
  /// `what` is followed by "of queue … in …", and by `rest`.
  void raise(const ConditionKind& kind, const std::string& what, const std::string& queue,
             const store::ReplicaSpec& spec, const std::string& rest = "") {
    reporter.conditions().raise(kind, what + " of queue \"" + queue + "\" in " + spec.topic_name +
                                          "/" + std::to_string(spec.partition) + rest);
  }
};

/// The only item of a response. It gets the error of the whole request too.
template <class Answer>
typename Answer::Item only_item(const InternalClient::Response& response) {
  const auto* answer = std::get_if<Answer>(&response.answer);
  if (answer && !answer->items.empty()) return answer->items.front();
  typename Answer::Item item;
  item.error = response.error.value_or(wire::WireError{});
  return item;
}

}  // namespace strandlog::broker
