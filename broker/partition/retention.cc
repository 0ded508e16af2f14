// Retention; see retention.h.
#include "broker/partition/retention.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/counters.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_settings.h"
#include "broker/space/room.h"
#include "broker/view/log_shortener.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMostTrimmed = 4096;  // partitions in one request
// A broker that loses its room for a moment must not end the wait for the balancer.
constexpr int64_t kBudgetWaitMs = 60'000;
constexpr int64_t kMinAbsenceMs = 600'000;
constexpr int64_t kShowBudgetDeletionMs = 300'000;
constexpr int64_t kMinLeadMs = 86'400'000;  // of append times, to be reported

/// `next` with what remains of the remote log. That loses all below `offset`.
store::LogStart with_remote_from(Offset offset, store::LogStart next, const store::LogStart& now) {
  if (!now.remote || (next.index > now.index && now.remote->end().offset <= next.offset))
    return next;
  store::RemoteLog remote = *now.remote;
  ++remote.version;
  remote.drop_below(offset);
  next.remote = std::make_shared<const store::RemoteLog>(std::move(remote));
  return next;
}
}  // namespace

std::optional<store::LogStart> decide_trim(const RetentionRule& rule,
                                           const store::ReplicaState& state,
                                           const std::vector<store::LogPiece>& pieces,
                                           Index committed, int64_t now_ms) {
  uint64_t kept = 0;
  for (const store::LogPiece& piece : pieces) kept += piece.bytes;
  // A trim also drops the compacted prefix, whose entries may lie in the pieces that stay.
  const uint64_t prefix_bytes = state.prefix ? state.prefix->bytes() : 0;
  const store::LogPoint* end = nullptr;
  for (const store::LogPiece& piece : pieces) {
    if (piece.end.index > committed) break;
    if (rule.held_from && piece.end.next_offset > *rule.held_from) break;
    kept -= piece.bytes;
    bool is_old = rule.ms >= 0 && piece.end.append_time_ms < now_ms - rule.ms &&
                  piece.end.next_offset <= rule.ages_below;
    bool is_last = &piece == &pieces.back();
    bool is_much =
        rule.bytes >= 0 && !is_last && kept >= static_cast<uint64_t>(rule.bytes) + prefix_bytes;
    bool is_asked = piece.end.next_offset <= rule.before;
    bool is_over = rule.most && !is_last && kept + piece.bytes > *rule.most + prefix_bytes;
    if (!is_old && !is_much && !is_asked && !is_over) break;
    end = &piece.end;
  }
  // An end without records is what trims and elections leave: it would never be done with.
  if (end == nullptr || end->index <= state.start.index) return std::nullopt;
  if (end->next_offset <= state.start.offset && !state.prefix) return std::nullopt;
  if (!state.knows_configuration_at(end->index)) return std::nullopt;
  return store::LogStart{end->index, end->term, end->next_offset, end->chain};
}

uint64_t longest_without(uint64_t to_go, std::vector<uint64_t> lengths) {
  std::sort(lengths.begin(), lengths.end(), std::greater<>());
  uint64_t sum = 0;
  for (size_t i = 0; i < lengths.size(); ++i) {
    sum += lengths[i];
    uint64_t next = i + 1 < lengths.size() ? lengths[i + 1] : 0;
    if (sum >= to_go && (sum - to_go) / (i + 1) >= next) return (sum - to_go) / (i + 1);
  }
  return 0;
}

// The same for all logs here, whoever leads them: each leader lets go of what is beyond it, and
// comes to about the same however far the others are with theirs.
std::optional<uint64_t> Retention::longest_in_budget() {
  uint64_t budget = config_.disk_budget;
  metrics_.counters[counter_name("disk_over_budget_bytes")] = 0;
  if (budget == 0) return std::nullopt;
  uint64_t coming = 0, tiered = 0;
  std::set<GroupId> compacted;       // they count, and give nothing
  std::map<GroupId, uint64_t> logs;  // one that is being repaired is here twice for a while
  for (const auto& [uid, replica] : replicas_.all()) {
    uint64_t bytes = store_.replicas().at(uid).bytes;
    // Internal logs grow with the cluster's own work, for which no topic may lose records.
    const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
    if (is_internal_topic(replica.spec.topic_name) || (topic && is_being_restored(*topic)) ||
        is_newcomer(replica) || is_leaving(replica) || catalog_.is_deleted(replica.spec.topic)) {
      coming += bytes;
      continue;
    }
    if (is_tiered_log(replica)) {
      tiered += bytes;
      continue;
    }
    if (topic && is_linked(*topic)) {  // its link pauses instead
      coming += bytes;
      continue;
    }
    if (is_compacted_topic(replica)) {
      // The next pass frees the rest, so other topics must not lose records for it.
      const store::SharedPrefix& prefix = store_.replicas().at(uid).prefix;
      const uint64_t live = std::min(bytes, prefix ? prefix->bytes_below(prefix->clean_end()) : 0);
      coming += bytes - live;
      bytes = live;
      compacted.insert(replica.spec.group);
    }
    uint64_t& length = logs[replica.spec.group];
    length = std::max(length, bytes);
  }
  uint64_t used = 0;
  std::vector<uint64_t> lengths;
  for (const auto& [group, length] : logs) {
    if (!compacted.contains(group)) lengths.push_back(length);
    used += length;
  }
  is_near_budget_ = used + coming + tiered >= budget / 10 * 9;
  if (can_shed_a_replica()) budget_waits_until_ = turn_.now.plus_ms(kBudgetWaitMs);
  // Any limit makes tiered logs shrink. This one takes nothing from the others.
  const auto only_tiered =
      tiered > 0 && used + tiered > budget ? std::optional<uint64_t>(INT64_MAX) : std::nullopt;
  if (used <= budget) return only_tiered;
  // Until the broker has registered, its catalog may lack the partitions and brokers for a move.
  const bool may_know_no_move = config_.balance.is_enabled && !broker_state_.is_registered;
  if (turn_.now >= budget_waits_until_ && !may_know_no_move)
    return longest_without(used - budget, lengths);
  metrics_.counters[counter_name("disk_over_budget_bytes")] = used - budget;
  return only_tiered;
}

// The cluster has chosen the broker, so it must choose another one before records are lost for
// that. The limit is below the balancer's own, so that the balancer finds every move that this
// finds.
bool Retention::can_shed_a_replica() const {
  if (!config_.balance.is_enabled || is_mutant(Mutant::kCopiesIgnoreBudget)) return false;
  std::map<BrokerId, uint64_t> rooms;
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (id == self_.address.broker || broker.wanted == wire::Wanted::kLeaving ||
        health_.unreachable_ms(id) > std::max(config_.replace_after_ms, kMinAbsenceMs))
      continue;
    if (const wire::SpaceReport* space = health_.space(id)) {
      const uint64_t limit = capacity_of(*space) / 4 * 3;
      if (limit > space->used) rooms[id] = limit - space->used;
    } else {
      rooms[id] = UINT64_MAX;  // it has not reported yet
    }
  }
  return !rooms.empty() && std::ranges::any_of(replicas_.all(), [&](const auto& entry) {
    const Replica& replica = entry.second;
    const wire::TopicPartition where{replica.spec.topic, replica.spec.partition};
    const CatalogPartition* partition = catalog_.partition(where);
    if (where == kCatalogPartition || partition == nullptr || is_newcomer(replica) ||
        is_leaving(replica))
      return false;
    return std::ranges::any_of(rooms, [&](const auto& room) {
      return !partition->on(room.first) && replica.stored->bytes <= room.second;
    });
  });
}

bool Retention::is_leaving(const Replica& replica) const {
  const auto* partition = catalog_.partition({replica.spec.topic, replica.spec.partition});
  return partition && partition->move && !partition->move->cancelled &&
         partition->move->from == replica.spec.uid &&
         partition->move->to.broker != self_.address.broker;
}

// Who only follows cannot let go of anything by itself.
std::optional<uint64_t> longest_for_voters(const Replica& replica, const PeerHealth& health) {
  std::optional<uint64_t> least;
  for (const raft::Member& voter : replica.group->membership().voters) {
    const std::optional<uint64_t> said = health.longest_log(voter.broker);
    if (said && (!least || said < least)) least = said;
  }
  return least;
}

bool Retention::is_tiered_log(const Replica& replica) const {
  const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
  return replica.has_remote() || (topic != nullptr && is_tiered(topic->settings));
}

bool Retention::is_compacted_topic(const Replica& replica) const {
  const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
  return topic != nullptr && is_compacted(catalog_.settings_of(*topic, config_.id));
}

// Right after a start the catalog may not have its move yet; its own log knows.
bool Retention::is_newcomer(const Replica& replica) const {
  if (replica.group && !replica.group->membership().is_voter(replica.spec.uid)) return true;
  const auto* partition = catalog_.partition({replica.spec.topic, replica.spec.partition});
  return partition && partition->move && partition->move->learner(replica.spec.uid) != nullptr;
}

// Retention deletes whole segments and never the newest, so a log must have several within its
// limit. Every replica ends its own segments, whoever leads.
void Retention::limit_segments(const Replica& replica) {
  constexpr int64_t kSmallestSegment = 256 << 10;
  if (is_internal_topic(replica.spec.topic_name))
    return store_.limit_segments(replica.spec.uid, kInternalSegmentBytes);
  const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
  if (topic == nullptr) return;
  const SettingMap settings = catalog_.settings_of(*topic, config_.id);
  int64_t bytes = setting_of(settings, "segment.bytes").value_or(INT64_MAX);
  for (const int64_t kept : {rule_of(replica).bytes, TierSettings::of(settings).local_bytes}) {
    if (kept >= 0) bytes = std::min(bytes, std::max(kept / 2, kSmallestSegment));
  }
  store_.limit_segments(replica.spec.uid, static_cast<uint64_t>(bytes));
  store_.limit_segment_age(replica.spec.uid,
                           setting_of(settings, kSegmentMs).value_or(kDefaultSegmentMs));
}

void Retention::tick() {
  const std::pair defaults(config_.lifetimes, config_.are_lifetimes_known);
  if (std::exchange(defaults_, defaults) != defaults) {
    enforcing_.include_all();
    segments_limited_at_ = {};
  }
  if (segments_limited_at_ != catalog_.shared_version() && limiting_.start(turn_.now, 0)) {
    segments_limited_at_ = catalog_.shared_version();
  }
  for (const Uid uid : replicas_.take_reconfigured(Sweep<Uid>::kStepEntries))
    limit_segments(*replicas_.find(uid));
  limiting_.step(turn_.now, replicas_.all(),
                 [this](Uid, const Replica& replica) { limit_segments(replica); });
  if (turn_.now >= next_look_) {
    next_look_ = turn_.now.plus_ms(config_.retention_check_ms);
    health_.forget_budgets_of_unreachable_brokers();
    batch_starts_.forget_unused();
    health_.set_longest_log(self_.address.broker, longest_in_budget());
    const auto is_over_budget = [this](const auto& broker) {
      return health_.longest_log(broker.first).has_value();
    };
    if (std::ranges::any_of(catalog_.brokers(), is_over_budget)) enforcing_.include_all();
    if (turn_.now >= budget_shown_until_)
      metrics_.counters[counter_name("budget_deletions_recent")] = 0;
  }
  enforcing_.start(turn_.now, config_.retention_check_ms, catalog_.shared_version());
  enforcing_.step(turn_.now, [this](const Replica& replica) {
    enforce(replica);
    return may_trim_soon(replica);
  });
}

bool Retention::is_stamped_ahead(const Replica& replica, const ExpiryRule& rule) const {
  return rule.ms >= 0 && rule.bytes < 0 && replicas_.log_start(replica) < replica.high_watermark &&
         replica.stored->last_append_time_ms - turn_.append_ms() > std::max(rule.ms, kMinLeadMs);
}

bool Retention::may_trim_soon(const Replica& replica) const {
  const store::ReplicaState& log = *replica.stored;
  if (!replica.leads() || catalog_.topic(replica.spec.topic) == nullptr) return false;
  if (log.start.remote || log.prefix || replica.deleted_below > log.start.offset) return true;
  if (log.next_offset == log.start.offset) return false;
  const ExpiryRule rule = rule_of(replica);
  if (rule.bytes >= 0 && log.bytes > static_cast<uint64_t>(rule.bytes)) return true;
  if (is_stamped_ahead(replica, rule)) return true;
  const int64_t soon_ms = turn_.expiry_ms() + 2 * enforcing_.idle_period_ms();
  return rule.ms >= 0 &&
         std::ranges::any_of(store_.pieces(replica.spec.uid), [&](const auto& piece) {
           return piece.end.next_offset > log.start.offset &&
                  piece.end.append_time_ms < soon_ms - rule.ms;
         });
}

void Retention::enforce(const Replica& known) {
  if (!known.leads() || catalog_.topic(known.spec.topic) == nullptr) return;
  if (known.spec.topic_name == wire::kGroupsTopic) return;  // it begins behind snapshots
  Replica& replica = *replicas_.find(known.spec.uid);
  if (is_being_restored(*catalog_.topic(known.spec.topic))) return;
  const ExpiryRule expiry = rule_of(replica);
  RetentionRule rule{.ms = expiry.ms,
                     .bytes = expiry.bytes,
                     .held_from = expiry.held_from,
                     .ages_below = expiry.ages_below};
  if (is_compacted_topic(replica)) {
    rule.bytes = -1;  // compaction applies it, because the log also holds replaced records
  } else if (!is_tiered_log(replica) && !expiry.is_frozen) {
    // TierStep applies the budget after the upload, and a link pauses for it.
    rule.most = longest_for_voters(replica, health_);
  }
  rule.before = replica.stored->start.remote ? replicas_.log_start(replica) : replica.deleted_below;
  batch_starts_.look_up(replica, rule.before);
  if (turn_.clock.is_confirmed() && !expiry.is_paused) report_long_hold(replica, rule);
  if (turn_.clock.is_confirmed() && is_stamped_ahead(replica, expiry)) {
    const int64_t days = (replica.stored->last_append_time_ms - turn_.append_ms()) / 86'400'000;
    reporter_.conditions().raise(condition_kind("append-time-ahead"),
                                 "keeps records of " + replica.spec.topic_name + "/" +
                                     std::to_string(replica.spec.partition) + " for " +
                                     std::to_string(days) + "d longer, because a clock was ahead");
  }
  // The marker of a forced recovery can have no append time, and a trim takes all before it.
  if (const store::LogStart& now = replica.stored->start;
      now.has_remote() && now.remote->nodes.back().appended_ms >= turn_.expiry_ms() - rule.ms)
    rule.ms = -1;
  const auto start = decide(replica, rule);
  if (!start) return;
  RetentionRule ageless = rule;
  ageless.ms = -1;
  const auto by_size = decide(replica, ageless);
  const Offset aged_to =
      by_size && by_size->index == start->index ? Offset{} : start->first_readable();
  const bool has_budget = std::exchange(rule.most, std::nullopt).has_value();
  const auto by_settings = has_budget ? decide(replica, rule) : start;
  const Offset from =
      std::max(replicas_.log_start(replica), by_settings ? by_settings->offset : Offset{});
  const bool is_for_budget = has_budget && from < start->offset;
  if (!trim(replica, *start, is_for_budget ? TrimReason::kDiskBudget : TrimReason::kRetention,
            aged_to) ||
      !is_for_budget)
    return;
  budget_shown_until_ = turn_.now.plus_ms(kShowBudgetDeletionMs);
  ++metrics_.counters[counter_name("budget_deletions_recent")];
  reporter_.tell_of(replica.spec.uid, events::kBudgetDeleted,
                    {kv("from", from), kv("to", start->offset)});
}

// A job for later may outlive the retention on purpose. At twice that, the disk may not be planned
// for what it keeps.
void Retention::report_long_hold(const Replica& replica, const RetentionRule& rule) {
  if (rule.ms < 0 || rule.ages_below >= replica.high_watermark) return;
  const auto is_overdue = [&](Offset end, int64_t appended_ms) {
    return end > rule.ages_below && appended_ms > 0 &&
           (turn_.expiry_ms() - appended_ms) / 2 > rule.ms;
  };
  const store::ReplicaState& log = *replica.stored;
  bool is_long = std::ranges::any_of(store_.pieces(replica.spec.uid), [&](const auto& piece) {
    return is_overdue(piece.end.next_offset, piece.end.append_time_ms);
  });
  if (log.start.has_remote())
    is_long |= is_overdue(log.start.remote->first.end.offset, log.start.remote->first.appended_ms);
  if (log.prefix && !log.prefix->parts.empty())
    is_long |= is_overdue(log.prefix->parts.front().end, log.prefix->parts.front().appended_ms);
  const auto hold = replicas_.trim_gate().aging_hold(replica.spec.uid);
  if (!is_long || !hold) return;
  reporter_.conditions().raise(
      condition_kind("queue-holds-retention"),
      "keeps records of " + replica.spec.topic_name + "/" + std::to_string(replica.spec.partition) +
          " for more than twice their retention, for the unfinished jobs of " + hold->name);
}

std::optional<store::LogStart> Retention::decide(const Replica& replica,
                                                 const RetentionRule& rule) const {
  Uid uid = replica.spec.uid;
  std::vector<store::LogPiece> pieces = store_.pieces(uid);
  // A request for an offset cuts the log at any entry.
  if (auto point = batch_starts_.find(replica, rule.before)) {
    auto cut = std::find_if(pieces.begin(), pieces.end(),
                            [&](const auto& piece) { return piece.end.index >= point->index; });
    pieces.insert(cut, {*point, 0});
  }
  const store::LogStart& now = replica.stored->start;
  const auto next = decide_trim(rule, *replica.stored, pieces, replica.commit, turn_.expiry_ms());
  if (!now.remote) return next;
  const Offset asked = std::min(rule.before, now.remote->end().offset);
  if (next) return with_remote_from(std::max(asked, next->offset), *next, now);
  return asked > now.remote->start ? std::optional(with_remote_from(asked, now, now))
                                   : std::nullopt;
}

bool Retention::trim(Replica& replica, const store::LogStart& start, TrimReason reason,
                     Offset aged_to) {
  if (!replicas_.trim_gate()
           .propose(replica, {reason, replica.stored->start, start, {}, aged_to})
           .ok())
    return false;
  mark<"broker: retention trims a log">();
  ++metrics_.counters[counter_name("trims_total")];
  return true;
}

wire::SetLogStartRequest Retention::handle(const ReplyTo& to, const wire::TrimRequest& request) {
  if (request.items.size() > kMostTrimmed) {
    to.fail(Code::kTooLarge, "a trim request can name at most " + std::to_string(kMostTrimmed) +
                                 " partitions; this one names " +
                                 std::to_string(request.items.size()));
    return {};
  }
  wire::TrimAnswer answer;
  wire::SetLogStartRequest starts;
  for (const auto& asked : request.items) {
    const auto& item = answer.items.emplace_back(look_at(asked, request.only_plan));
    if (!request.only_plan && item.next > item.start)
      starts.items.push_back({item.where, item.next});
  }
  to.answer(std::move(answer));
  return starts;
}

wire::TrimAnswer::Item Retention::look_at(const wire::TrimRequest::Item& asked, bool only_plan) {
  auto located = locator_.leading(asked.where);
  if (!located.replica) return {asked.where, located.error, {}, {}};
  if (located.replica->spec.topic_name == wire::kGroupsTopic) {
    return {asked.where,
            wire::WireError{Code::kDenied, "only brokers can trim this topic", {}, {}},
            {},
            {}};
  }
  if (const auto own = check_not_linked(catalog_, *catalog_.topic(asked.where.topic)); !own.ok())
    return {asked.where, wire::WireError{own.error().code, own.error().text, {}, {}}, {}, {}};
  if (const CatalogTopic* topic = catalog_.topic(asked.where.topic);
      topic && !cleanup_policy_of(catalog_.settings_of(*topic, config_.id)).deletes) {
    return {
        asked.where,
        wire::WireError{Code::kConflict,
                        "a trim would delete live keys: set cleanup.policy=compact,delete first",
                        {},
                        {}},
        {},
        {}};
  }
  if (!located.replica->group->committed_in_term()) {
    return {asked.where,
            wire::WireError{Code::kNoLeader,
                            "the partition's new leader does not know the end offset yet: retry",
                            {},
                            {}},
            {},
            {}};
  }
  // Whole batches go at once, which frees a full disk even while the catalog has no leader.
  auto wanted = decide(*located.replica, {.before = asked.before});
  if (wanted && !only_plan) trim(*located.replica, *wanted, TrimReason::kRequest);
  const Offset start = replicas_.log_start(*located.replica);
  return {asked.where,
          {},
          start,
          std::max(start, std::min(asked.before, located.replica->high_watermark))};
}

}  // namespace strandlog::broker
