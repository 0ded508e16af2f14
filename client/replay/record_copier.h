// RecordCopier: writes the records of a replay into its target topic.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>

#include "client/replay/replay_planner.h"

namespace strandlog::client {

class RecordCopier {
 public:
  RecordCopier(const ReadContext& context, const ReplaySpec& spec, const ReplayPlanner& planner)
      : context_(context), spec_(spec), planner_(planner) {}

  /// For an exactly-once replay, this fences every earlier run of the name.
  Result<void> open();
  /// A target with an index of keys decides where they belong.
  bool keeps_partitions() const {
    return planner_.target()->partitions == planner_.source().partitions &&
           !planner_.target()->has_key_index;
  }
  /// It takes the record's fields. After a copy is known to be refused, it sends no other.
  Result<void> send(ConsumedRecord& record);
  /// When it succeeds, all copies are acknowledged.
  Result<void> flush();
  /// Commits the copies together with these offsets, and begins the next transaction.
  Result<void> commit(const Offsets& offsets);
  /// It aborts an open transaction, and returns the first refusal.
  Result<void> close();

  uint64_t acknowledged() const { return producer_ ? producer_->totals().acked : 0; }
  uint64_t duplicates() const { return producer_ ? producer_->totals().duplicates : 0; }
  /// By the source's partition, the first record that has not arrived. It is final after close().
  std::map<int32_t, int64_t> refused() const;

 private:
  /// What a callback needs to know. With an offset, it fits a std::function without an allocation.
  struct Source {
    RecordCopier* copier;
    int32_t partition;
  };
  /// In client/replay.cc, because it reaches into the producer.
  static Result<void> send_whole_batch(Producer& producer, Record& batch,
                                       std::vector<Callback>& done);
  void check_duplicate(int32_t partition, int64_t offset, const Ack& ack);
  void refuse(int32_t partition, int64_t offset, const Error& error, bool was_sent);
  Result<void> first_refusal() const;
  Error explained(Error error) const;

  const ReadContext& context_;
  const ReplaySpec& spec_;
  const ReplayPlanner& planner_;
  std::vector<Source> sources_;
  bool has_distinct_source_ = false;
  /// By the target's partition, the offset of this run's first copy. Only callbacks use it.
  std::map<int32_t, int64_t> first_copies_;
  mutable std::mutex mutex_;
  std::optional<Error> refusal_;        // under mutex_
  bool is_refused_by_leader_ = false;   // under mutex_
  std::map<int32_t, int64_t> refused_;  // under mutex_
  std::atomic<bool> has_refusal_ = false;
  std::optional<Producer> producer_;  ///< last, because its callbacks use the rest
};

}  // namespace strandlog::client
