// Consumer: its last commit, and leaving its group.
#include "client/consumer_impl.h"

namespace strandlog::client {

Consumer::Impl::~Impl() {
  constexpr milliseconds kLeaving{1000};
  if (is_closed_) return;
  const bool commits = is_subscribed_ && config_.enable_auto_commit && !runtime().interrupted();
  const milliseconds timeout = commits ? client_->config.request_timeout + kLeaving : kLeaving;
  (void)shut_down(runtime().deadline_after(timeout), kLeaving.count());
}

Result<void> Consumer::close(milliseconds timeout) {
  return impl_->alone([&] { return impl_->close(timeout); });
}

Result<void> Consumer::Impl::close(milliseconds timeout) {
  if (runtime().on_own_thread() || is_polling_)
    return public_error(strandlog::Code::kInvalidArgument,
                        "close() cannot be called from a callback or a listener");
  const Time deadline = runtime().deadline_after(timeout);
  return shut_down(deadline, runtime().left_ms(deadline));
}

Result<void> Consumer::Impl::shut_down(Time deadline, int64_t leave_ms) {
  is_closed_ = true;
  Result<void> left = config_.group_id.empty() ? Result<void>() : leave_group(deadline, leave_ms);
  runtime().run([this](Core& core, Time) {
    if (group_) {
      core.remove(*finder_);
      core.remove(*group_);
    }
    core.remove(*core_);
    finder_.reset();
    group_.reset();
    core_.reset();
  });
  assigned_.clear();
  reader_.reset();
  return gate_.with([&] {
    runs_.clear();
    ready_.set(false);
    return final_commits_.ok() ? left : final_commits_;
  });
}

Result<void> Consumer::Impl::leave_group(Time deadline, int64_t leave_ms) {
  const auto await = [&](const std::function<bool()>& is_done) {
    for (bool done = false;; Runtime::ClosingPort(runtime()).pause(2)) {
      runtime().run([&](Core&, Time) { done = is_done(); });
      if (done || runtime().now() >= deadline) return done;
    }
  };
  if (is_subscribed_ && config_.enable_auto_commit) {
    std::map<TopicPartition, int64_t> done = proven_positions();
    for (const auto& [where, offset] : last_given_) done[where] = offset;
    post_commit(done, [](const Result<void>&) {});
  }
  if (!await([this] { return !group_->has_commits(); }))
    return public_error(strandlog::Code::kTimeout,
                        "the consumer is closed, but its last commit was not confirmed in time",
                        Written::kMaybe);
  // A static member keeps its place, because it may be back within its session.
  if (!is_subscribed_ || !config_.group_instance_id.empty()) return {};
  runtime().run([this](Core&, Time) {
    group_->knows_loss();
    group_->subscribe({});
    group_->reads({});
  });
  deadline = std::min(deadline, runtime().now().plus_ms(leave_ms));
  if (await([this] { return group_->is_out(); })) return {};
  return public_error(strandlog::Code::kTimeout,
                      "the consumer is closed, but could not leave its group in time: others get "
                      "its partitions after session.timeout.ms",
                      Written::kYes);
}

}  // namespace strandlog::client
