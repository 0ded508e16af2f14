// Consumer: the owner thread's side: fetched runs in, records out.
#include <algorithm>

#include "client/consumer_impl.h"
#include "client/lookup/offset_lookup.h"
#include "client/rpc/error.h"
#include "client/rpc/settings.h"
#include "client/runtime/topic_ids.h"

namespace strandlog::client {
namespace {

constexpr int64_t kFreshRouteMs = 1'000;

Error not_assigned(const TopicPartition& where) {
  return public_error(strandlog::Code::kInvalidArgument,
                      where.topic + "/" + std::to_string(where.partition) + " is not assigned");
}

}  // namespace

Error Consumer::Impl::either_or() {
  return public_error(
      strandlog::Code::kInvalidArgument,
      "a consumer cannot use both assign() and subscribe(): create a second consumer");
}

Error Consumer::Impl::two_threads() {
  return public_error(strandlog::Code::kInvalidArgument,
                      "another thread is using this consumer: give each thread its own consumer; "
                      "only wake() may be called from other threads");
}

// What is not known, or old, all at once: one lookup after the other would have a request each.
void Consumer::Impl::want_topics(const std::map<TopicPartition, Position>& positions,
                                 int64_t age_ms) {
  std::set<std::string> names;
  for (const auto& [where, position] : positions) names.insert(where.topic);
  runtime().post([age_ms, names = std::move(names)](Core& core, Time) {
    for (const std::string& name : names) {
      if (core.router().topic(name) == nullptr) core.router().want(name);
      core.router().want_if_older(name, age_ms);
    }
  });
}

Result<std::map<TopicPartition, Ends>> Consumer::Impl::ends(
    const std::vector<TopicPartition>& partitions, bool passes_transactions) {
  const int64_t timeout_ms = client_->config.request_timeout.count();
  if (config_.copy_at.empty())
    return look_up_ends(
        runtime(), partitions, timeout_ms,
        passes_transactions ? IsolationLevel::kReadUncommitted : config_.isolation_level);
  std::map<TopicPartition, TopicId> topics;
  TopicIds ids(runtime(), timeout_ms);
  for (const TopicPartition& where : partitions) {
    ASSIGN(topics[where], ids.of(where));
  }
  return look_up_copies(runtime(), config_.copy_at, topics, timeout_ms);
}

Result<std::map<TopicPartition, int64_t>> Consumer::Impl::resolve(
    const std::map<TopicPartition, Position>& positions) {
  const int64_t timeout_ms = client_->config.request_timeout.count();
  std::map<TopicPartition, int64_t> offsets;
  std::map<TopicPartition, int64_t> times, record_times;
  std::vector<TopicPartition> unknown;
  want_topics(positions, kFreshRouteMs);
  TopicIds ids(runtime(), timeout_ms);
  for (const auto& [where, position] : positions) {
    TRY(ids.check(where));
    if (position.kind == Position::Kind::kTime) {
      times[where] = position.offset;
    } else if (position.kind == Position::Kind::kRecordTime) {
      record_times[where] = position.offset;
    } else if (position.kind != Position::Kind::kOffset) {
      unknown.push_back(where);
    } else if (position.offset < 0) {
      return public_error(strandlog::Code::kInvalidArgument,
                          "offset " + std::to_string(position.offset) + " is negative");
    } else {
      offsets[where] = position.offset;
    }
  }
  if ((!times.empty() || !record_times.empty()) && !config_.copy_at.empty()) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "only a leader can look up an offset by time: read a specific replica from "
                        "start, end or an offset");
  }
  if (!times.empty()) {
    auto at = look_up_times(runtime(), times, timeout_ms);
    if (!at.ok()) return at.error();
    offsets.merge(*at);
  }
  if (!record_times.empty()) {
    auto at = look_up_record_times(runtime(), record_times, timeout_ms);
    if (!at.ok()) return at.error();
    offsets.merge(*at);
  }
  if (unknown.empty()) return offsets;
  auto found = ends(unknown);
  if (!found.ok()) return found.error();
  for (const auto& [where, one] : *found) {
    bool start = positions.at(where).kind == Position::Kind::kStart;
    offsets[where] = start ? one.start : one.end;
  }
  return offsets;
}

// An offset in a partition that is being read is of that topic, until poll() has told of its end.
// Other positions are of the topic that has the name now.
Result<std::map<TopicPartition, TopicId>> Consumer::Impl::topics_of(
    const std::map<TopicPartition, Position>& positions, int64_t age_ms) {
  TopicIds ids(runtime(), client_->config.request_timeout.count(),
               runtime().now().plus_ms(-age_ms));
  std::map<TopicPartition, TopicId> topics;
  want_topics(positions, age_ms);
  for (const auto& [where, position] : positions) {
    const auto read = assigned_.find(where);
    const bool is_read = read != assigned_.end() && !read->second.is_gone;
    if (is_read && position.kind == Position::Kind::kOffset) {
      topics[where] = read->second.topic;
    } else if (where.partition >= 0) {  // resolve() refuses the others
      ASSIGN(topics[where], ids.of(where));
    }
  }
  return topics;
}

Result<void> Consumer::Impl::assign(const std::map<TopicPartition, Position>& positions) {
  if (is_subscribed_) return either_or();
  auto topics = topics_of(positions, 0);
  if (!topics.ok()) return topics.error();
  auto offsets = resolve(positions);
  if (!offsets.ok()) return offsets.error();
  ++generation_;
  assigned_.clear();
  std::map<TopicPartition, StartAt> starts;
  for (const auto& [where, offset] : *offsets) {
    assigned_[where] = {.position = offset, .generation = generation_, .topic = topics->at(where)};
    starts[where] = {offset, generation_, topics->at(where)};
  }
  reader_.reset();
  gate_.with([this] {
    runs_.clear();
    troubles_.clear();
  });
  runtime().post([this, starts](Core&, Time) {
    if (core_) core_->assign(starts);
  });
  return {};
}

Result<void> Consumer::Impl::seek(const TopicPartition& where, Position position) {
  auto found = assigned_.find(where);
  if (found == assigned_.end()) return not_assigned(where);
  auto topics = topics_of({{where, position}}, kFreshRouteMs);
  if (!topics.ok()) return topics.error();
  auto offsets = resolve({{where, position}});
  if (!offsets.ok()) return offsets.error();
  StartAt start{offsets->at(where), ++generation_, topics->at(where)};
  const bool is_paused = found->second.is_paused;
  const bool is_sought = position.kind == Position::Kind::kOffset;
  found->second = {start.offset, start.generation, is_paused, is_sought, start.topic};
  last_given_.erase(where);
  if (reader_ && reader_->run().where == where) release();
  drop_outdated();
  if (is_paused) return {};
  runtime().post([this, where, start](Core&, Time) {
    if (core_) core_->seek(where, start);
  });
  return {};
}

Result<int64_t> Consumer::Impl::position(const TopicPartition& where) const {
  auto found = assigned_.find(where);
  if (found != assigned_.end()) return found->second.position;
  return not_assigned(where);
}

Result<void> Consumer::Impl::set_paused(const std::vector<TopicPartition>& partitions,
                                        bool is_paused) {
  for (const TopicPartition& where : partitions) {
    if (!assigned_.contains(where)) return not_assigned(where);
  }
  std::set<TopicPartition> out;
  std::map<TopicPartition, StartAt> in;
  ++generation_;  // what is on its way to it counts no more
  for (const TopicPartition& where : partitions) {
    Assigned& assigned = assigned_[where];
    if (assigned.is_paused == is_paused) continue;
    if (reader_ && reader_->run().where == where) release();
    assigned.is_paused = is_paused;
    assigned.generation = generation_;
    if (is_paused) {
      out.insert(where);
    } else if (assigned.position >= 0) {  // else it awaits a seek()
      in[where] = {assigned.position, generation_, assigned.topic};
    }
  }
  drop_outdated();
  runtime().post([this, out = std::move(out), in = std::move(in)](Core&, Time) {
    if (core_) core_->change(out, in);
  });
  return {};
}

Result<std::map<TopicPartition, int64_t>> Consumer::Impl::lag() {
  std::map<TopicPartition, int64_t> lags = positions();
  std::vector<TopicPartition> partitions;
  for (const auto& [where, position] : lags) partitions.push_back(where);
  if (partitions.empty()) return lags;
  auto known = ends(partitions);
  if (!known.ok()) return known.error();
  for (auto& [where, lag] : lags) lag = std::max<int64_t>(0, known->at(where).end - lag);
  return lags;
}

Result<std::map<TopicPartition, ConsumerStatistics>> Consumer::Impl::statistics() {
  std::map<TopicPartition, ConsumerStatistics> all;
  runtime().run([&](Core&, Time) { all = core_->statistics(); });
  for (const auto& [where, assigned] : assigned_) all[where].position = assigned.position;
  return all;
}

bool Consumer::Impl::is_current(const TopicPartition& where, uint64_t generation) const {
  auto found = assigned_.find(where);
  return found != assigned_.end() && found->second.generation == generation;
}

// The core counts it no more: it must not wait here until its turn would come.
void Consumer::Impl::drop_outdated() {
  gate_.with([this] {
    std::erase_if(runs_,
                  [this](const auto& run) { return !is_current(run.where, run.generation); });
  });
}

// Gives the bytes of the finished run back, so that more may be fetched.
void Consumer::Impl::release() {
  runtime().post([this, where = reader_->run().where, generation = reader_->run().generation,
                  bytes = reader_->run().bytes](Core&, Time) {
    if (core_) core_->release(where, generation, bytes);
  });
  reader_.reset();
}

bool Consumer::Impl::next_run() {
  if (reader_ && !reader_->finished()) return true;
  if (reader_) release();
  while (true) {
    std::optional<FetchedRun> run = gate_.with([this]() -> std::optional<FetchedRun> {
      if (runs_.empty()) return std::nullopt;
      FetchedRun first = std::move(runs_.front());
      runs_.pop_front();
      return first;
    });
    if (!run) return false;
    // What was fetched for an earlier position holds no memory any more once it is dropped here.
    if (!is_current(run->where, run->generation)) continue;
    reader_.emplace(std::move(*run), config_.max_unpacked_batch_bytes);
    if (gives_batches_) reader_->give_whole_batches();
    return true;
  }
}

// Behind the records that were fetched before them.
void Consumer::Impl::take_troubles(Polled& out) {
  using Kind = ConsumerEvent::Kind;
  const auto is_due = [this](const FetchTrouble& trouble) {
    const auto is_before = [&](const FetchedRun& run) { return run.where == trouble.where; };
    const bool is_in_reader = reader_ && !reader_->finished() && is_before(reader_->run());
    return !is_in_reader && std::none_of(runs_.begin(), runs_.end(), is_before);
  };
  std::vector<FetchTrouble> due;
  gate_.with([&] {
    const auto later = std::stable_partition(troubles_.begin(), troubles_.end(), is_due);
    std::move(troubles_.begin(), later, std::back_inserter(due));
    troubles_.erase(troubles_.begin(), later);
  });
  for (FetchTrouble& trouble : due) {
    if (!is_current(trouble.where, trouble.generation)) continue;
    // Nobody was given what lies before an offset that is not there: it must not be committed.
    const bool is_outside = !trouble.is_end && trouble.error.code == Code::kOutOfRange;
    if (is_outside) assigned_[trouble.where].position = kUntilSought;
    assigned_[trouble.where].is_gone |= !trouble.is_end && trouble.error.code == Code::kNotFound;
    tell_event({trouble.is_end ? Kind::kEnd : Kind::kError,
                trouble.where,
                trouble.offset,
                trouble.offset,
                std::move(trouble.error),
                {},
                trouble.held_back},
               out);
  }
}

// Its listener is called in the middle of it.
Result<Polled> Consumer::Impl::poll(size_t max_records, milliseconds wait) {
  if (runtime().on_own_thread() || is_polling_) {
    return public_error(strandlog::Code::kInvalidArgument,
                        "poll() cannot be called from a callback: it would deadlock");
  }
  struct Polling {
    explicit Polling(bool& is) : is_polling(is) { is_polling = true; }
    ~Polling() { is_polling = false; }
    bool& is_polling;
  } polling(is_polling_);
  if (runtime().interrupted()) return interrupted_error(Written::kNo);
  Polled polled = read(max_records, wait);
  const bool is_empty = polled.records.empty() && polled.events.empty();
  if (is_empty && runtime().interrupted()) return interrupted_error(Written::kNo);
  return polled;
}

Polled Consumer::Impl::read(size_t max_records, milliseconds wait) {
  Polled out;
  Time deadline = runtime().deadline_after(wait);
  max_records = std::max<size_t>(max_records, 1);
  last_given_.clear();
  while (true) {
    commit_now_and_then();
    follow_group(out);
    while (out.records.size() < max_records && next_run()) {
      const TopicPartition& where = reader_->run().where;
      Assigned& assigned = assigned_[where];
      last_given_.try_emplace(where, assigned.position);
      out.records.reserve(std::min(max_records, last_poll_records_));
      reader_->read(max_records - out.records.size(), assigned.position, out);
      assigned.is_sought = false;
      assigned.topic = reader_->run().topic;
    }
    take_troubles(out);
    if (!out.records.empty() || !out.events.empty()) return given(std::move(out));
    int64_t left_ms = (deadline.us - runtime().now().us + 999) / 1000;
    bool woken = false;
    const int64_t step_ms = is_subscribed_ ? std::min(left_ms, kTellEveryMs) : left_ms;
    bool anything = gate_.wait_ms(step_ms, [&] {
      const bool is_news = has_news();
      woken = woken_.exchange(false);
      return woken || is_news || runtime().interrupted();
    });
    const bool is_over = left_ms <= 0 || (!anything && step_ms == left_ms);
    if (is_over || woken || runtime().interrupted()) return given(std::move(out));
  }
}

// Its fd() says whether another poll() would find something.
Polled Consumer::Impl::given(Polled polled) {
  last_poll_records_ = polled.records.size();
  if (reader_ && reader_->finished()) release();
  gate_.with([&] { ready_.set(reader_ || has_news()); });
  if (woken_) ready_.raise();
  return polled;
}

int Consumer::Impl::fd() {
  if (runtime().is_forked()) return -1;
  return gate_.with([this] {
    const bool is_first = !ready_.is_open();
    const int fd = ready_.open();
    if (is_first) ready_.set(true);  // whoever polls once hears what came before
    return fd;
  });
}

// --------------------------------------------------------------------------------------------

Consumer::Consumer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Consumer::Consumer(Consumer&&) noexcept = default;
Consumer& Consumer::operator=(Consumer&&) noexcept = default;
Consumer::~Consumer() {
  if (impl_) impl_->let_go();
}

Result<Consumer> Client::consumer(ConsumerConfig config) {
  if (impl_->runtime.is_forked()) return forked_error();
  const auto unpacked = std::min<uint64_t>(config.max_unpacked_batch_bytes, INT64_MAX);
  auto checked = check({
      {"the length of group.id", std::ssize(config.group_id), 0, 255},
      {"the length of group.instance.id", std::ssize(config.group_instance_id), 0, 255},
      {"the length of offset_metadata", std::ssize(config.offset_metadata), 0, 4096},
      {"auto.offset.reset", static_cast<int64_t>(config.auto_offset_reset), 0, 2},
      {"isolation.level", static_cast<int64_t>(config.isolation_level), 0, 1},
      {"auto.commit.interval.ms", config.auto_commit_interval.count(), 0, kLongestMs},
      {"session.timeout.ms", config.session_timeout.count(), 1'000, 3'600'000},
      {"max.poll.interval.ms", config.max_poll_interval.count(), 3'000, kLongestMs},
      {"metadata.max.age.ms", config.metadata_max_age.count(), 1, kLongestMs},
      {"fetch.max.wait.ms", config.fetch_max_wait.count(), 0, UINT32_MAX},
      {"fetch.max.bytes", config.fetch_max_bytes, 1, UINT32_MAX},
      {"max.partition.fetch.bytes", config.max_partition_fetch_bytes, 1, UINT32_MAX},
      {"max_unpacked_batch_bytes", static_cast<int64_t>(unpacked), 1, INT64_MAX},
  });
  if (!checked.ok()) return checked.error();
  if (!config.copy_at.empty()) {
    if (auto is_one = check_address(config.copy_at); !is_one.ok()) return is_one.error();
    if (!config.group_id.empty()) {
      return public_error(strandlog::Code::kInvalidArgument,
                          "copy_at cannot be used with group.id: a replica may hold records that "
                          "are never committed");
    }
  }
  return Consumer(impl_->runtime.handle_to(std::make_shared<Consumer::Impl>(impl_, config)));
}

Result<void> Consumer::assign(const std::map<TopicPartition, Position>& positions) {
  return impl_->alone([&] { return impl_->assign(positions); });
}
Result<void> Consumer::subscribe(const std::vector<std::string>& topics, GroupListener* listener) {
  return impl_->alone([&] { return impl_->subscribe(topics, listener); });
}
std::vector<TopicPartition> Consumer::assignment() const { return impl_->assignment(); }
Result<void> Consumer::commit() {
  return impl_->alone([&] { return impl_->commit(impl_->positions()); });
}
Result<void> Consumer::commit(const std::map<TopicPartition, int64_t>& offsets) {
  return impl_->alone([&] { return impl_->commit(offsets); });
}
Result<std::map<TopicPartition, int64_t>> Consumer::committed(
    const std::vector<std::string>& topics) {
  return impl_->alone([&] { return impl_->committed(topics); });
}
Result<GroupMetadata> Consumer::group_metadata() {
  return impl_->alone([&] { return impl_->group_metadata(); });
}
Result<Polled> Consumer::poll(size_t max_records, milliseconds wait) {
  const auto lasts = impl_;  // a listener may end this consumer
  return lasts->alone([&] { return lasts->poll(max_records, wait); });
}
Result<void> Consumer::seek(const TopicPartition& where, Position position) {
  return impl_->alone([&] { return impl_->seek(where, position); });
}
Result<void> Consumer::pause(const std::vector<TopicPartition>& partitions) {
  return impl_->alone([&] { return impl_->set_paused(partitions, true); });
}
Result<void> Consumer::resume(const std::vector<TopicPartition>& partitions) {
  return impl_->alone([&] { return impl_->set_paused(partitions, false); });
}
Result<std::map<TopicPartition, int64_t>> Consumer::lag() {
  return impl_->alone([&] { return impl_->lag(); });
}
Result<int64_t> Consumer::position(const TopicPartition& where) const {
  return impl_->alone([&] { return impl_->position(where); });
}
Result<std::map<TopicPartition, int64_t>> Consumer::offsets(
    const std::map<TopicPartition, Position>& positions) {
  return impl_->alone([&] { return impl_->resolve(positions); });
}
Result<std::map<TopicPartition, Ends>> Consumer::ends(
    const std::vector<TopicPartition>& partitions) {
  return impl_->alone([&] { return impl_->ends(partitions); });
}
Result<std::map<TopicPartition, Ends>> Consumer::log_ends(
    const std::vector<TopicPartition>& partitions) {
  return impl_->alone([&] { return impl_->ends(partitions, true); });
}
Result<std::map<TopicPartition, ConsumerStatistics>> Consumer::statistics() {
  return impl_->alone([&] { return impl_->statistics(); });
}
void Consumer::wake() noexcept { impl_->wake(); }
int Consumer::fd() { return impl_->fd(); }
void Consumer::commit_async(std::function<void(Result<void>)> done) {
  const auto begun = impl_->alone([&] { return impl_->commit_async(impl_->positions(), done); });
  if (!begun.ok() && done) done(begun);
}
void Consumer::commit_async(const std::map<TopicPartition, int64_t>& offsets,
                            std::function<void(Result<void>)> done) {
  const auto begun = impl_->alone([&] { return impl_->commit_async(offsets, done); });
  if (!begun.ok() && done) done(begun);
}

}  // namespace strandlog::client
