#include "broker/coordinator/subscriptions.h"

#include <re2/re2.h>

#include <utility>

#include "broker/common/kafka_names.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxSubscribedTopics = 1000;
constexpr size_t kMaxCachedPatterns = 256;
constexpr int64_t kMaxPatternMemory = 1 << 20;
}  // namespace

Result<wire::GroupMember> Subscriptions::complete(const wire::GroupHeartbeatRequest& request,
                                                  const wire::GroupMember* known,
                                                  const TopicFilter& may_match) {
  wire::GroupMember member = request.member;
  if (known) {
    if (member.instance.empty()) member.instance = known->instance;
    if (member.assignor.empty()) member.assignor = known->assignor;
    if (request.keeps_pattern) member.pattern = known->pattern;
    if (request.keeps_topics)
      member.topics = known->pattern.empty() ? known->topics : known->named_topics;
  }
  member.named_topics.clear();
  if (member.pattern.empty()) return member;
  ASSIGN(auto topics, matches_of(member.pattern));
  if (may_match) std::erase_if(topics, std::not_fn(may_match));
  topics.insert(member.topics.begin(), member.topics.end());
  if (topics.size() > kMaxSubscribedTopics) {
    return Error{Code::kTooLarge,
                 "a member can subscribe to at most 1000 topics; this pattern makes it " +
                     std::to_string(topics.size())};
  }
  member.named_topics = std::exchange(member.topics, {topics.begin(), topics.end()});
  return member;
}

Result<std::set<std::string>> Subscriptions::matches_of(const std::string& pattern) {
  if (std::exchange(matched_at_, catalog_.applied()) != catalog_.applied() ||
      matches_.size() >= kMaxCachedPatterns) {
    matches_.clear();
  }
  if (const auto cached = matches_.find(pattern); cached != matches_.end()) return cached->second;
  if (pattern.size() > kMaxPatternBytes) {
    return Error{Code::kInvalidArgument, "a topic pattern can have at most 4096 bytes"};
  }
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kMaxPatternMemory);
  const RE2 expression(pattern, options);
  if (!expression.ok()) {
    return Error{Code::kInvalidArgument,
                 "the topic pattern is not a valid RE2 expression: " + expression.error()};
  }
  std::set<std::string> names;
  for (const auto& [id, topic] : catalog_.topics()) {
    if (RE2::FullMatch(translate_topic_name(topic.name), expression)) names.insert(topic.name);
  }
  if (names.size() <= kMaxSubscribedTopics) matches_[pattern] = names;
  return names;
}

}  // namespace strandlog::broker
