// TopicPatterns: which topics there are for a consumer that subscribed to expressions.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/expression.h"
#include "client/rpc/any_broker.h"

namespace strandlog::client {

/// Asks any broker for all topics, now and then. The cluster's own ones, __…, match nothing.
class TopicPatterns {
 public:
  TopicPatterns(AnyBroker& any, int64_t max_age_ms) : any_(any), max_age_ms_(max_age_ms) {}
  ~TopicPatterns() { any_.cancel(asking_); }
  TopicPatterns(const TopicPatterns&) = delete;
  TopicPatterns& operator=(const TopicPatterns&) = delete;

  /// As librdkafka does it: no topic's name begins so.
  static bool is_pattern(const std::string& topic) { return topic.starts_with('^'); }

  /// Looks for these from now on; none: for nothing.
  void look_for(std::vector<Expression> patterns);
  /// True once after each answer.
  bool turn(Time now);
  const std::set<std::string>& topics() const { return topics_; }
  /// Some broker has said that no topic matches.
  bool match_nothing() const { return is_answered_ && topics_.empty(); }
  Time next_deadline() const;

 private:
  bool matches(const std::string& topic) const;
  void take(const AnyReply& reply);

  AnyBroker& any_;
  int64_t max_age_ms_;
  std::vector<Expression> patterns_;
  std::set<std::string> topics_;
  uint64_t newest_ = 0;  ///< catalog that was told of: an older one may lack topics
  bool is_news_ = false, is_answered_ = false;
  uint64_t asking_ = 0;
  Time asked_at_, asks_at_;
};

}  // namespace strandlog::client
