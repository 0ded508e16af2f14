#include "broker/replication/commit_list_sender.h"

#include <utility>

#include "base/mark.h"

namespace strandlog::broker {

void CommitListSender::add(const wire::CommitNotice& notice) {
  const auto [found, is_new] = open_.try_emplace(notice.to);
  if (is_new || found->second.list != 0) due_.push_back(notice.to);
  found->second = {notice, 0};
}

void CommitListSender::on_acknowledged(uint64_t number) {
  if (number <= acknowledged_ || number > sent_) return;
  acknowledged_ = number;
  waited_ticks_ = 0;
  std::erase_if(open_, [number](const auto& entry) {
    return entry.second.list != 0 && entry.second.list <= number;
  });
}

void CommitListSender::tick() {
  if (acknowledged_ == sent_ || ++waited_ticks_ < kRepeatTicks) return;
  mark<"broker: a commit list is repeated">();
  for (auto& [uid, open] : open_) {
    if (std::exchange(open.list, 0) != 0) due_.push_back(uid);
  }
  acknowledged_ = sent_;
  waited_ticks_ = 0;
}

void CommitListSender::clear() {
  open_.clear();
  due_.clear();
  acknowledged_ = sent_;
  waited_ticks_ = 0;
}

wire::CommitList CommitListSender::take() {
  wire::CommitList list{.number = sent_ + 1, .follows = acknowledged_ == sent_ ? 0 : sent_};
  ++sent_;
  for (; !due_.empty() && list.notices.size() < kMaxNotices; due_.pop_back()) {
    Open& open = open_.at(due_.back());
    open.list = sent_;
    list.notices.push_back(open.notice);
  }
  return list;
}

}  // namespace strandlog::broker
