#include "broker/coordinator/subscriptions.h"

#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "broker/common/kafka_names.h"

namespace strandlog::broker {
namespace {
constexpr size_t kDeletedNamesKept = 1000;
constexpr size_t kMaxCachedPatterns = 1024;
constexpr int64_t kKeepPatternMs = 60'000;
constexpr int kMaxProgramSize = 8192;
// At worst, RE2 runs each instruction for each byte of a name. A million take about 20 ms.
constexpr uint64_t kWorkPerTurn = 1'000'000;
constexpr uint64_t kWorkToCompileAnInstruction = 20;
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
  ASSIGN(auto topics, matches_of(member.pattern, may_match));
  topics.insert(member.topics.begin(), member.topics.end());
  TRY(check_count(topics.size()));
  member.named_topics = std::exchange(member.topics, {topics.begin(), topics.end()});
  return member;
}

Result<void> Subscriptions::check_count(size_t topics) const {
  if (topics <= limits_.max_topics) return {};
  return Error{Code::kTooLarge, "a member can subscribe to at most " +
                                    std::to_string(limits_.max_topics) +
                                    " topics: raise group.max.topics"};
}

Result<std::set<std::string>> Subscriptions::matches_of(const std::string& text,
                                                        const TopicFilter& may_match) {
  if (text.size() > kMaxPatternBytes) {
    return Error{Code::kInvalidArgument, "a topic pattern can have at most 4096 bytes"};
  }
  add_new_names();
  if (patterns_.size() >= kMaxCachedPatterns && !patterns_.contains(text)) {
    patterns_.erase(std::ranges::min_element(patterns_, {},
                                             [](const auto& entry) { return entry.second.used; }));
  }
  Pattern& pattern = patterns_[text];
  pattern.used = turn_.now;
  if (const auto matched = match_more(text, pattern); !matched.ok()) {
    patterns_.erase(text);
    return matched.error();
  }
  if (!pattern.was_complete)
    return Error{Code::kBusy, "the coordinator is still matching the topic pattern: retry"};
  std::set<std::string> topics;
  for (size_t i = 0; i < pattern.matches.size() && topics.size() <= limits_.max_topics; ++i) {
    if (pattern.matches[i] && catalog_.topic_named(*names_[i]) != nullptr &&
        (!may_match || may_match(*names_[i])))
      topics.insert(*names_[i]);
  }
  return topics;
}

void Subscriptions::add_new_names() {
  if (std::exchange(names_at_, catalog_.applied()) == catalog_.applied()) return;
  if (names_.size() > 2 * catalog_.topics().size() + kDeletedNamesKept) {
    names_.clear();
    known_names_.clear();
    patterns_.clear();
  }
  for (const auto& [id, topic] : catalog_.topics()) {
    if (const auto [name, is_new] = known_names_.insert(topic.name); is_new)
      names_.push_back(&*name);
  }
}

// A compiled pattern can take a megabyte, so it is not kept.
Result<void> Subscriptions::match_more(const std::string& text, Pattern& pattern) {
  if (std::exchange(worked_at_, turn_.now) != turn_.now) work_ = 0;
  if (work_ >= kWorkPerTurn || (pattern.was_complete && pattern.matches.size() == names_.size()))
    return {};
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kMaxPatternMemory);
  const RE2 expression(text, options);
  const auto size =
      static_cast<uint64_t>(expression.ok() ? expression.ProgramSize() : kMaxProgramSize);
  work_ += (size + text.size()) * kWorkToCompileAnInstruction;
  if (!expression.ok()) {
    return Error{Code::kInvalidArgument,
                 "the topic pattern is not a valid RE2 expression: " + expression.error()};
  }
  if (size > kMaxProgramSize) {
    return Error{Code::kInvalidArgument,
                 "the topic pattern is too complex: use smaller repetition counts"};
  }
  while (pattern.matches.size() < names_.size() && work_ < kWorkPerTurn) {
    const std::string name = translate_topic_name(*names_[pattern.matches.size()]);
    pattern.matches.push_back(RE2::FullMatch(name, expression));
    work_ += size * name.size();
  }
  pattern.was_complete |= pattern.matches.size() == names_.size();
  return {};
}

void Subscriptions::tick() {
  std::erase_if(patterns_, [this](const auto& entry) {
    return turn_.now >= entry.second.used.plus_ms(kKeepPatternMs);
  });
  const auto is_unfinished = [this](const auto& entry) {
    return entry.second.matches.size() < names_.size();
  };
  auto next = std::find_if(patterns_.upper_bound(last_continued_), patterns_.end(), is_unfinished);
  if (next == patterns_.end()) next = std::ranges::find_if(patterns_, is_unfinished);
  if (next == patterns_.end()) return;
  last_continued_ = next->first;
  if (!match_more(next->first, next->second).ok()) patterns_.erase(next);
}

}  // namespace strandlog::broker
