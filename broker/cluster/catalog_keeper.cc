// Applying, reporting and leading; see catalog_replicas.cc and catalog_requests.cc for the rest.
#include "broker/cluster/catalog_keeper.h"

#include <algorithm>

#include "base/log.h"
#include "broker/catalog/feature_level.h"
#include "broker/cluster/catalog_news.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kMendsWithinMs = 5000;
constexpr int64_t kDutyMs = 100;  // reports and fetches are repeated this often
constexpr int64_t kProposeAgainMs = 1000;
constexpr int64_t kCatalogLookMs = 1000;
constexpr int64_t kTidyMs = 1000;
constexpr int64_t kLateMs = 2000;        // an answer takes less, except over very slow links
constexpr int64_t kSilentMs = 500;       // five heartbeats, and time for a new link
constexpr int64_t kFullIsOldMs = 6'000;  // a disk that had been full says so no longer
constexpr uint64_t kServeBytes = 1u << 20;
constexpr uint64_t kLongAnswer = 64u << 10;
constexpr int64_t kServeAgainMs = 2000;
constexpr Index kBeyondTheEnd{};  // who asks has applied more than was ever committed, as it is now
}  // namespace

void CatalogKeeper::begin(const wire::FoundingDocument& document) {
  document_ = document;
  std::optional<Index> durable;
  if (const Replica* replica = own()) {
    durable = known_at_start_ = context_.store.replicas().at(replica->spec.uid).durable;
  }
  context_.catalog = tables_.load(document, durable);
  context_.metrics.counters["catalog_entries_replayed"] = 0;
  reconcile_due_ = true;
}

bool CatalogKeeper::leads() const {
  const Replica* replica = own();
  return replica && replica->leads();
}

bool CatalogKeeper::follows_from_afar() const {
  const Replica* replica = own();
  if (!replica || !replica->group || replica->group->leader() == Uid{}) return true;
  return replica->commit < context_.catalog.applied();
}

void CatalogKeeper::advanced() {
  while (!reading_ && !is_stopped_) {
    const Replica* replica = own();  // what is applied may put it out of service
    if (!replica || !replica->group) return;
    // Only what this store can never forget is applied.
    Index up_to = std::min(replica->commit, replica->group->durable());
    Index from = behind(read_to(), *replica);
    if (up_to < from) return;
    store::ReadRequest request{replica->spec.uid, from, up_to, kServeBytes};
    uint64_t ticket = kCatalogTickets | ++next_ticket_;
    store::ReadResult result;
    auto ready = context_.store.read(request, ticket, result);
    if (!ready.ok()) {
      if (ready.error().code == Code::kBusy) return;  // tick() comes back to it
      return tell_unreadable(ready.error());
    }
    reading_ = !*ready;
    if (reading_ || result.last < result.first) return;
    if (!apply(result.pieces, up_to)) return;
  }
}

void CatalogKeeper::on_read(const store::ReadDone& event) {
  if (auto served = serving_.find(event.ticket); served != serving_.end()) {
    const Serving serving = served->second;
    serving_.erase(served);
    if (event.result.ok()) serve(serving, *event.result);
    return;
  }
  reading_ = false;
  if (!event.result.ok()) {
    return tell_unreadable(event.result.error());
  }
  if (apply(event.result->pieces, event.result->last)) advanced();
}

void CatalogKeeper::tell_unreadable(const Error& why) {
  if (unreadable_ == context_.catalog.applied()) return;
  unreadable_ = context_.catalog.applied();
  LOG(kError, "cannot read the catalog's log", kv("after", unreadable_), kv("why", why.text));
}

// False: nothing of it could be applied.
bool CatalogKeeper::apply(const std::vector<Bytes>& pieces, Index up_to, bool is_ours) {
  Index before = read_to(), applied = context_.catalog.applied();
  for (const Bytes& piece : pieces) {
    if (apply_run(piece, up_to)) continue;
    if (is_ours) begin_anew();
    return false;
  }
  if (context_.catalog.applied() != applied) finish_run();
  return read_to() != before;
}

// What this broker has applied was lost with those who had committed it (catalog_losses.cc). Once
// in a broker's life, if ever: the wait for its tables' disk does not matter.
void CatalogKeeper::begin_anew() {
  context_.catalog = tables_.drop("entry " + std::to_string(context_.catalog.applied().value) +
                                  " was replaced after the catalog lost its majority");
  looked_to_ = {};
  next_duty_ = context_.now;
}

bool CatalogKeeper::apply_run(ByteView run, Index up_to) {
  while (!run.empty()) {
    auto entry = decode_entry(run, group());
    if (!entry.ok()) {
      LOG(kError, "a catalog entry failed validation", kv("why", entry.error().text));
      return true;
    }
    run = run.subspan(entry->whole.size());
    if (entry->header.index > up_to || is_stopped_) return true;
    if (entry->header.index <= context_.catalog.applied()) continue;
    if (entry->header.index != context_.catalog.applied().plus(1)) {
      look_for_snapshot(*entry);
      continue;
    }
    if (!context_.catalog.continues_with(entry->header)) return false;
    if (auto applied = apply_entry(*entry); !applied.ok()) {
      stop_applying(entry->header.index, applied.error());
      return true;
    }
    context_.catalog.note_chain(entry->header.chain);
  }
  return true;
}

// Skipping the entry would make this broker's catalog differ from the others' for good.
void CatalogKeeper::stop_applying(Index index, const Error& why) {
  is_stopped_ = true;
  context_.report_unsupported_entry(kCatalogName, index, why);
}

Result<void> CatalogKeeper::apply_entry(const EntryView& entry) {
  const bool is_replay = entry.header.index <= known_at_start_;
  if (is_replay) ++context_.metrics.counters["catalog_entries_replayed"];
  if (entry.header.kind == EntryKind::kLossMarker) {
    context_.catalog.lose(entry.header.index);
    return {};
  }
  if (entry.header.kind != EntryKind::kCatalog) {
    TRY(check_kind_is_known(entry.header));
    context_.catalog.skip(entry.header.index);
    return {};
  }
  ASSIGN(const auto command, wire::decode_command(entry.body));
  if (const auto* raised = std::get_if<wire::catalog::SetFeatureLevel>(&command)) {
    TRY(check_feature_level(raised->level, context_.self.software.supported_level));
  }
  apply_and_tell(context_, entry.header.index, command, is_replay);
  settle_requests(command);
  return {};
}

void CatalogKeeper::finish_run() {
  tables_.save(context_.catalog);
  reads_.applied();
  reconcile();
  if (registration()) next_duty_ = context_.now;
}

std::vector<wire::ReplicaReport> CatalogKeeper::open_reports() const {
  std::vector<wire::ReplicaReport> out;
  auto durable = [&](Uid uid) {
    auto round = made_in_.find(uid);
    return round == made_in_.end() || round->second <= context_.store.durable();
  };
  const StoreId& own = context_.self.address.store;
  for (const auto& [uid, state] : context_.store.replicas()) {
    if (state.life == store::Life::kDead || !durable(uid)) continue;
    const CatalogPartition* partition =
        context_.catalog.partition({state.spec.topic, state.spec.partition});
    bool named = partition && partition->creation == state.spec.creation && partition->find(uid);
    if (named && !partition->made.contains(uid)) {
      out.push_back({uid, own, state.spec.creation, false});
    }
  }
  for (const auto& [topic, tombstone] : context_.catalog.tombstones()) {
    for (const auto& replica : tombstone.waiting) {
      if (replica.store != own || !durable(replica.uid)) continue;
      auto local = context_.store.replicas().find(replica.uid);
      bool is_there =
          local != context_.store.replicas().end() && local->second.life != store::Life::kDead;
      if (!is_there) out.push_back({replica.uid, own, 0, true});
    }
  }
  return out;
}

std::optional<wire::RegisterReport> CatalogKeeper::registration() const {
  const auto& brokers = context_.catalog.brokers();
  auto found = brokers.find(context_.self.address.broker);
  if (found != brokers.end() && found->second.address == context_.self.address &&
      found->second.boot_epoch >= context_.self.boot_epoch) {
    return std::nullopt;
  }
  return wire::RegisterReport{context_.self.address, context_.self.boot_epoch,
                              context_.self.software};
}

void CatalogKeeper::tick(Peers& peers) {
  peers_ = &peers;
  if (begun() && std::exchange(reconcile_due_, false)) reconcile();
  if (context_.now >= next_destruction_) destroy_deleted();
  reads_.expire();
  if (!begun() || context_.now < next_duty_) return;
  next_duty_ = context_.now.plus_ms(kDutyMs);
  search_anew_if_stuck();
  std::erase_if(made_in_,
                [&](const auto& entry) { return entry.second <= context_.store.durable(); });
  advanced();  // a read may have been refused
  if (tables_.behind()) tables_.save(context_.catalog);
  if (leads()) lead(context_.now);
  tell_reports(peers);
  for (auto it = deletions_.begin(); it != deletions_.end();) {
    if (it->second.deadline > context_.now) {
      ++it;
      continue;
    }
    context_.fail(it->second.to, Code::kTimeout, "the deletion was not committed in time: retry");
    it = deletions_.erase(it);
  }
  expire_operations();
  while (!topic_changes_.empty() && topic_changes_.front().deadline <= context_.now) {
    context_.fail(topic_changes_.front().to, Code::kTimeout,
                  "the topic change was not committed in time: check with `strandlog topic "
                  "describe`, then retry");
    topic_changes_.pop_front();
  }
}

void CatalogKeeper::tell_reports(Peers& peers) {
  std::vector<wire::GroupMembers> members = changes_.step();
  // A replica that was removed may wait for its group for ever: from time to time all ask.
  bool asks = follows_from_afar() || context_.now >= next_tidying_;
  if (context_.now >= next_tidying_) {
    next_tidying_ = context_.now.plus_ms(kTidyMs);
    tables_.flush();
    for (auto& one : changes_.tidy()) members.push_back(std::move(one));
  }
  const wire::LeaderNotice* leader = context_.leader_of(group());
  if (!leader) return;
  if (leader->broker == context_.self.address.broker) {
    for (const auto& one : members) on_members(one);
    return;
  }
  for (const auto& report : open_reports()) peers.report(leader->broker, report);
  for (auto& one : members) peers.members(leader->broker, std::move(one));
  if (asks) peers.catalog_fetch(leader->broker, read_to());
}

void CatalogKeeper::lead(Time now) {
  std::erase_if(proposed_,
                [&](const auto& entry) { return entry.second.plus_ms(kProposeAgainMs) < now; });
  if (!own()->group->committed_in_term() || is_stopped_) return;
  if (!context_.catalog.founding()) {
    propose_once("found", wire::catalog::Found{*document_});
    return;
  }
  const Self& self = context_.self;
  on_registration({self.address, self.boot_epoch, self.software}, context_.now);
  raise_feature_level();
  tell_what_is_written_off();
  for (const auto& report : open_reports()) on_report(report);
  if (now >= next_look_) {  // before topics take the next uids: those are planned again at once
    next_look_ = now.plus_ms(kCatalogLookMs);
    call_the_roll();
    note_damage();
    restart_creations(move_replicas());
    forget_brokers();
    cancel_hopeless_moves();
    make_room();
  }
  next_topic_change();
  shorten_log();
}

// No registration of an older broker may come between the decision and the command: so the log must
// be applied to its end, and on_registration() honours the level from the proposal on.
void CatalogKeeper::raise_feature_level() {
  if (own()->group->last() != context_.catalog.applied()) return;
  const auto level = next_feature_level(
      context_.catalog, [this](BrokerId broker) { return context_.running_software(broker); });
  if (level && propose(wire::catalog::SetFeatureLevel{*level}).ok()) proposed_level_ = *level;
}

bool CatalogKeeper::is_here(BrokerId broker) const {
  return broker == context_.self.address.broker || context_.replicas.alive(broker);
}

// A leader that is new to office gives everybody the whole time.
void CatalogKeeper::call_the_roll() {
  for (const auto& [id, broker] : context_.catalog.brokers()) {
    Time& heard = heard_.try_emplace(id, context_.now).first->second;
    if (is_here(id)) heard = context_.now;
  }
}

// Most of it is mended from another copy at once (Mending): a replica is made anew when it is not.
void CatalogKeeper::note_damage() {
  std::map<Uid, Time> since;
  auto note = [&](const std::set<wire::DamagedEntries>& told) {
    for (const wire::DamagedEntries& one : told) {
      auto known = damaged_since_.find(one.uid);
      since[one.uid] = known == damaged_since_.end() ? context_.now : known->second;
    }
  };
  note(context_.replicas.damaged());
  for (const auto& [broker, told] : context_.damaged_elsewhere) note(told);
  damaged_since_ = std::move(since);
}

Presence CatalogKeeper::presence_of(BrokerId broker) const {
  if (is_here(broker)) return Presence::kAlive;
  auto heard = heard_.find(broker);
  bool gone = heard != heard_.end() &&
              context_.now >= heard->second.plus_ms(context_.config.replace_after_ms);
  return gone ? Presence::kGone : Presence::kAway;
}

View CatalogKeeper::view() const {
  return {[this](BrokerId id) { return presence_of(id); },
          [this](const wire::CatalogReplica& replica) { return context_.is_faulty(replica); },
          [this](const wire::CatalogReplica& replica) { return context_.is_damaged(replica); },
          [this](const wire::CatalogReplica& replica, const CatalogPartition& partition) {
            auto since = damaged_since_.find(replica.uid);
            const bool stays = since != damaged_since_.end() &&
                               context_.now >= since->second.plus_ms(kMendsWithinMs);
            return stays && context_.is_mendable(replica, partition);
          },
          [this](BrokerId id) { return !context_.full_brokers.contains(id); },
          [this](BrokerId id) { return context_.crowded_brokers.contains(id); },
          [this](BrokerId id) { return refusals_.holds(context_.now, id); }};
}

bool CatalogKeeper::can_spare(BrokerId broker, const StoreId& store, bool is_doubled) const {
  if (!leads() || !own()->group->committed_in_term()) return false;
  Presence presence = presence_of(broker);
  bool is_silent = is_doubled ? presence == Presence::kGone : presence != Presence::kAlive;
  return is_silent && broker::can_spare(context_.catalog, view(), store);
}

// A newcomer that is out of service, or whose broker does not come back or is to leave, holds up
// its partition.
void CatalogKeeper::cancel_hopeless_moves() {
  for (const wire::TopicPartition& where : context_.catalog.moving()) {
    const CatalogPartition& partition = *context_.catalog.partition(where);
    const wire::CatalogReplica& to = partition.move->to;
    Presence presence = presence_of(to.broker);
    bool leaves = context_.catalog.wanted(to.broker) == wire::Wanted::kLeaving;
    bool is_hopeless = context_.catalog.is_lost(to) || context_.is_faulty(to) ||
                       presence == Presence::kGone || (presence == Presence::kAway && leaves);
    if (to.uid == Uid{} || partition.move->cancelled || !is_hopeless) continue;
    const bool is_new = propose_once("cancel " + std::to_string(to.uid.value),
                                     wire::catalog::CancelMove{where, partition.creation, to.uid});
    if (is_new) {
      context_.tell(events::kMoveFailed,
                    {kv("broker", to.broker), kv("partition", name_of(context_.catalog, where))});
    }
  }
}

// A broker says that it has room again a while after it does: until then the rest is left alone.
void CatalogKeeper::make_room() {
  std::set<Uid> newcomers;
  for (const wire::TopicPartition& where : context_.catalog.moving()) {
    const CatalogMove& move = *context_.catalog.partition(where)->move;
    if (!move.cancelled) newcomers.insert(move.to.uid);
  }
  refusals_.look(context_.now, newcomers);
  const int64_t news_ms = context_.config.retention_check_ms + kFullIsOldMs;
  for (const auto& retreat : plan_retreats(context_.catalog, view())) {
    BrokerId broker = context_.catalog.partition(retreat.where)->move->to.broker;
    if (refusals_.is_recent(context_.now, broker, news_ms)) continue;
    refusals_.add(context_.now, retreat.to, broker);
    context_.tell(
        events::kMoveWithoutRoom,
        {kv("broker", broker), kv("partition", name_of(context_.catalog, retreat.where))});
    propose_once("cancel " + std::to_string(retreat.to.value), retreat);
  }
}

// Returns the first uid behind those of the moves that it proposes.
Uid CatalogKeeper::move_replicas() {
  Uid next = context_.catalog.next_uid();
  for (const auto& move :
       plan_moves(context_.catalog, view(), context_.config.restore_concurrency)) {
    const bool is_new = propose_once(
        "move " + move.where.topic.text() + " " + std::to_string(move.where.partition), move);
    if (is_new) {
      context_.tell(events::kMoveBegun, {kv("partition", name_of(context_.catalog, move.where)),
                                         kv("broker", move.to.broker), kv("uid", move.to.uid),
                                         kv("instead_of", move.from)});
    }
    next = std::max(next, move.to.uid.plus(1));  // nobody comes where there are too many
  }
  return next;
}

// Who is silent confirms no destruction: it is not waited for.
void CatalogKeeper::forget_brokers() {
  std::set<BrokerId> destroying;
  for (const auto& [topic, tombstone] : context_.catalog.tombstones()) {
    for (const auto& replica : tombstone.waiting) destroying.insert(replica.broker);
  }
  for (const auto& [id, broker] : context_.catalog.brokers()) {
    if (broker.wanted != wire::Wanted::kLeaving || context_.catalog.names(id)) continue;
    if (destroying.contains(id) && is_here(id)) continue;
    propose_once("forget " + std::to_string(id.value),
                 wire::catalog::ForgetBroker{id, broker.address.store});
  }
}

Result<Index> CatalogKeeper::propose(const wire::catalog::Command& command) {
  Replica* replica = own();
  if (!replica || !replica->leads()) {
    return Error{Code::kNotLeader, "this broker is not the controller"};
  }
  Bytes body = wire::encode(command);
  if (body.size() > wire::kMaxControlFrame - kEntryHeaderBytes) {
    return Error{Code::kTooLarge, "a catalog command can have at most " +
                                      std::to_string(wire::kMaxControlFrame) +
                                      " bytes; this one has " + std::to_string(body.size()) +
                                      ": request fewer partitions"};
  }
  auto header = context_.replicas.propose(*replica, EntryKind::kCatalog, 0, body, context_.wall_ms);
  if (!header.ok()) return header.error();
  return header->index;
}

bool CatalogKeeper::propose_once(const std::string& key, const wire::catalog::Command& command) {
  if (proposed_.contains(key) || !propose(command).ok()) return false;
  proposed_[key] = context_.now;
  return true;
}

void CatalogKeeper::on_report(const wire::ReplicaReport& report) {
  if (!leads()) return;
  std::string key =
      (report.destroyed ? "destroyed " : "created ") + std::to_string(report.uid.value);
  if (report.destroyed) {
    propose_once(key, wire::catalog::ReplicaDestroyed{report.uid, report.store});
  } else {
    propose_once(key, wire::catalog::ReplicaCreated{report.uid, report.store, report.creation});
  }
}

void CatalogKeeper::on_members(const wire::GroupMembers& members) {
  const CatalogPartition* partition = context_.catalog.partition(members.where);
  if (!leads() || !partition || members.configuration < partition->configuration) return;
  bool news = members.configuration > partition->configuration || members.without != Uid{};
  if (!news) return;
  propose_once("members " + members.where.topic.text() + " " +
                   std::to_string(members.where.partition) + " " +
                   std::to_string(members.configuration.value) + " " +
                   std::to_string(members.without.value),
               members);
}

// What a disk said before it was replaced may come minutes late, while nobody hears from the one
// that is there now: it counts for nothing. Nor does what another one says beside it: a link that
// just broke does not mean that its disk is gone.
void CatalogKeeper::on_registration(const wire::RegisterReport& report, Time said_after) {
  const StoreId& store = report.address.store;
  const bool is_late = said_after < context_.now.plus_ms(-kLateMs);
  if (is_late || context_.catalog.is_barred(store)) return;
  if (claims_.size() >= Peers::kMostPeers) claims_.clear();
  const Claim now{store, context_.now};
  Claim& claim = claims_.try_emplace(report.address.broker, now).first->second;
  if (claim.store != store && context_.now < claim.heard.plus_ms(kSilentMs)) return;
  claim = now;
  if (!leads() || !context_.catalog.founding() || is_stopped_) return;
  const uint32_t level = std::max(context_.catalog.feature_level(), proposed_level_);
  if (report.software.supported_level < level) return;
  const auto& brokers = context_.catalog.brokers();
  auto found = brokers.find(report.address.broker);
  bool own = report.address.broker == context_.self.address.broker;
  if (found != brokers.end()) {
    bool current =
        found->second.address == report.address && found->second.boot_epoch >= report.boot_epoch;
    // A controller of version 0.1.0 registers a broker without its software.
    const bool lacks_software =
        found->second.boot_epoch == report.boot_epoch && found->second.software != report.software;
    if (current && !lacks_software) return;
    // Another disk claims this broker's place: not while the old one is still heard from.
    bool other_store = found->second.address.store != report.address.store;
    if (other_store && !own && context_.replicas.alive(report.address.broker)) return;
  } else if (brokers.size() >= Peers::kMostPeers) {
    return;
  }
  const bool has_new_disk = found != brokers.end() && found->second.address.store != store;
  const bool is_new = propose_once(
      "register " + std::to_string(report.address.broker.value),
      wire::catalog::RegisterBroker{report.address, report.boot_epoch, report.software});
  if (is_new && has_new_disk) {
    context_.tell(events::kDiskReplaced, {kv("broker", report.address.broker), kv("store", store),
                                          kv("was", found->second.address.store)});
  }
}

void CatalogKeeper::on_fetch(BrokerId from, const wire::CatalogFetch& fetch) {
  const Replica* replica = own();
  if (!replica || !replica->group || !peers_) return;
  if (fetch.after > replica->commit && replica->group->committed_in_term()) {
    return peers_->catalog_entries(from, {kBeyondTheEnd, replica->commit, 0}, {});
  }
  if (fetch.after >= replica->commit) return;
  auto served = served_.find(from);
  bool is_on_its_way = served != served_.end() && served->second.after == fetch.after;
  if (is_on_its_way && context_.now < served->second.again) return;
  store::ReadRequest request{replica->spec.uid, behind(fetch.after, *replica), replica->commit,
                             kServeBytes};
  uint64_t ticket = kCatalogTickets | ++next_ticket_;
  store::ReadResult result;
  auto ready = context_.store.read(request, ticket, result);
  if (!ready.ok()) return;
  const Serving serving{from, fetch.after, replica->commit};
  if (*ready) return serve(serving, result);
  serving_[ticket] = serving;
}

// Over a slow link it takes longer than until it is asked for again.
void CatalogKeeper::serve(const Serving& serving, const store::ReadResult& result) {
  if (!peers_) return;
  if (served_.size() >= Peers::kMostPeers) served_.clear();
  const bool is_long = total_bytes(result.pieces) >= kLongAnswer;
  served_[serving.to] = {serving.after, context_.now.plus_ms(is_long ? kServeAgainMs : 0)};
  peers_->catalog_entries(serving.to, {result.first, serving.commit, 0}, result.pieces);
}

void CatalogKeeper::ask_for_news(BrokerId broker) {
  if (!begun() || !peers_) return;
  if (asked_.size() >= Peers::kMostPeers) asked_.clear();
  Time& next = asked_[broker];
  if (context_.now < next) return;
  next = context_.now.plus_ms(kDutyMs);
  peers_->catalog_fetch(broker, read_to());
}

void CatalogKeeper::on_entries(const wire::CatalogEntries& entries,
                               const std::vector<Bytes>& frames, bool from_leader) {
  if (!begun()) return;
  bool is_beyond = entries.first == kBeyondTheEnd && entries.commit < context_.catalog.applied();
  if (is_beyond && from_leader) return begin_anew();
  if (known_at_start_ == Index{}) known_at_start_ = entries.commit;
  if (apply(frames, entries.commit, from_leader)) next_duty_ = context_.now;  // there may be more
}

void CatalogKeeper::lost_leadership() {
  refusals_ = {};
  proposed_level_ = 0;
  proposed_.clear();
  unfinished_.clear();
  heard_.clear();
  fail_requests();
}

}  // namespace strandlog::broker
