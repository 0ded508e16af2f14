// What a coordinator answers, as a test tells it to.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "strandlog/admin.h"
#include "wire/messages.h"

namespace strandlog::client {

inline const TopicId kTopic{{6}};

/// Of one group, which has one member at a time. Tests call it from their own thread.
class TinyCoordinator {
 public:
  /// What its member is to read from now on, of kTopic.
  void give(std::set<uint32_t> partitions);
  /// What its member last said that it reads, and how often it has spoken.
  struct Said {
    std::set<uint32_t> reads;
    int times = 0;
  };
  Said said() const;
  /// It takes its member for gone.
  void put_out();
  /// Whoever asks next what is committed is put out, and hears that before the answer.
  void put_out_who_asks();
  /// Commits fail with this from now on; none: they count again.
  void refuse_commits(std::optional<strandlog::Code> why);
  /// As if a member had committed it.
  void commit(uint32_t partition, uint64_t offset);
  /// The group once had offsets up to this partition.
  void expire(uint32_t partition);
  /// -1: nothing.
  int64_t committed(uint32_t partition) const;

  // ---- the broker's thread
  /// None: there is nothing new to say yet.
  std::optional<wire::Answer> news(uint64_t request, const wire::GroupHeartbeatRequest& beat,
                                   bool is_late);
  /// That one is to be answered later.
  bool holds(const wire::RequestBody& body);
  wire::Answer answer(const wire::RequestBody& body);

 private:
  wire::Answer take(const wire::groups::Commit& commit);

  mutable std::mutex mutex_;
  std::set<uint32_t> given_;
  std::set<uint32_t> owned_;  ///< given, or not let go of yet
  Said said_;
  std::map<uint32_t, uint64_t> committed_;
  std::vector<wire::TopicPartition> expired_;
  std::optional<strandlog::Code> refusal_;
  std::string member_;
  std::set<std::string> gone_;
  bool puts_out_who_asks_ = false;
  std::string is_to_hear_;     ///< that it is gone, before anything else
  uint64_t last_request_ = 0;  ///< of its heartbeats
};

}  // namespace strandlog::client
