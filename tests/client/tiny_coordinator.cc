// One member, what it owns, what it committed; see tiny_coordinator.h.
#include "tests/client/tiny_coordinator.h"

#include <utility>

namespace strandlog::client {
namespace {

wire::Answer failed(strandlog::Code code) {
  wire::Answer answer;
  answer.error = wire::WireError{code, "as the test wants it", {}, {}};
  return answer;
}

wire::Answer with(wire::AnswerBody body) {
  wire::Answer answer;
  answer.body = std::move(body);
  return answer;
}

}  // namespace

void TinyCoordinator::give(std::set<uint32_t> partitions) {
  std::lock_guard lock(mutex_);
  given_ = std::move(partitions);
}

TinyCoordinator::Said TinyCoordinator::said() const {
  std::lock_guard lock(mutex_);
  return said_;
}

void TinyCoordinator::put_out() {
  std::lock_guard lock(mutex_);
  gone_.insert(member_);
  member_.clear();
}

void TinyCoordinator::put_out_who_asks() {
  std::lock_guard lock(mutex_);
  puts_out_who_asks_ = true;
}

void TinyCoordinator::refuse_commits(std::optional<strandlog::Code> why) {
  std::lock_guard lock(mutex_);
  refusal_ = why;
}

void TinyCoordinator::commit(uint32_t partition, uint64_t offset) {
  std::lock_guard lock(mutex_);
  committed_[partition] = offset;
}

void TinyCoordinator::expire(uint32_t partition) {
  std::lock_guard lock(mutex_);
  expired_ = {{kTopic, partition}};
}

int64_t TinyCoordinator::committed(uint32_t partition) const {
  std::lock_guard lock(mutex_);
  auto found = committed_.find(partition);
  return found == committed_.end() ? -1 : static_cast<int64_t>(found->second);
}

std::optional<wire::Answer> TinyCoordinator::news(uint64_t request,
                                                  const wire::GroupHeartbeatRequest& beat,
                                                  bool is_late) {
  std::lock_guard lock(mutex_);
  const std::string& id = beat.member.id;
  if (beat.leaves) {
    gone_.insert(id);
    if (member_ == id) member_.clear();
    return with(wire::GroupHeartbeatAnswer{});
  }
  if (id == is_to_hear_) is_to_hear_.clear();
  if (gone_.contains(id)) return failed(strandlog::Code::kFenced);
  if (member_ == id && request < last_request_) return failed(strandlog::Code::kStale);
  member_ = id;
  std::set<uint32_t> reads;
  for (const wire::TopicPartition& where : beat.owned) reads.insert(where.partition);
  if (request != last_request_) said_ = {reads, said_.times + 1};
  last_request_ = request;
  owned_ = given_;
  owned_.insert(reads.begin(), reads.end());
  if (reads == given_ && !is_late) return std::nullopt;
  wire::GroupHeartbeatAnswer answer{1, {}};
  for (uint32_t partition : given_) answer.assigned.push_back({kTopic, partition});
  return with(std::move(answer));
}

bool TinyCoordinator::holds(const wire::RequestBody& body) {
  std::lock_guard lock(mutex_);
  if (!std::holds_alternative<wire::DescribeGroupsRequest>(body)) return false;
  if (!member_.empty() && std::exchange(puts_out_who_asks_, false)) {
    is_to_hear_ = std::exchange(member_, {});
    gone_.insert(is_to_hear_);
  }
  return !is_to_hear_.empty();
}

wire::Answer TinyCoordinator::answer(const wire::RequestBody& body) {
  if (auto* commit = std::get_if<wire::CommitOffsetsRequest>(&body)) return take(commit->commit);
  auto* describe = std::get_if<wire::DescribeGroupsRequest>(&body);
  if (!describe) return failed(strandlog::Code::kUnsupported);
  std::lock_guard lock(mutex_);
  wire::GroupState group;
  group.name = describe->names.at(0);
  group.expired = expired_;
  for (auto [partition, offset] : committed_) {
    group.offsets.push_back({{kTopic, partition}, Offset{offset}});
  }
  return with(wire::DescribeGroupsAnswer{{group}});
}

wire::Answer TinyCoordinator::take(const wire::groups::Commit& commit) {
  std::lock_guard lock(mutex_);
  if (refusal_) return failed(*refusal_);
  wire::CommitOffsetsAnswer answer;
  for (const wire::CommittedOffset& item : commit.items) {
    const uint32_t partition = item.where.partition;
    const bool may = commit.member == member_ && (member_.empty() || owned_.contains(partition));
    if (may) committed_[partition] = item.offset.value;
    if (!may) answer.refused.push_back(item.where);
  }
  return with(std::move(answer));
}

}  // namespace strandlog::client
