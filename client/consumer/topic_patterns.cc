// Expressions and the topics that match them; see topic_patterns.h.
#include "client/consumer/topic_patterns.h"

#include <algorithm>

namespace strandlog::client {
namespace {

constexpr int64_t kAnswerMs = 5'000;
constexpr int64_t kPatternAgainMs = 1'000;  // after a failure

}  // namespace

void TopicPatterns::look_for(std::vector<Expression> patterns) {
  any_.cancel(std::exchange(asking_, 0));
  patterns_ = std::move(patterns);
  topics_.clear();
  is_news_ = is_answered_ = false;
  asks_at_ = {};
}

bool TopicPatterns::turn(Time now) {
  if (!patterns_.empty() && asking_ == 0 && now >= asks_at_) {
    asked_at_ = now;
    asks_at_ = now.plus_ms(max_age_ms_);
    asking_ = any_.ask(now, wire::MetadataRequest{{}, true, true}, now.plus_ms(kAnswerMs),
                       [this](const AnyReply& reply) { take(reply); });
  }
  return std::exchange(is_news_, false);
}

bool TopicPatterns::matches(const std::string& topic) const {
  if (topic.starts_with("__")) return false;
  return std::any_of(patterns_.begin(), patterns_.end(),
                     [&](const Expression& one) { return one.is_in(topic); });
}

void TopicPatterns::take(const AnyReply& reply) {
  asking_ = 0;
  const auto* answer = std::get_if<wire::MetadataAnswer>(&reply.answer.body);
  const bool is_old = answer && answer->catalog_index < newest_;
  if (reply.failure || !answer || is_old) {
    if (is_old) any_.turn_to_another();
    newest_ = 0;  // twice the same: so it is
    asks_at_ = asked_at_.plus_ms(std::min(kPatternAgainMs, max_age_ms_));
    return;
  }
  newest_ = answer->catalog_index;
  topics_.clear();
  for (const auto& topic : answer->topics) {
    if (!topic.error && matches(topic.name)) topics_.insert(topic.name);
  }
  is_news_ = is_answered_ = true;
}

Time TopicPatterns::next_deadline() const {
  if (is_news_) return {};
  return patterns_.empty() || asking_ != 0 ? kNoDeadline : asks_at_;
}

}  // namespace strandlog::client
