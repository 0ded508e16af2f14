// LetterCopier: returns the dead jobs that cannot be revived in place, as copies of their letters.
#pragma once

#include <set>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

/// Each step is a transaction that also saves its position. The consumer group and the
/// transactional ID are both "NAME.redrive", so a second run fences the first.
class LetterCopier {
 public:
  using Job = std::pair<client::TopicPartition, int64_t>;
  struct Outcome {
    uint64_t copied = 0;
    uint64_t foreign = 0;   ///< the letters of a deleted queue with this name
    uint64_t replaced = 0;  ///< or cancelled, by a newer record of their key
    std::set<Job> missing;  ///< their letters have no copy, and their records are gone
    std::set<Job> failed;   ///< their letters are appended again for the next run
    std::set<Job> settled;  ///< the expired jobs that had a letter, whatever became of them
  };

  LetterCopier(const Invocation& invocation, client::Client& client, client::QueueDescription queue)
      : invocation_(invocation), client_(client), queue_(std::move(queue)) {}

  /// Notes where the letters end. Those of jobs that die later are left for the next run.
  Result<void> open(const std::string& topic);
  /// Requires open(). The leaders have revived all jobs that they keep, apart from `expired`.
  Result<void> run(const std::vector<client::JobRange>& expired);
  const Outcome& outcome() const { return outcome_; }

 private:
  using Records = std::vector<client::ConsumedRecord>;

  /// Advances `next`, or fails.
  Result<Records> read(client::Consumer& consumer, const client::TopicPartition& where,
                       int64_t& next, size_t count) const;
  /// Empty if the record is gone. Without `died_ms`, the caller knows that the topic is the same.
  Result<Records> read_original(const client::TopicPartition& where, int64_t offset,
                                std::optional<int64_t> died_ms);
  Result<void> check_skipping(const std::string& topic);
  Result<bool> has_newer_record(const Job& job, const std::string& key);
  /// False if a newer record has replaced or cancelled the job.
  Result<bool> may_copy(const Job& job, const std::optional<std::string>& key);
  bool is_of_deleted_queue(const client::ConsumedRecord& letter, const Job& job);
  Result<bool> needs_copy(const client::ConsumedRecord& letter, const Job& job);
  /// Nothing if the letter is not to be copied.
  Result<std::optional<client::Record>> copy_of(const client::ConsumedRecord& letter);
  /// Appends the records and saves the position, or does neither.
  Result<void> commit(const std::vector<client::Record>& records,
                      const client::TopicPartition& where, int64_t next);
  Result<void> step(const Records& letters, const client::TopicPartition& where, int64_t next);

  const Invocation& invocation_;
  client::Client& client_;
  const client::QueueDescription queue_;
  const std::string group_ = queue_.name + ".redrive";
  std::optional<client::Producer> producer_;
  std::optional<client::Consumer> letters_;
  Offsets positions_;
  std::map<client::TopicPartition, client::Ends> ends_;
  std::map<std::string, std::string> topic_ids_;
  std::map<std::string, std::map<std::string, std::string>> settings_;  ///< by topic
  std::map<Job, int64_t> expired_;  ///< the beginning of each range, by its end
  Outcome outcome_;
};

}  // namespace strandlog::tools
