// What the program does, and what it tells the history; see member.h.
#include "tests/sim/member.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

constexpr size_t kPollRecords = 1'000;
constexpr int64_t kForeverMs = 1'000'000'000;

client::Client client_on(SimRuntime* runtime, const SimClient& process) {
  client::ClientConfig config;
  config.client_id = process.host();
  return client::Runtime::client_on(std::unique_ptr<client::Runtime>(runtime), config);
}

}  // namespace

SimMember::SimMember(Schedule& schedule, SimClient& process, GroupHistory& history,
                     std::string topic, std::string instance)
    : schedule_(schedule),
      process_(process),
      history_(history),
      topic_(std::move(topic)),
      instance_(std::move(instance)),
      dice_(process.dice().next()),
      runtime_(new SimRuntime(schedule, process)),
      client_(client_on(runtime_, process)) {
  runtime_->start([this] { run(); });
}

SimMember::~SimMember() {
  is_over_ = true;
  runtime_->finish();
}

void SimMember::join() {
  is_in_ = true;
  runtime_->look();
}

void SimMember::run() {
  while (!is_over_) {
    runtime_->wait_ms(kForeverMs, [this] { return is_in_ || is_over_; });
    if (!is_over_) be_a_member();
  }
}

void SimMember::be_a_member() {
  client::ConsumerConfig config;
  config.group_id = kGroup;
  config.group_instance_id = instance_;
  config.session_timeout = client::milliseconds(kSessionMs);
  config.auto_commit_interval = client::milliseconds(500);
  config.enable_auto_commit = commits_by_itself_ = dice_.percent(30);
  auto consumer = client_.consumer(config);
  CHECK(consumer.ok());
  consumer_ = &*consumer;
  id_ = process_.host() + "-" + std::to_string(++lives_);
  looks_up_after_ = schedule_.now();
  bool is_heard = consumer->subscribe({topic_}, this).ok();
  while (is_heard && is_in_ && !is_over_) {
    auto polled = consumer->poll(kPollRecords, client::milliseconds(dice_.between(50, 500)));
    if (!polled.ok()) break;
    take(*polled);
    runtime_->pause(dice_.between(1, 200));
    if (dice_.percent(20)) commit(reads());
    if (dice_.percent(20)) ask_what_is_committed();
    if (hangs_for_us_ > 0) commit_late();
  }
  if (!is_heard) runtime_->pause(1'000);  // it is tried again
  commit(reads());
  reads_.clear();
  consumer_ = nullptr;
}

// ----------------------------------------------------------------------------- what it is to read

void SimMember::on_assigned(const Partitions& partitions) {
  if (hangs_when_assigned_us_ > 0) {
    process_.stand_still(std::exchange(hangs_when_assigned_us_, 0));
    runtime_->pause(1);  // the process stops at the end of its next turn
  }
  const auto committed = ask_what_is_committed();
  for (const client::TopicPartition& where : partitions) {
    const int64_t position = consumer_->position(where).value();
    const auto known = committed.find(where);
    const bool is_known = known != committed.end() && known->second >= 0;
    if (is_known && position < known->second && !consumer_->group_metadata().ok()) {
      // The session ended before the response, which may include commits of the next owner.
      // The start must still cover everything that was committed before the member looked it up.
      history_.told.push_back({where, looks_up_after_, schedule_.now(), position});
    } else if (is_known && position != known->second) {
      troubles_.push_back("I11: " + id_ + " begins " + where.topic + "/" +
                          std::to_string(where.partition) + " at " + std::to_string(position) +
                          ", and " + std::to_string(known->second) + " is committed");
    }
    reads_[where] = history_.tenures.size();
    history_.tenures.push_back({id_, where, is_known ? position : 0, position});
  }
}

void SimMember::on_revoking(const Partitions& partitions) {
  commit(partitions);
  on_lost(partitions);
}

void SimMember::on_lost(const Partitions& partitions) {
  for (const client::TopicPartition& where : partitions) reads_.erase(where);
  looks_up_after_ = schedule_.now();
}

SimMember::Partitions SimMember::reads() const {
  Partitions all;
  for (const auto& [where, tenure] : reads_) all.push_back(where);
  return all;
}

std::optional<std::string> missing_in(const client::Polled& polled,
                                      const client::TopicPartition& where, int64_t from,
                                      int64_t to) {
  int64_t next = from, records = 0, expired = 0;
  for (const client::ConsumedRecord& record : polled.records) {
    if (!(record.where == where)) continue;
    if (record.offset < next) return "offset " + std::to_string(record.offset) + " again";
    next = record.offset + 1;
    ++records;
  }
  for (const client::ConsumerEvent& event : polled.events) {
    const bool is_gap = event.kind == client::ConsumerEvent::Kind::kGap;
    if (!(event.where == where) || !is_gap) continue;
    if (event.error.code != client::Code::kExpired) {
      return "from offset " + std::to_string(event.offset) + " on: " + event.error.text;
    }
    expired += event.next - event.offset;
  }
  if (records + expired == to - from) return std::nullopt;
  return std::to_string(to - from - records - expired) + " offsets between " +
         std::to_string(from) + " and " + std::to_string(to);
}

void SimMember::take(const client::Polled& polled) {
  for (const auto& [where, number] : reads_) {
    Tenure& tenure = history_.tenures[number];
    const int64_t from = tenure.next;
    const int64_t next = consumer_->position(where).value();
    if (next < 0) continue;  // it awaits a seek: nothing was there
    tenure.next = next;
    if (auto missing = missing_in(polled, where, from, tenure.next)) {
      troubles_.push_back("I8: " + id_ + " was not given of " + where.topic + "/" +
                          std::to_string(where.partition) + " " + *missing);
    }
  }
  for (const client::ConsumerEvent& event : polled.events) {
    const bool is_error = event.kind == client::ConsumerEvent::Kind::kError;
    if (!is_error || event.where.topic.empty() || event.error.retry == client::Retry::kSafe)
      continue;
    troubles_.push_back(id_ + " cannot read " + event.where.topic + "/" +
                        std::to_string(event.where.partition) + ": " + event.error.text);
  }
}

// --------------------------------------------------------------------------------------- offsets

std::pair<std::vector<size_t>, std::map<client::TopicPartition, int64_t>> SimMember::note_commits(
    const Partitions& partitions) {
  std::vector<size_t> commits;
  std::map<client::TopicPartition, int64_t> offsets;
  for (const client::TopicPartition& where : partitions) {
    const size_t tenure = reads_.at(where);
    offsets[where] = history_.tenures[tenure].next;
    commits.push_back(history_.commits.size());
    history_.commits.push_back({tenure, offsets[where], schedule_.now()});
  }
  return {commits, offsets};
}

void SimMember::note_outcome(const std::vector<size_t>& commits, bool is_taken) {
  for (size_t place : commits) {
    history_.commits[place].completed = schedule_.now();
    history_.commits[place].outcome =
        is_taken ? GroupCommit::Outcome::kTaken : GroupCommit::Outcome::kUnknown;
  }
}

void SimMember::commit(const Partitions& partitions) {
  if (commits_by_itself_ || partitions.empty()) return;
  const auto [commits, offsets] = note_commits(partitions);
  note_outcome(commits, consumer_->commit(offsets).ok());
}

// As the request of a process that stood still when it had written it: others may have taken over.
void SimMember::commit_late() {
  const int64_t us = std::exchange(hangs_for_us_, 0);
  if (!commits_by_itself_ && !reads_.empty()) {
    consumer_->commit_async([this, commits = note_commits(reads()).first](const auto& result) {
      note_outcome(commits, result.ok());
    });
  }
  process_.stand_still(us);
}

std::map<client::TopicPartition, int64_t> SimMember::ask_what_is_committed() {
  const Time invoked = schedule_.now();
  const auto known = consumer_->committed({topic_});
  const client::TopicRoute* route = process_.core().router().topic(topic_);
  std::map<client::TopicPartition, int64_t> committed;
  if (!known.ok() || !route) return committed;
  for (size_t number = 0; number < route->partitions.size(); ++number) {
    const client::TopicPartition where{topic_, static_cast<int32_t>(number)};
    const auto found = known->find(where);
    committed[where] = found == known->end() ? -1 : found->second;
    history_.told.push_back({where, invoked, schedule_.now(), committed[where]});
  }
  return committed;
}

}  // namespace strandlog::sim
