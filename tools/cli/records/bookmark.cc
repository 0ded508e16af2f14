// Bookmarks of replays.
#include "tools/cli/records/bookmark.h"

#include <algorithm>

namespace strandlog::tools {
namespace {

using client::TopicPartition;

constexpr std::chrono::seconds kSaveEvery{1};

client::ConsumerEvent trimmed_gap(const TopicPartition& where, int64_t from, int64_t to) {
  client::Error why;
  why.code = client::Code::kExpired;
  why.text = "the records were deleted by retention or a trim";
  return {client::ConsumerEvent::Kind::kGap, where, from, to, why};
}

}  // namespace

Result<void> Bookmark::open(const Invocation& invocation, const std::string& name,
                            const std::vector<TopicPartition>& partitions) {
  if (name.empty()) return Error{Code::kInvalidArgument, "--name is empty"};
  name_ = name;
  ASSIGN(auto client, invocation.connect());
  target_ = "stdout";
  if (invocation.values.has("into")) {
    auto admin = client.admin();
    ASSIGN(const auto topic, find_topic(invocation, admin, invocation.values.text("into")));
    target_ = "topic " + topic.name + "," + topic.id;
  }
  if (!invocation.values.flag("retarget")) TRY(check_target(client, partitions));
  client::ConsumerConfig config;
  config.group_id = replay_id(name);
  config.offset_metadata = target_;
  ASSIGN(auto consumer, lift(client.consumer(config)));
  consumer_.emplace(std::move(consumer));
  return {};
}

Result<void> Bookmark::check_target(client::Client& client,
                                    const std::vector<TopicPartition>& partitions) const {
  const auto group = lift(client.admin().describe_group(replay_id(name_)));
  if (!group.ok()) return group.error().code == Code::kNotFound ? Result<void>() : group.error();
  const auto without_id = [](const std::string& target) {
    return target.substr(0, target.find(','));
  };
  bool is_recreated = false;
  for (const auto& [where, target] : group->offset_metadata) {
    if (target == target_ || std::ranges::count(partitions, where) == 0) continue;
    is_recreated = true;
    if (without_id(target) == without_id(target_)) continue;
    return Error{Code::kConflict, "replay \"" + name_ + "\" has written to " + without_id(target) +
                                      ", so " + without_id(target_) +
                                      " would lack the records before its saved position\n  choose "
                                      "another --name, or add --retarget to continue there"};
  }
  // A restored topic also has a new ID, and nothing is wrong with it.
  if (is_recreated)
    print_warning(without_id(target_) +
                  " was created again since the last run, and may lack the records before the "
                  "saved position\n  to copy everything, choose another --name");
  return {};
}

Result<Offsets> Bookmark::remembered(const std::map<TopicPartition, client::Ends>& ends,
                                     Misses& misses) {
  Offsets offsets;
  if (!consumer_) return offsets;
  ASSIGN(const auto known, lift(consumer_->committed({ends.begin()->first.topic})));
  for (const auto& [where, range] : ends) {
    const auto found = known.find(where);
    if (found == known.end()) continue;
    if (found->second < range.start) {
      TRY(misses.take(trimmed_gap(where, found->second, range.start)));
    }
    offsets[where] = std::max(found->second, range.start);
  }
  return offsets;
}

Result<void> Bookmark::begin(const Offsets& from) {
  if (!consumer_ || from.empty()) return {};
  passed_ = tried_ = saved_ = from;
  due_ = Clock::now() + kSaveEvery;
  return commit(saved_);
}

void Bookmark::pass(const TopicPartition& where, int64_t next) {
  if (consumer_) passed_[where] = next;
}

Result<void> Bookmark::save(const Offsets& refused) {
  if (!consumer_ || passed_.empty()) return {};
  if (producer_ == nullptr) TRY(check_unmoved());  // otherwise a second replay fences this one
  tried_ = passed_;
  for (const auto& [where, offset] : refused) tried_[where] = std::min(tried_[where], offset);
  due_ = Clock::now() + kSaveEvery;
  TRY(commit(tried_));
  saved_ = tried_;
  return {};
}

Result<void> Bookmark::commit(const Offsets& offsets) {
  if (producer_ == nullptr) return lift(consumer_->commit(offsets));
  TRY(lift(
      producer_->send_offsets(offsets, {.group = replay_id(name_), .offset_metadata = target_})));
  TRY(lift(producer_->commit_transaction()));
  return lift(producer_->begin_transaction());
}

Result<void> Bookmark::postpone() {
  due_ = Clock::now() + kSaveEvery;
  return consumer_ && !saved_.empty() ? check_unmoved() : Result<void>();
}

Result<void> Bookmark::check_unmoved() {
  ASSIGN(const auto known, lift(consumer_->committed({saved_.begin()->first.topic})));
  for (const auto& [where, offset] : saved_) {
    const auto found = known.find(where);
    const bool is_ours =
        found != known.end() && (found->second == offset || found->second == tried_.at(where));
    if (is_ours) continue;
    return Error{Code::kConflict,
                 "another client changed the saved position of replay \"" + name_ +
                     "\": " + name_of(where) + " is at " +
                     (found == known.end() ? "no offset" : std::to_string(found->second)) +
                     ", this replay left it at " + std::to_string(offset) +
                     "; if two replays ran with the same name, some records were replayed twice"};
  }
  return {};
}

}  // namespace strandlog::tools
