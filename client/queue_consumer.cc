// QueueConsumer: the caller's thread says what it wants, and the library's thread does it.
#include <algorithm>

#include "client/lookup/coordinator.h"
#include "client/queue/held_jobs.h"
#include "client/queue/queue_watch.h"
#include "client/ready_fd.h"
#include "client/runtime/runtime.h"
#include "strandlog/queue.h"

namespace strandlog::client {
namespace {

constexpr int64_t kLeaveQueueMs = 2000;
constexpr int64_t kMinCommitMs = 1000;
// How long a poll() with a shorter wait may still take to get jobs that a leader has announced.
constexpr milliseconds kLongestRoundTrip{250};

AckFailures fail_all(const Acknowledgements& all, const Error& error) {
  AckFailures failed;
  for (const auto& [where, kinds] : all) {
    for (const auto& [offset, kind] : kinds) failed.push_back({where, offset, error});
  }
  return failed;
}

bool ends_a_job(const Acknowledgements& all) {
  return std::ranges::any_of(all, [](const auto& partition) {
    return std::ranges::any_of(partition.second,
                               [](const auto& one) { return one.second.kind != AckKind::kRenew; });
  });
}

}  // namespace

class STRANDLOG_HIDDEN QueueConsumer::Impl : private CorePart {
 public:
  Impl(std::shared_ptr<Client::Impl> client, wire::QueueHeartbeatRequest member,
       wire::QueueHeartbeatAnswer joined)
      : client_(std::move(client)),
        runtime_(client_->runtime),
        member_(std::move(member)),
        watch_(std::make_shared<QueueWatch>(runtime_.random(), member_, std::move(joined))) {
    runtime_.run([this](Core& core, Time) {
      core_ = &core;
      acknowledger_.emplace(core.requests(), core.router(),
                            wire::QueueFetchRequest{member_.queue, member_.member});
      core.add(*this);
    });
  }
  ~Impl() override {
    close(runtime_.interrupted() ? milliseconds(kMinCommitMs) : client_->config.request_timeout);
  }

  Result<std::vector<Job>> poll(size_t max_jobs, milliseconds wait);
  void acknowledge(const Job& job, AckKind kind, std::optional<uint64_t> delay_ms = {}) {
    unsent_[job.where][job.offset] = {kind, delay_ms};
  }
  AckFailures commit();
  void commit_async(const Acknowledger::Done& done);
  AckFailures close(milliseconds timeout);
  int fd();

 private:
  struct Commit {
    Acknowledgements all;
    Acknowledger::Done done;
    Time deadline;
  };

  std::optional<Error> why_unusable(bool waits) const;
  // These need the lock.
  void submit(Acknowledgements all, Acknowledger::Done done);
  void submit_awaited(Acknowledgements all);
  bool has_result() const { return jobs_.has_waiting() || failure_; }
  // These run on the library's thread.
  void turn(Time now) override;
  Time next_deadline() const override {
    return std::min(next_turn_, acknowledger_->next_deadline());
  }
  void pass_on_commits(Time now);
  void look_for_jobs(Time now);
  void fetch(Time now);
  void take_jobs(const std::string& address, Time asked, const Reply& reply);

  std::shared_ptr<Client::Impl> client_;
  Runtime& runtime_;
  wire::QueueHeartbeatRequest member_;
  Acknowledgements unsent_;
  bool is_closed_ = false;
  bool has_polled_ = false;

  Gate gate_{runtime_.turns()};  // for this group
  HeldJobs jobs_;
  std::optional<Error> failure_;
  std::vector<Commit> commits_;
  size_t awaited_commits_ = 0;
  AckFailures failed_;  ///< of the awaited commits
  size_t wanted_ = 0;   ///< jobs
  bool is_polling_ = false;
  bool has_new_poll_ = false;
  bool expects_jobs_ = false;  ///< a leader has some, or the last poll() has not been looked at
  bool is_overdue_ = false;    ///< a poll() has waited for them in vain, so the next ones do not
  bool was_called_ = false;  ///< only a worker that makes calls sends heartbeats
  uint64_t fetch_ = 0;       ///< the request in flight
  Acknowledgements during_fetch_;
  ReadyFd ready_;

  // Of the library's thread.
  Core* core_ = nullptr;
  std::shared_ptr<QueueWatch> watch_;
  std::optional<Acknowledger> acknowledger_;
  uint64_t last_ending_ = 0, fetch_after_ = 0;  ///< commits
  Time next_turn_ = kNoDeadline;
};

std::optional<Error> QueueConsumer::Impl::why_unusable(bool waits) const {
  if (runtime_.is_forked()) return forked_error();
  if (is_closed_) return public_error(strandlog::Code::kClosed, "the consumer is closed");
  if (!waits || !runtime_.on_own_thread()) return std::nullopt;
  return public_error(strandlog::Code::kInvalidArgument, "a callback must not wait for a queue");
}

// A commit ends early enough for the worker to renew its locks in other partitions.
void QueueConsumer::Impl::submit(Acknowledgements all, Acknowledger::Done done) {
  const Time now = runtime_.now();
  was_called_ = true;
  if (all.empty() && !done) return;
  jobs_.acknowledge(now, all);
  if (fetch_ != 0) {
    for (const auto& [where, kinds] : all) {
      for (const auto& [offset, kind] : kinds) during_fetch_[where][offset] = kind;
    }
  }
  const int64_t timeout_ms = std::min(client_->config.request_timeout.count(),
                                      std::max(jobs_.lock_ms() / 2, kMinCommitMs));
  commits_.push_back({std::move(all), std::move(done), now.plus_ms(timeout_ms)});
}

void QueueConsumer::Impl::submit_awaited(Acknowledgements all) {
  ++awaited_commits_;
  submit(std::move(all), [this](AckFailures failed) {
    gate_.with([&] {
      std::ranges::move(failed, std::back_inserter(failed_));
      --awaited_commits_;
    });
    gate_.notify();
  });
}

Result<std::vector<Job>> QueueConsumer::Impl::poll(size_t max_jobs, milliseconds wait) {
  const bool waits = wait.count() > 0;
  if (auto refusal = why_unusable(waits)) return *refusal;
  if (max_jobs == 0)
    return public_error(strandlog::Code::kInvalidArgument, "max_jobs must be at least 1");
  if (runtime_.interrupted()) return interrupted_error(Written::kNo);
  const Time round_trip_end = runtime_.deadline_after(kLongestRoundTrip);
  // Outside of an event loop, a caller takes an empty result for an empty queue.
  bool awaits_fetch = wait < kLongestRoundTrip && !runtime_.on_own_thread();
  const bool has_any = gate_.with([&] {
    submit(std::exchange(unsent_, {}), {});
    awaits_fetch = awaits_fetch && !ready_.is_open() && !is_overdue_;
    wanted_ = max_jobs;
    is_polling_ = waits || awaits_fetch;
    has_new_poll_ = expects_jobs_ = true;
    ready_.set(has_result());
    return has_result();
  });
  runtime_.nudge();
  if (!waits && !awaits_fetch && !has_any) return std::vector<Job>();
  // No leader has been asked yet, and one without jobs does not respond at once.
  if (!std::exchange(has_polled_, true) && awaits_fetch) wait = kLongestRoundTrip;
  (void)gate_.wait_ms(runtime_.left_ms(runtime_.deadline_after(wait)),
                      [this] { return has_result() || runtime_.interrupted(); });
  if (awaits_fetch) {
    (void)gate_.wait_ms(runtime_.left_ms(round_trip_end), [this] {
      return has_result() || !expects_jobs_ || runtime_.interrupted();
    });
  }
  return gate_.with([&]() -> Result<std::vector<Job>> {
    if (awaits_fetch) is_overdue_ = expects_jobs_ && !has_result();
    is_polling_ = false;
    wanted_ = 0;
    if (runtime_.interrupted()) return interrupted_error(Written::kNo);
    if (failure_) return *std::exchange(failure_, std::nullopt);
    Acknowledgements renewals;
    std::vector<Job> jobs = jobs_.take(runtime_.now(), max_jobs, renewals);
    ready_.set(has_result());
    if (!renewals.empty() || ready_.is_open()) runtime_.nudge();
    submit(std::move(renewals), {});
    return jobs;
  });
}

AckFailures QueueConsumer::Impl::commit() {
  const Acknowledgements all = std::exchange(unsent_, {});
  if (const auto refusal = why_unusable(true)) return fail_all(all, *refusal);
  gate_.with([&] { submit_awaited(all); });
  runtime_.nudge();
  gate_.wait([this] { return awaited_commits_ == 0 || runtime_.interrupted(); });
  return gate_.with([&] {
    return awaited_commits_ == 0 ? std::exchange(failed_, {})
                                 : fail_all(all, interrupted_error(Written::kMaybe));
  });
}

void QueueConsumer::Impl::commit_async(const Acknowledger::Done& done) {
  Acknowledgements all = std::exchange(unsent_, {});
  if (const auto refusal = why_unusable(false)) {
    if (done) done(fail_all(all, *refusal));
    return;
  }
  gate_.with([&] { submit(std::move(all), done); });
  runtime_.nudge();
}

AckFailures QueueConsumer::Impl::close(milliseconds timeout) {
  if (const auto refusal = why_unusable(true))
    return fail_all(std::exchange(unsent_, {}), *refusal);
  const Time deadline = runtime_.deadline_after(timeout);
  is_closed_ = true;
  gate_.with([&] {
    wanted_ = 0;
    submit_awaited(std::exchange(unsent_, {}));
  });
  runtime_.nudge();
  (void)gate_.wait_ms(runtime_.left_ms(deadline),
                      [this] { return awaited_commits_ == 0 && fetch_ == 0; });
  std::vector<Port::Ask> leaving;
  runtime_.run([&](Core& core, Time now) {
    core.remove(*this);
    core.requests().cancel(fetch_);
    gate_.with([&] { pass_on_commits(now); });
    acknowledger_->turn(now);
    for (auto& [address, request] : acknowledger_->close())
      leaving.push_back({address, std::move(request)});
    acknowledger_.reset();
    watch_.reset();
  });
  // If these fail, the locks and the membership time out.
  Runtime::ClosingPort port(runtime_);
  const auto left_ms = [&] { return std::min(runtime_.left_ms(deadline), kLeaveQueueMs); };
  port.call_all(std::move(leaving), left_ms());
  member_.action = wire::QueueHeartbeatRequest::Action::kLeave;
  if (left_ms() > 0) (void)ask_about_queue(port, member_.queue, member_, left_ms());
  ready_.set(false);
  return std::move(failed_);
}

int QueueConsumer::Impl::fd() {
  if (runtime_.is_forked()) return -1;
  const int fd = gate_.with([this] { return ready_.open(); });
  runtime_.nudge();
  return fd;
}

void QueueConsumer::Impl::turn(Time now) {
  gate_.with([&] { pass_on_commits(now); });
  acknowledger_->turn(now);  // it calls the application, so not under the lock
  const bool has_news = gate_.with([&] {
    const bool expected_jobs = expects_jobs_;
    look_for_jobs(now);
    return has_result() || (expected_jobs && !expects_jobs_);
  });
  if (has_news) gate_.notify();
}

void QueueConsumer::Impl::pass_on_commits(Time now) {
  for (Commit& one : std::exchange(commits_, {})) {
    const uint64_t number = acknowledger_->commit(one.all, one.deadline, std::move(one.done));
    // A fetch does not wait for renewals, because a worker can send them without end.
    if (ends_a_job(one.all)) last_ending_ = number;
  }
  if (std::exchange(has_new_poll_, false)) fetch_after_ = last_ending_;
  if (const Acknowledgements renewals = jobs_.renew(now); !renewals.empty()) {
    acknowledger_->commit(
        renewals,
        now.plus_ms(std::min(jobs_.lock_ms() / 3, client_->config.request_timeout.count())),
        [this](const AckFailures& failed) { gate_.with([&] { jobs_.drop(failed); }); });
  }
}

void QueueConsumer::Impl::look_for_jobs(Time now) {
  watch_->begin_turn(now, jobs_.holds_any(now));
  const bool is_watching = is_polling_ || ready_.is_open();
  if (std::exchange(was_called_, false) || is_watching || jobs_.has_waiting())
    watch_->refresh(*core_);
  if (!failure_) failure_ = watch_->take_failure();
  next_turn_ = std::min(jobs_.next_renewal(), is_watching ? watch_->next_refresh() : kNoDeadline);
  const bool may_fetch = fetch_ == 0 && !has_result() &&
                         std::ranges::none_of(commits_, ends_a_job, &Commit::all) &&
                         acknowledger_->has_ended(fetch_after_);
  if (may_fetch && wanted_ > 0 && watch_->has_jobs()) fetch(now);
  if (may_fetch && !is_polling_) wanted_ = 0;  // a poll() without a wait gets one attempt
  expects_jobs_ = fetch_ != 0 || watch_->has_jobs();
  if (!expects_jobs_) is_overdue_ = false;
  ready_.set(has_result() || (may_fetch && fetch_ == 0 && watch_->has_jobs()));
}

void QueueConsumer::Impl::fetch(Time now) {
  QueueWatch::Source source = watch_->next();
  source.request.max_records = static_cast<uint32_t>(std::min<size_t>(wanted_, UINT32_MAX));
  // Without a connection it fails at once, so that another leader gets its turn.
  const bool is_up = core_->requests().is_up(source.address);
  const Time deadline = now.plus_ms(is_up ? client_->config.request_timeout.count() : 0);
  fetch_ = core_->requests().send(now, {source.address, std::move(source.request), {}, deadline},
                                  [this, now, address = source.address](const Reply& reply) {
                                    gate_.with([&] { take_jobs(address, now, reply); });
                                    gate_.notify();
                                  });
}

// The response may have waited for a slow disk, so the locks count from the request.
void QueueConsumer::Impl::take_jobs(const std::string& address, Time asked, const Reply& reply) {
  fetch_ = 0;
  is_overdue_ = false;
  const Acknowledgements meanwhile = std::exchange(during_fetch_, {});
  watch_->hear(address, reply);
  const auto* answer = std::get_if<wire::QueueFetchAnswer>(&reply.answer.body);
  if (answer == nullptr) return;
  const Time now = runtime_.now();
  auto batch = reply.blobs.begin();
  for (const auto& item : answer->items) {
    if (item.frames == 0) continue;
    Job blank;
    blank.where = {watch_->name_of(item.where.topic), static_cast<int32_t>(item.where.partition)};
    blank.lock_timeout = milliseconds(answer->lock_ms);
    acknowledger_->learn(blank.where, item.where, address);
    for (uint32_t i = 0; i < item.frames && batch != reply.blobs.end(); ++i)
      jobs_.add(asked, *batch++, item.acquired, blank);
  }
  jobs_.acknowledge(now, meanwhile);
}

Result<QueueConsumer> Client::queue_consumer(const std::string& queue) {
  return queue_consumer(queue, impl_->config.client_id);
}

Result<QueueConsumer> Client::queue_consumer(const std::string& queue, const std::string& worker) {
  Runtime& runtime = impl_->runtime;
  if (runtime.is_forked()) return forked_error();
  const int64_t timeout_ms = impl_->config.request_timeout.count();
  wire::QueueHeartbeatRequest member{queue, runtime.random().uuid<GroupId>().text()};
  member.client = worker.substr(0, 255);
  auto answer = ask_about_queue(runtime, queue, member, timeout_ms);
  if (!answer.ok()) return answer.error();
  auto* joined = std::get_if<wire::QueueHeartbeatAnswer>(&*answer);
  if (joined == nullptr)
    return public_error(strandlog::Code::kInternal, "a broker sent a response of the wrong type");
  if (!joined->topics.empty())  // saves the first poll a wait
    (void)runtime.lookup(joined->topics.front(), 1, timeout_ms).ok();
  return QueueConsumer(runtime.handle_to(
      std::make_shared<QueueConsumer::Impl>(impl_, std::move(member), std::move(*joined))));
}

QueueConsumer::QueueConsumer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
QueueConsumer::QueueConsumer(QueueConsumer&&) noexcept = default;
QueueConsumer& QueueConsumer::operator=(QueueConsumer&&) noexcept = default;
QueueConsumer::~QueueConsumer() = default;

Result<std::vector<Job>> QueueConsumer::poll(size_t max_jobs, milliseconds wait) {
  return impl_->poll(max_jobs, wait);
}
void QueueConsumer::accept(const Job& job) { impl_->acknowledge(job, AckKind::kAccept); }
void QueueConsumer::release(const Job& job) { impl_->acknowledge(job, AckKind::kRelease); }
void QueueConsumer::release_after(const Job& job, milliseconds delay) {
  impl_->acknowledge(job, AckKind::kRelease, std::max<int64_t>(delay.count(), 0));
}
void QueueConsumer::postpone(const Job& job, milliseconds delay) {
  impl_->acknowledge(job, AckKind::kPostpone, std::max<int64_t>(delay.count(), 0));
}
void QueueConsumer::reject(const Job& job) { impl_->acknowledge(job, AckKind::kReject); }
void QueueConsumer::renew(const Job& job) { impl_->acknowledge(job, AckKind::kRenew); }
std::vector<FailedAcknowledgement> QueueConsumer::commit() { return impl_->commit(); }
void QueueConsumer::commit_async(const std::function<void(AckFailures)>& done) {
  impl_->commit_async(done);
}
AckFailures QueueConsumer::close(milliseconds timeout) { return impl_->close(timeout); }
int QueueConsumer::fd() { return impl_->fd(); }

}  // namespace strandlog::client
