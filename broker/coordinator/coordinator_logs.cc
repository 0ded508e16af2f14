#include "broker/coordinator/coordinator_logs.h"

#include <utility>

#include "base/mutant.h"
#include "broker/coordinator/offset_records.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kTickLogsMs = 100;
constexpr size_t kMaxCoordinatedName = 255;

CoordinatorLogs::Led led_by(Replica& replica, const GroupLog& log) {
  return {&replica, &log, replica.spec.uid, replica.group->term(), &log.table().transactions()};
}

}  // namespace

std::optional<CoordinatorLogs::Led> CoordinatorLogs::find(const std::string& name,
                                                          wire::WireError& error) {
  if (name.empty() || name.size() > kMaxCoordinatedName) {
    error = {Code::kInvalidArgument,
             "a group name must have 1 to 255 bytes; this one has " + std::to_string(name.size()),
             {},
             {}};
    return std::nullopt;
  }
  const CatalogTopic* topic = context_.catalog.topic_named(wire::kGroupsTopic);
  const auto count = topic ? static_cast<uint32_t>(topic->partitions.size()) : 1;
  return find(wire::partition_of_group(name, count), error);
}

std::optional<CoordinatorLogs::Led> CoordinatorLogs::find(uint32_t number, wire::WireError& error) {
  const CatalogTopic* topic = context_.catalog.topic_named(wire::kGroupsTopic);
  if (!topic) {
    error = {
        Code::kStale, "this broker does not know the consumer groups topic yet: retry", {}, {}};
    return std::nullopt;
  }
  const auto located = context_.locator.leading({topic->id, number});
  if (!located.replica) {
    error = located.error;
    return std::nullopt;
  }
  if (awaits_recovery(*located.replica)) {
    error = {Code::kNoLeader, "a forced recovery of the groups is still running: retry", {}, {}};
    return std::nullopt;
  }
  GroupLog& log = open(*located.replica);
  log.advance();
  if (!log.is_loaded(*located.replica) && !is_mutant(Mutant::kCoordinatorReadsLater)) {
    error = {Code::kNoLeader,
             "the group coordinator is still loading its log: retry",
             context_.config.id,
             {}};
    return std::nullopt;
  }
  return led_by(*located.replica, log);
}

std::optional<CoordinatorLogs::Led> CoordinatorLogs::led(Uid uid) const {
  const GroupLog* log = log_of(uid);
  Replica* replica = context_.replicas.find(uid);
  if (!log || !replica || !replica->leads() || !log->is_loaded(*replica) ||
      awaits_recovery(*replica))
    return std::nullopt;
  return led_by(*replica, *log);
}

bool CoordinatorLogs::awaits_recovery(const Replica& replica) const {
  if (context_.catalog.recovering().empty()) return false;
  const auto* partition = context_.catalog.partition({replica.spec.topic, replica.spec.partition});
  return partition != nullptr && partition->awaits_recovery();
}

std::optional<CoordinatorLogs::Led> CoordinatorLogs::led_in_recovery(Replica& replica) {
  GroupLog& log = open(replica);
  log.advance();
  if (!replica.leads() || !log.is_loaded(replica)) return std::nullopt;
  return led_by(replica, log);
}

const GroupLog& CoordinatorLogs::applied_log(const Replica& replica) {
  GroupLog& log = open(replica);
  log.advance();
  return log;
}

std::vector<CoordinatorLogs::Led> CoordinatorLogs::all_led() const {
  std::vector<Led> all;
  for (const auto& [uid, partition] : partitions_) {
    if (const auto one = led(uid)) all.push_back(*one);
  }
  return all;
}

const GroupLog* CoordinatorLogs::log_of(Uid uid) const {
  const auto found = partitions_.find(uid);
  return found == partitions_.end() ? nullptr : found->second.log.get();
}

GroupLog& CoordinatorLogs::open(const Replica& replica) {
  const Uid uid = replica.spec.uid;
  std::unique_ptr<GroupLog>& log = partitions_[uid].log;
  if (log) return *log;
  log = std::make_unique<GroupLog>(context_.turn, context_.broker_state, context_.store,
                                   context_.state_store, context_.replicas, context_.reporter,
                                   replica.spec,
                                   [this, uid](Index index, const wire::groups::Command& command,
                                               const std::vector<wire::TopicPartition>& refused) {
                                     on_applied(uid, index, command, refused);
                                   });
  return *log;
}

Result<Index> CoordinatorLogs::propose(Replica& replica, wire::groups::Command command) {
  const GroupLog& log = open(replica);
  UnappliedCommands& unapplied = partitions_.at(replica.spec.uid).unapplied;
  unapplied.drop_through(log.applied());
  const uint32_t offsets = unapplied.prepare(log.table(), command);
  ASSIGN(const Bytes body, wire::encode_packed(command));
  if (body.size() > wire::kMaxControlFrame) {
    return Error{Code::kTooLarge, "the consumer group command has " + std::to_string(body.size()) +
                                      " bytes; the limit is " +
                                      std::to_string(wire::kMaxControlFrame)};
  }
  if (is_paused(replica.spec.uid)) {
    return Error{Code::kBusy, "the consumer group log is waiting for a snapshot: retry"};
  }
  // Consumers go on while producers are refused. Snapshots keep this log short meanwhile.
  TRY(context_.store.room_to_follow(body.size() + kEntryHeaderBytes));
  TRY(context_.replicas.room_for_more(replica));
  ASSIGN(const EntryHeader header, append_entry(replica, offsets, body));
  unapplied.add(header.index, std::move(command), offsets);
  return header.index;
}

Result<EntryHeader> CoordinatorLogs::append_entry(Replica& leader, uint32_t offsets,
                                                  ByteView body) {
  return context_.replicas.propose(leader, EntryKind::kGroups, offsets, body,
                                   context_.turn.append_ms());
}

bool CoordinatorLogs::is_paused(Uid uid) const {
  const auto found = shortening_ == uid ? partitions_.find(uid) : partitions_.end();
  return found != partitions_.end() && found->second.shortener &&
         found->second.shortener->needs_quiet_log();
}

bool CoordinatorLogs::reserve_deferral(const std::string& name, size_t bytes) {
  constexpr size_t kMaxDeferredBytes = 32u << 20, kRequestOverhead = 1024;
  if (!shortening_ || deferred_bytes_ >= kMaxDeferredBytes) return false;
  wire::WireError error;
  const auto log = find(name, error);
  if (!log || !is_paused(log->uid)) return false;
  deferred_bytes_ += bytes + kRequestOverhead;
  return true;
}

LogShortener::Source CoordinatorLogs::snapshot_source(const GroupLog& log) {
  LogShortener::Source source;
  source.read_rows = [&log] {
    return [&log, cursor = GroupTable::Cursor()](
               size_t bytes, std::vector<std::string>& rows) mutable -> Result<bool> {
      const bool is_last = log.table().read_rows(cursor, bytes, rows);
      if (const auto& error = log.table().staged().error()) return *error;  // offsets are missing
      return is_last;
    };
  };
  source.propose = [this](Replica& leader, wire::SnapshotPart part) {
    const wire::groups::Command command = std::move(part);
    return append_entry(leader, offset_record_count(command), wire::encode(command));
  };
  return source;
}

void CoordinatorLogs::shorten(Uid uid) {
  shortening_.reset();
  if (const auto found = partitions_.find(uid); found != partitions_.end()) {
    auto& [log, appended, shortener, unapplied] = found->second;
    log->advance();
    if (const auto leader = led(uid)) {
      if (!shortener) shortener.emplace(context_, snapshot_source(*log));
      shortener->step(*leader->replica, log->applied());
      if (!shortener->is_idle()) shortening_ = uid;
    } else {
      shortener.reset();
    }
  }
  if (is_paused(uid)) return;
  deferred_bytes_ = 0;
  for (const auto& retry : std::exchange(deferred_, {})) retry();
}

Result<void> CoordinatorLogs::append(const Led& led, const wire::groups::Command& command,
                                     std::function<void(bool)> done) {
  ASSIGN(const Index index, propose(*led.replica, command));
  partitions_.at(led.uid).appended[index] = std::move(done);
  return {};
}

// The index alone does not identify a proposal:
//   1. This broker proposes a command at index 7, and is deposed.
//   2. The next leader's entry 7 replaces it, and is committed.
//   3. This broker applies entry 7 before it gets the event for step 1.
// So only a replica that still leads reports success. lost_leadership() fails the rest.
void CoordinatorLogs::on_applied(Uid uid, Index index, const wire::groups::Command& command,
                                 const std::vector<wire::TopicPartition>& refused) {
  for (Observer* observer : observers_) observer->on_applied(uid, index, command, refused);
  const Replica* replica = context_.replicas.find(uid);
  if (!replica || !replica->leads()) return;
  if (const auto appended = partitions_.at(uid).appended.extract(index)) appended.mapped()(true);
}

void CoordinatorLogs::advanced(const Replica& replica) {
  if (replica.spec.topic_name != wire::kGroupsTopic) return;
  open(replica).advance();
  if (is_paused(replica.spec.uid)) shorten(replica.spec.uid);
  for (Observer* observer : observers_) observer->on_advanced(replica.spec.uid);
}

void CoordinatorLogs::on_read(const store::ReadDone& event) {
  for (const auto& [uid, partition] : partitions_) {
    if (!partition.log->on_read(event)) continue;
    if (const Replica* replica = context_.replicas.find(uid)) advanced(*replica);
    return;
  }
}

void CoordinatorLogs::lost_leadership(Uid uid) {
  const auto found = partitions_.find(uid);
  if (found == partitions_.end()) return;
  found->second.shortener.reset();
  found->second.unapplied = {};
  for (Observer* observer : observers_) observer->on_lost_leadership(uid);
  for (const auto& [index, done] : std::exchange(found->second.appended, {})) done(false);
}

void CoordinatorLogs::tick() {
  if (shortening_) shorten(*shortening_);
  if (context_.turn.now < next_tick_) return;
  next_tick_ = context_.turn.now.plus_ms(kTickLogsMs);
  std::erase_if(partitions_, [this](const auto& one) {
    if (context_.replicas.find(one.first)) return false;
    lost_leadership(one.first);
    for (Observer* observer : observers_) observer->on_dropped(one.first);
    one.second.log->drop();
    return true;
  });
  for (auto& [uid, partition] : partitions_) {
    partition.log->tick();
    partition.log->advance();
    if (!shortening_) shorten(uid);
  }
}

}  // namespace strandlog::broker
