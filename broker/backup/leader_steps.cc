#include "broker/backup/leader_steps.h"

#include "base/mutant.h"
#include "broker/backup/unknown_replicas.h"
#include "broker/common/counters.h"
#include "broker/state/offset_state.h"
#include "store/codec.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kMaxHoldMs = 2000;
constexpr int64_t kKeepOffsetsMs = 60'000, kKeepLinkOffsetsMs = 5000;
constexpr int64_t kJoinPauseMs = 200, kLinkPatienceMs = 1000, kSpareCommitsMs = 15'000;
constexpr size_t kMaxHolds = 32;
constexpr int64_t kStepWaitMs = 500, kStepPollMs = 25;
constexpr size_t kOffsetPageBytes = 256u << 10;

/// A page holds encoded commits, each with its length.
std::vector<std::string> offset_pages_of(const GroupTable& table) {
  std::vector<std::string> pages;
  for (const auto& [name, group] : table.groups()) {
    const std::vector<wire::CommittedOffset> offsets = table.offsets_of(name);
    for (size_t at = 0; at < offsets.size(); at += kOffsetsPerCommit) {
      const auto some =
          std::span(offsets).subspan(at, std::min(kOffsetsPerCommit, offsets.size() - at));
      wire::Request request;
      request.body = wire::CommitOffsetsRequest{{name, "", {some.begin(), some.end()}}};
      if (pages.empty() || pages.back().size() >= kOffsetPageBytes) pages.emplace_back();
      pages.back() += text_of(store::FieldWriter().blob(wire::encode(request)).take());
    }
  }
  return pages;
}

void add_remote_log(const BackupContext& context, const Replica& replica,
                    store::PartitionPoint& point) {
  point.remote = *replica.stored->start.remote;
  for (store::RemoteSource& source : point.remote.sources) {
    if (source.root == context.config.archive.url)
      source.root.clear();  // a copy of the bucket can be restored
  }
  for (const store::LogPiece& piece : context.store.pieces(replica.spec.uid)) {
    if (piece.end.next_offset <= point.remote.end().offset)
      point.bytes -= std::min(point.bytes, piece.bytes);
  }
}

void describe_leader(BackupContext& context, wire::BackupItem& item) {
  const Replica* leader = context.locator.leading_any(item.where).replica;
  item.number = leader != nullptr ? 1 : 0;
  // A remote log needs the objects below the local start.
  if (leader != nullptr && !leader->stored->fault && !leader->has_remote())
    item.data = std::to_string(leader->stored->start.index.value);
}

}  // namespace

Async<wire::AnswerBody> LeaderSteps::serve(wire::BackupStepRequest request) {
  AWAIT_TRY(
      context_.until([&] { return context_.catalog.applied().value >= request.catalog_index; },
                     context_.turn.now.plus_ms(kMaxHoldMs)));
  AWAIT_TRY(take_step(request));
  wire::BackupStepAnswer answer{std::move(request.items)};
  if (request.step == wire::BackupStepRequest::Step::kListReplicas)
    answer.replicas = list_own_replicas(context_, Uid{request.attempt});
  wire::AnswerBody body = std::move(answer);
  co_return body;
}

Async<> LeaderSteps::take_step(wire::BackupStepRequest& request) {
  using enum wire::BackupStepRequest::Step;
  switch (request.step) {
    case kHold:
    case kHoldForLink:
      AWAIT_TRY(hold(request));
      break;
    case kPositions:
      co_return take_positions(request);
    case kEnds:
      AWAIT_TRY(take_ends(request.items));
      break;
    case kRelease:
      AWAIT_TRY(release(request));
      break;
    case kOffsets:
      co_return read_offsets(request);
    case kUpload:
      AWAIT_TRY(update_soon(request.items,
                            [&](Replica& replica, store::PartitionPoint& point, wire::BackupItem&) {
                              return uploader_.cover(replica, request.url, point);
                            }));
      break;
    case kProbe:
      if (context_.archive().id.empty() || !request.url.starts_with(context_.archive().logs()))
        co_return Error{Code::kConflict, name_of(context_.config.id) + " has another archive.url"};
      AWAIT_TRY(context_.send({store::ObjectRequest::Kind::kGet, request.url}));
      break;
    case kLocate:
      if (request.url != context_.config.archive.url)
        co_return Error{Code::kConflict, name_of(context_.config.id) + " has another archive.url"};
      for (wire::BackupItem& item : request.items) describe_leader(context_, item);
      break;
    case kSurvey:
      for (wire::BackupItem& item : request.items) survey_replica(context_, item);
      break;
    case kListReplicas:  // it has no items
      break;
    case kReadGroups:
      if (request.attempt != 0) AWAIT_TRY(confirm_leaderships(request.items));
      for (wire::BackupItem& item : request.items)
        AWAIT_TRY(read_groups(context_, logs_, request.attempt != 0, preview_, item));
      break;
    case kWriteGroups:
      for (wire::BackupItem& item : request.items) AWAIT_TRY(write_groups(context_, logs_, item));
      break;
    case kRestore:
      AWAIT_TRY(update_soon(request.items, [&](Replica& replica, store::PartitionPoint& point,
                                               wire::BackupItem& item) {
        return restores_.advance(replica, request.url, point, item.number);
      }));
      break;
  }
  co_return {};
}

// Links ask every few seconds, so they must neither extend a pause nor repeat one that has failed.
Result<void> LeaderSteps::check_hold_for_link() const {
  const Time now = context_.turn.now;
  if (now < refuses_links_until_)
    return Error{Code::kBusy, "a pause of the commits has recently taken too long"};
  if (holds_.size() >= kMaxHolds || (paused_at_ && now > paused_at_->plus_ms(kJoinPauseMs)))
    return Error{Code::kBusy, "commits are paused for a restore point or another link"};
  return {};
}

Async<> LeaderSteps::hold(const wire::BackupStepRequest& request) {
  Hold next{context_.turn.now, request.step == wire::BackupStepRequest::Step::kHoldForLink};
  if (next.is_for_link) CO_TRY(check_hold_for_link());
  for (const wire::BackupItem& item : request.items) {
    wire::WireError error;
    const auto log = logs_.find(item.where.partition, error);
    if (!log) co_return Error{error.code, error.text};
    next.logs[item.where] = {log->uid, log->term};
  }
  for (auto earlier = holds_.begin(); !next.is_for_link && earlier != holds_.end();) {
    if (!earlier->second.is_for_link) end_hold(earlier->first);
    earlier = earlier->second.is_for_link ? std::next(earlier) : holds_.erase(earlier);
  }
  const uint64_t attempt = request.attempt;
  holds_[attempt] = next;
  if (!paused_at_ && !is_mutant(Mutant::kBackupHoldsNoCommits)) transactions_.hold_commits();
  paused_at_ = paused_at_.value_or(next.since);
  if (is_mutant(Mutant::kBackupHoldsNoCommits)) co_return {};
  // A marker for a partition without a leader cannot be written. The others get a moment.
  const bool may_be_stuck = !request.items.empty() && request.items.front().number != 0;
  const Time patience = may_be_stuck       ? next.since.plus_ms(kStepWaitMs)
                        : next.is_for_link ? next.since.plus_ms(kLinkPatienceMs)
                                           : Time{INT64_MAX};
  AWAIT_TRY(context_.until([&] {
    return !is_holding(attempt) || !transactions_.is_committing() || context_.turn.now >= patience;
  }));
  if (next.is_for_link && transactions_.is_committing()) {
    refuses_links_until_ = context_.turn.now.plus_ms(kSpareCommitsMs);
    end_hold(attempt);
  }
  if (!is_holding(attempt))
    co_return Error{Code::kTimeout, "a transaction's markers were not written in time"};
  co_return {};
}

bool LeaderSteps::is_holding(uint64_t attempt) const {
  return holds_.contains(attempt) && holds_.at(attempt).is_active;
}

void LeaderSteps::end_hold(uint64_t attempt) {
  if (!is_holding(attempt)) return;
  Hold& hold = holds_.at(attempt);
  hold.is_active = false;
  if (!hold.is_for_link)
    context_.metrics.counters[counter_name("backup_last_pause_us")] =
        static_cast<uint64_t>(context_.turn.now.us - hold.since.us);
  if (std::ranges::any_of(holds_, [](const auto& one) { return one.second.is_active; })) return;
  paused_at_.reset();
  transactions_.release_commits();
}

void LeaderSteps::tick() {
  std::erase_if(holds_, [this](const auto& one) {
    const Hold& hold = one.second;
    const int64_t keep_ms = hold.is_for_link ? kKeepLinkOffsetsMs : kKeepOffsetsMs;
    if (context_.turn.now < hold.since.plus_ms(hold.is_active ? kMaxHoldMs : keep_ms)) return false;
    if (hold.is_active && hold.is_for_link)
      refuses_links_until_ = context_.turn.now.plus_ms(kSpareCommitsMs);
    end_hold(one.first);
    return true;
  });
}

// Without the confirmation, a restore point could have half a transaction:
//   1. This coordinator holds its commits, and is deposed without knowing it.
//   2. Its successor commits a transaction while the partitions report their ends.
Async<> LeaderSteps::release(const wire::BackupStepRequest& request) {
  end_hold(request.attempt);
  AWAIT_TRY(confirm_leaderships(request.items));
  for (const wire::BackupItem& item : request.items) CO_TRY(held_log(request.attempt, item.where));
  co_return {};
}

Result<LeaderSteps::HeldLog*> LeaderSteps::held_log(uint64_t attempt,
                                                    const wire::TopicPartition& where) {
  if (const auto hold = holds_.find(attempt); hold != holds_.end()) {
    const auto held = hold->second.logs.find(where);
    if (held != hold->second.logs.end() && context_.led(held->second.uid, held->second.term))
      return &held->second;
  }
  return Error{Code::kStale, "the coordinator changed, or had to hold commits for more than 2 s"};
}

Result<void> LeaderSteps::take_positions(wire::BackupStepRequest& request) {
  const auto take_queues = [this](Replica& replica, store::PartitionPoint& point,
                                  wire::BackupItem&) -> Result<void> {
    if (!replica.group->committed_in_term()) return Error{Code::kNoLeader, "its leader is new"};
    for (const auto& entry : replica.stored->queue_entries.list) {
      if (entry.index > replica.commit) break;
      if (entry.is_snapshot || point.queues_from == Index{}) point.queues_from = entry.index;
      point.queues_to = entry.index;
    }
    point.start = replica.stored->start.index;  // until take_ends() compares it
    context_.hold_log(replica, kMaxHoldMs);
    return {};
  };
  for (wire::BackupItem& item : request.items) {
    if (!item.data.empty()) {
      TRY(update(item, take_queues));
      continue;
    }
    ASSIGN(HeldLog* const held, held_log(request.attempt, item.where));
    const auto log = logs_.led(held->uid);
    if (log) held->offset_pages = offset_pages_of(log->log->table());
    if (!logs_.led(held->uid)) return Error{Code::kNoLeader, "the coordinator is loading its log"};
    item.number = held->offset_pages.size();
    const Index applied = log->log->applied();
    item.question = {log->replica->spec.group, term_in(*log->replica->stored, applied), applied};
  }
  return {};
}

Result<void> LeaderSteps::read_offsets(wire::BackupStepRequest& request) {
  for (wire::BackupItem& item : request.items) {
    ASSIGN(const HeldLog* held, held_log(request.attempt, item.where));
    if (item.number >= held->offset_pages.size())
      return Error{Code::kStale, "the offsets are gone"};
    item.data = held->offset_pages[item.number];
  }
  return {};
}

Async<> LeaderSteps::take_ends(Items& items) {
  AWAIT_TRY(confirm_leaderships(items));
  const Update take_end = [this](Replica& replica, store::PartitionPoint& point,
                                 wire::BackupItem&) -> Result<void> {
    const store::ReplicaState& log = *replica.stored;
    const auto term = context_.store.term_at(replica.spec.uid, replica.commit);
    if (!term || !replica.group->committed_in_term())
      return Error{Code::kNoLeader, "its leader is new"};
    // A trim spares only the pages of the newest snapshot.
    const bool may_lack_pages = point.start != log.start.index &&
                                log.queue_entries.newest_snapshot().index != point.queues_from;
    if (point.queues_to != Index{} && (point.queues_from <= log.start.index || may_lack_pages))
      return Error{Code::kExpired, "its log was trimmed meanwhile"};
    point.start = log.start.index;
    point.start_offset = log.start.offset;
    point.start_term = log.start.term;
    point.start_chain = log.start.chain;
    point.deleted_below = context_.replicas.log_start(replica);
    point.deleted = context_.replicas.trim_gate().times_below(replica, point.deleted_below);
    point.commit = {*term, replica.commit};
    point.end = replica.high_watermark;
    point.prefix_at = log.prefix ? log.prefix_listed_at : Index{};
    point.bytes = log.bytes;
    if (log.start.has_remote()) add_remote_log(context_, replica, point);
    if (point.needs_objects()) context_.hold_log(replica, kDelayTrimsMs);
    return {};
  };
  for (wire::BackupItem& item : items) CO_TRY(update(item, take_end));
  co_return {};
}

Async<> LeaderSteps::confirm_leaderships(const Items& items) {
  std::vector<wire::TopicPartition> partitions;
  for (const wire::BackupItem& item : items) partitions.push_back(item.where);
  return context_.confirm_leaderships(std::move(partitions));
}

Result<void> LeaderSteps::update(wire::BackupItem& item, const Update& change) {
  const CatalogPartition* partition = context_.catalog.partition(item.where);
  if (partition == nullptr) return Error{Code::kExpired, "a topic was deleted meanwhile"};
  Replica* replica = context_.replicas.find(partition->group);
  if (replica == nullptr || !replica->leads() || replica->stored->fault)
    return Error{Code::kNoLeader, "a leader changed"};
  ASSIGN(store::PartitionPoint point, store::PartitionPoint::decode(item.data));
  TRY(change(*replica, point, item));
  item.data = point.encode();
  return {};
}

Async<> LeaderSteps::update_soon(Items& items, Update change) {
  const Time deadline = context_.turn.now.plus_ms(kStepWaitMs);
  for (bool is_first = true;; is_first = false) {
    bool waits = false;
    for (wire::BackupItem& item : items) {
      if (!is_first && !item.error) continue;
      const Result<void> changed = update(item, change);
      item.error = changed.ok() ? std::nullopt : std::optional(to_wire_error(changed.error()));
      waits |= !changed.ok();
    }
    if (!waits || context_.turn.now >= deadline) co_return {};
    AWAIT_TRY(context_.pause(kStepPollMs));
  }
}

}  // namespace strandlog::broker
