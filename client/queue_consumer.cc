// QueueConsumer: fetches and acknowledges on the caller's thread.
#include <algorithm>

#include "client/lookup/coordinator.h"
#include "client/queue/queue_watch.h"
#include "client/rpc/settings.h"
#include "strandlog/queue.h"

namespace strandlog::client {
namespace {

using AckKind = wire::Acknowledgement::Kind;

constexpr int64_t kLeaveQueueMs = 2000;
constexpr int64_t kMinCommitMs = 1000;
constexpr size_t kMaxUnpackedJobBytes = 256u << 20;

std::optional<std::string> copy_of(const std::optional<ByteView>& bytes) {
  return bytes ? std::optional(std::string(text_of(*bytes))) : std::nullopt;
}

/// The records of a batch that cannot be read stay locked until they time out.
void add_jobs(ByteView batch, const std::vector<wire::AcquiredRange>& acquired, const Job& blank,
              std::vector<Job>& jobs) {
  std::vector<uint8_t> scratch;
  const auto records = read_records(batch, kMaxUnpackedJobBytes, scratch);
  if (!records.ok()) return;
  for (const RecordView& record : *records) {
    const auto range = std::ranges::partition_point(
        acquired, [&](const auto& one) { return one.first.plus(one.count) <= record.offset; });
    if (range == acquired.end() || range->first > record.offset) continue;
    const auto offset = static_cast<int64_t>(record.offset.value);
    if (!jobs.empty() && jobs.back().offset >= offset && jobs.back().where == blank.where) continue;
    Job& job = jobs.emplace_back(blank);
    job.offset = offset;
    job.timestamp_ms = record.timestamp_ms;
    job.key = copy_of(record.key);
    job.value = copy_of(record.value);
    for (const HeaderView& header : record.headers)
      job.headers.push_back({std::string(header.key), copy_of(header.value)});
    job.deliveries = range->deliveries;
  }
}

std::vector<wire::Acknowledgement> as_ranges(const std::map<Offset, AckKind>& kinds) {
  std::vector<wire::Acknowledgement> ranges;
  for (const auto& [offset, kind] : kinds) {
    if (!ranges.empty() && ranges.back().kind == kind &&
        ranges.back().first.plus(ranges.back().count) == offset) {
      ++ranges.back().count;
    } else {
      ranges.push_back({offset, 1, kind});
    }
  }
  return ranges;
}

void add_failures(const TopicPartition& where, const std::vector<wire::Acknowledgement>& ranges,
                  const Error& error, std::vector<FailedAcknowledgement>& failed) {
  for (const wire::Acknowledgement& range : ranges) {
    for (uint32_t i = 0; i < range.count; ++i)
      failed.push_back({where, static_cast<int64_t>(range.first.value + i), error});
  }
}

Error lock_has_ended() {
  return public_error(strandlog::Code::kConflict,
                      "this worker does not hold the job: its lock has expired, or the partition's "
                      "leader has changed");
}

Error error_of_item(const wire::QueueFetchAnswer::Item& item) {
  if (item.refusal) return public_error(item.refusal->code, item.refusal->text);
  if (!item.error) return lock_has_ended();
  const strandlog::Code code = item.error->code;
  // After kDiskFull, the leader appends the changes when it has room.
  const bool may_count = code == strandlog::Code::kDiskFull || !certainly_not_written(code);
  return public_error(code, item.error->text, may_count ? Written::kMaybe : Written::kNo);
}

}  // namespace

class STRANDLOG_HIDDEN QueueConsumer::Impl {
 public:
  Impl(std::shared_ptr<Client::Impl> client, wire::QueueHeartbeatRequest member,
       wire::QueueHeartbeatAnswer joined)
      : client_(std::move(client)),
        runtime_(client_->runtime),
        member_(std::move(member)),
        watch_(std::make_shared<QueueWatch>(runtime_, member_, std::move(joined))) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    commit(true);
    member_.action = wire::QueueHeartbeatRequest::Action::kLeave;
    (void)ask_about_queue(runtime_, member_.queue, member_, kLeaveQueueMs).ok();
  }

  Result<std::vector<Job>> poll(size_t max_jobs, int64_t wait_ms);
  void acknowledge(const Job& job, AckKind kind);
  std::vector<FailedAcknowledgement> commit(bool leaves);

 private:
  struct Partition {
    wire::TopicPartition where;
    std::string address;  ///< of its leader, as far as is known
    std::map<Offset, AckKind> pending;
    std::optional<Error> failure = {};  ///< of the last attempt to send `pending`
    std::map<int64_t, Time> held = {};  ///< unacknowledged offsets, and when their locks end
  };
  bool holds_jobs();
  void send_pending(bool leaves, int64_t timeout_ms, std::vector<FailedAcknowledgement>& failed);
  std::vector<Job> fetch(QueueWatch::Source source, size_t max_jobs);
  void check(const Port::Ask& ask, const Reply& reply, std::vector<FailedAcknowledgement>& failed);
  TopicPartition named(const wire::TopicPartition& where) {
    return {watch_->name_of(where.topic), static_cast<int32_t>(where.partition)};
  }

  std::shared_ptr<Client::Impl> client_;
  Runtime& runtime_;
  wire::QueueHeartbeatRequest member_;
  std::shared_ptr<QueueWatch> watch_;
  std::map<TopicPartition, Partition> partitions_;
  int64_t lock_ms_ = 0;
};

void QueueConsumer::Impl::acknowledge(const Job& job, AckKind kind) {
  Partition& partition = partitions_[job.where];
  partition.pending[Offset{static_cast<uint64_t>(job.offset)}] = kind;
  if (kind == AckKind::kRenew) {
    partition.held[job.offset] = runtime_.now().plus_ms(job.lock_timeout.count());
  } else {
    partition.held.erase(job.offset);
  }
}

bool QueueConsumer::Impl::holds_jobs() {
  const Time now = runtime_.now();
  bool holds_any = false;
  for (auto& [where, partition] : partitions_) {
    auto& held = partition.held;
    while (!held.empty() && held.begin()->second <= now) held.erase(held.begin());
    holds_any |= !held.empty();
  }
  return holds_any;
}

Result<std::vector<Job>> QueueConsumer::Impl::poll(size_t max_jobs, int64_t wait_ms) {
  if (max_jobs == 0)
    return public_error(strandlog::Code::kInvalidArgument, "max_jobs must be at least 1");
  commit(false);
  const Time deadline = runtime_.now().plus_ms(std::clamp<int64_t>(wait_ms, 0, kLongestMs));
  std::vector<Job> jobs;
  do {
    watch_->set_holds_jobs(holds_jobs());
    auto source = watch_->next(std::max<int64_t>(deadline.us - runtime_.now().us + 999, 0) / 1000);
    if (!source.ok()) return source.error();
    if (*source) jobs = fetch(std::move(**source), max_jobs);
  } while (jobs.empty() && runtime_.now() < deadline);
  return jobs;
}

std::vector<Job> QueueConsumer::Impl::fetch(QueueWatch::Source source, size_t max_jobs) {
  source.request.max_records = static_cast<uint32_t>(std::min<size_t>(max_jobs, UINT32_MAX));
  Reply reply{public_error(strandlog::Code::kUnreachable, "not connected"), {}, {}};
  if (watch_->is_connected(source.address))
    reply = runtime_.call(source.address, std::move(source.request),
                          client_->config.request_timeout.count());
  watch_->hear(source.address, reply);
  std::vector<Job> jobs;
  const auto* answer = std::get_if<wire::QueueFetchAnswer>(&reply.answer.body);
  if (answer == nullptr) return jobs;
  auto batch = reply.blobs.begin();
  for (const auto& item : answer->items) {
    if (item.frames == 0) continue;
    Job blank;
    blank.where = named(item.where);
    lock_ms_ = answer->lock_ms;
    blank.lock_timeout = milliseconds(answer->lock_ms);
    Partition& partition = partitions_[blank.where];
    partition = {item.where, source.address, {}, {}, std::move(partition.held)};
    const size_t first = jobs.size();
    for (uint32_t i = 0; i < item.frames && batch != reply.blobs.end(); ++i)
      add_jobs(*batch++, item.acquired, blank, jobs);
    const Time lock_ends = runtime_.now().plus_ms(lock_ms_);
    for (size_t i = first; i < jobs.size(); ++i)
      partition.held.insert_or_assign(partition.held.end(), jobs[i].offset, lock_ends);
  }
  return jobs;
}

// It ends early enough for the worker to renew its locks in other partitions.
std::vector<FailedAcknowledgement> QueueConsumer::Impl::commit(bool leaves) {
  const Time deadline = runtime_.now().plus_ms(
      std::min(client_->config.request_timeout.count(), std::max(lock_ms_ / 2, kMinCommitMs)));
  const auto left_ms = [&] { return (deadline.us - runtime_.now().us) / 1000; };
  std::vector<FailedAcknowledgement> failed;
  if (!leaves) watch_->refresh();
  for (Backoff backoff(10);;) {
    send_pending(leaves, std::max<int64_t>(left_ms(), 1), failed);
    if (std::ranges::all_of(partitions_,
                            [](const auto& one) { return one.second.pending.empty(); }))
      return failed;
    runtime_.pause(std::clamp<int64_t>(left_ms(), 0, std::min<int64_t>(backoff.next_ms(), 100)));
    for (auto& [where, partition] : partitions_) {
      if (partition.pending.empty()) continue;
      partition.address = watch_->find_leader(where);
      if (left_ms() > 0 && !runtime_.interrupted()) continue;
      const Error unsent =
          public_error(strandlog::Code::kUnreachable, "the partition has no reachable leader");
      add_failures(where, as_ranges(std::exchange(partition.pending, {})),
                   std::exchange(partition.failure, std::nullopt).value_or(unsent), failed);
    }
  }
}

void QueueConsumer::Impl::send_pending(bool leaves, int64_t timeout_ms,
                                       std::vector<FailedAcknowledgement>& failed) {
  std::map<std::string, wire::QueueFetchRequest> by_address;
  for (auto& [where, partition] : partitions_) {
    if (partition.where.topic.is_nil()) {  // the job is another consumer's
      add_failures(where, as_ranges(std::exchange(partition.pending, {})), lock_has_ended(),
                   failed);
    } else if (!partition.pending.empty() || leaves) {
      auto& items = by_address[partition.address].items;
      if (items.size() < wire::kMaxQueueItems)
        items.push_back({partition.where, false, as_ranges(partition.pending)});
    }
  }
  std::vector<Port::Ask> asks;
  for (auto& [address, request] : by_address) {
    request.queue = member_.queue;
    request.member = member_.member;
    request.leaves = leaves;
    request.skips_unheld = true;
    if (watch_->is_connected(address)) asks.push_back({address, std::move(request)});
  }
  const std::vector<Reply> replies = runtime_.call_all(asks, timeout_ms);
  for (size_t i = 0; i < asks.size(); ++i) check(asks[i], replies[i], failed);
}

void QueueConsumer::Impl::check(const Port::Ask& ask, const Reply& reply,
                                std::vector<FailedAcknowledgement>& failed) {
  const auto& sent = std::get<wire::QueueFetchRequest>(ask.body).items;
  auto answer = body_of<wire::QueueFetchAnswer>(reply, ask.address);
  if (answer.ok() && answer->items.size() != sent.size())
    answer = public_error(strandlog::Code::kInternal, "the response has other partitions",
                          Written::kMaybe);
  for (size_t i = 0; i < sent.size(); ++i) {
    const TopicPartition where = named(sent[i].where);
    Partition& partition = partitions_.at(where);
    const auto* item = answer.ok() ? &answer->items[i] : nullptr;
    const bool is_served = item != nullptr && !item->error && !item->refusal;
    Error error = item == nullptr ? answer.error() : error_of_item(*item);
    // If an earlier attempt has counted, this one finds no lock.
    if (partition.failure && partition.failure->written == Written::kMaybe)
      error.written = Written::kMaybe;
    partition.failure.reset();
    if (error.retry == Retry::kSafe) {
      partition.failure = std::move(error);
    } else {
      partition.pending.clear();
      add_failures(where, is_served ? item->unheld : sent[i].acknowledgements, error, failed);
    }
  }
}

Result<QueueConsumer> Client::queue_consumer(const std::string& queue) {
  return queue_consumer(queue, impl_->config.client_id);
}

Result<QueueConsumer> Client::queue_consumer(const std::string& queue, const std::string& worker) {
  Runtime& runtime = impl_->runtime;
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
  return impl_->poll(max_jobs, wait.count());
}
void QueueConsumer::accept(const Job& job) { impl_->acknowledge(job, AckKind::kAccept); }
void QueueConsumer::release(const Job& job) { impl_->acknowledge(job, AckKind::kRelease); }
void QueueConsumer::reject(const Job& job) { impl_->acknowledge(job, AckKind::kReject); }
void QueueConsumer::renew(const Job& job) { impl_->acknowledge(job, AckKind::kRenew); }
std::vector<FailedAcknowledgement> QueueConsumer::commit() { return impl_->commit(false); }

}  // namespace strandlog::client
