// The loop is a table of contents; peers' messages are in shard_peers.cc.
#include "broker/shard.h"

#include <algorithm>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kStopPatienceMs = 3000;
constexpr int64_t kSealPatienceMs = 500;       // the last of them
constexpr int64_t kRescuePatienceMs = 30'000;  // more, where all that is stored is at stake
constexpr const char* kRememberedNote = "stores";
constexpr int64_t kKeepRoundsMs = 1000;
constexpr int64_t kSkewLastsMs = 1000;
constexpr size_t kMostFaultyTold = 1000;
constexpr uint32_t kMostDeadlineMs = 300'000;
}  // namespace

Shard::Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random,
             store::Store& store, store::StateStore& state, Transport& transport, Events& told)
    : config_(config),
      self_(std::move(self)),
      clock_(clock),
      store_(store),
      transport_(transport),
      peers_(self_, transport),
      replicas_(config_, store, peers_, random),
      context_{config_,  self_, store, transport, random, replicas_, catalog_, leaders_,
               metrics_, told,  {},    0,         {},     {},        {}},
      founding_(context_),
      keeper_(context_, state),
      produce_(context_),
      fetch_(context_),
      list_offsets_(context_),
      groups_(context_),
      admin_(context_, keeper_, copy_guard_),
      retention_(context_),
      scrub_(context_),
      cut_logs_(context_),
      mending_(context_, peers_),
      transfers_(context_),
      patience_(config_.disk_stall_ms) {}

Result<std::unique_ptr<Shard>> Shard::open(const BrokerConfig& config, StoreId store_id,
                                           Clock& clock, Random& random, store::Store& store,
                                           store::StateStore& state_store, Transport& transport,
                                           Events& told) {
  Self self{{config.id, store_id, config.advertise, config.advertise_peer},
            store.boot_epoch(),
            store.boot_id(),
            {kVersion, config.supported_feature_level,
             std::min(config.supported_feature_level, config.max_feature_level)}};
  std::unique_ptr<Shard> shard(
      new Shard(config, self, clock, random, store, state_store, transport, told));
  shard->context_.now = clock.now();
  shard->context_.wall_ms = clock.wall_ms();
  shard->next_tick_ = shard->context_.now;
  shard->worth_telling_ = store.durable();
  if (!shard->founding_.restore()) {
    return Error{Code::kCorruption, "the bootstrap document in the journal cannot be read"};
  }
  if (Bytes note = store.note(kRememberedNote); !note.empty()) {
    auto stores = wire::decode_remembered_stores(note);
    if (!stores.ok()) {
      return Error{Code::kCorruption, "the boot history of peers in the journal cannot be read"};
    }
    shard->peers_.remember(*stores);
  }
  shard->context_.outcast = std::string(store.note(kOutcastNote).text());
  for (const auto& [uid, state] : store.replicas()) {
    if (state.life == store::Life::kDead) continue;
    shard->replicas_.open(uid, state.life == store::Life::kLive);
    if (state.fault) {
      shard->context_.tell_of(uid, events::kReplicaFaulty, {kv("why", *state.fault)});
    } else if (state.is_short()) {
      shard->context_.tell_of(uid, events::kLogCut,
                              {kv("ends", state.last), kv("ended", state.had.last)});
    }
  }
  if (config.is_unverified_copy && !shard->replicas_.all().empty()) {
    shard->context_.tell(events::kDirectoryCopied, {kv("replicas", shard->replicas_.all().size())});
    shard->copy_guard_.hold_all();
  }
  if (config.found_alone) shard->founding_.found_alone();
  for (const std::string& seed : config.seeds) shard->peers_.add_seed(seed);
  shard->join_cluster_if_founded();
  if (shard->context_.founding == wire::FoundingState::kBlank) {
    shard->context_.tell(events::kBlank, {kv("broker", config.id), kv("listen", config.advertise),
                                          kv("seeds", config.seeds.size())});
  }
  return shard;
}

void Shard::run_once() {
  context_.now = clock_.now();  // read once: time stands still inside a turn
  own_wall_ms_ = clock_.wall_ms();
  update_cluster_time();
  if (is_sealing_) return seal();
  receive();
  finish_disk();
  // Leaders send on until they hear of it, and there is room for little of that.
  const bool has_room = full_ || store_.room_for(0).ok();
  if (!has_room && store_.room_for(0).error().code == Code::kDiskFull) watch_space();
  tick();
  settle();
  send();    // before the write: the leader's disk is not on the path
  submit();  // one write, one flush
  expire();
  if (!stop_deadline_) return;
  is_sealing_ = has_ended_all() || context_.now >= stop_deadline_->plus_ms(-kSealPatienceMs);
  if (is_sealing_) seal();
}

void Shard::update_cluster_time() {
  // Until the catalog lists this broker, it cannot know whether it is alone.
  const auto& brokers = catalog_.brokers();
  const size_t others = brokers.contains(self_.address.broker) ? brokers.size() - 1 : SIZE_MAX;
  context_.clock.update(context_.now, own_wall_ms_, others);
  context_.wall_ms = context_.clock.wall_ms();
}

// When all clocks are set at once, each looks wrong until the others' heartbeats arrive.
void Shard::watch_clock() {
  const int64_t skew_ms = context_.clock.skew_ms();
  if (skew_ms == 0) skewed_since_.reset();
  if (skew_ms != 0 && !skewed_since_) skewed_since_ = context_.now;
  const bool is_skewed = skewed_since_ && context_.now >= skewed_since_->plus_ms(kSkewLastsMs);
  metrics_.counters["clock_skew_ms"] = is_skewed ? static_cast<uint64_t>(std::abs(skew_ms)) : 0;
  if (std::exchange(is_skew_reported_, is_skewed) == is_skewed) return;
  if (!is_skewed) return context_.tell(events::kClockInSync, {});
  context_.tell(events::kClockSkew,
                {kv("ahead_ms", skew_ms), kv("limit_ms", config_.max_clock_skew_ms)});
}

void Shard::watch_copy() {
  if (copy_guard_.held() == 0) return;
  copy_guard_.tick();
  if (copy_guard_.held() == 0) context_.tell(events::kCopyVerified, {});
}

// Nothing more is taken, and so nothing promised.
void Shard::seal() {
  transport_.poll(net_events_);
  net_events_.clear();
  scrub_.look_for_deleted_files();
  finish_disk();
  submit();
  if (!store_.writing()) store_.seal();
  if (store_.lacks_journal() && context_.now >= stop_deadline_->plus_ms(kRescuePatienceMs)) {
    failure_ =
        Error{Code::kIo, "journal files were deleted, and no replacement could be written within " +
                             std::to_string(kRescuePatienceMs / 1000) +
                             " s: the next startup may not trust this data directory"};
  }
}

void Shard::receive() {
  run_backlog();
  transport_.poll(net_events_);
  for (NetEvent& event : net_events_) {
    if (event.kind == NetEvent::Kind::kMessage) {
      if (event.listener == ListenerKind::kPeer && event.incoming) on_peer(event);
      if (event.listener == ListenerKind::kClient && event.incoming) on_client(event);
      if (!event.incoming) {  // a peer refused what was said there
        auto reminder = wire::decode_peer_message(event.message.control);
        if (reminder.ok()) on_refusal(*reminder);
      }
    } else if (event.kind == NetEvent::Kind::kDown && !event.incoming) {
      if (auto broker = peers_.broker_of(event.link)) replicas_.disconnected(*broker);
    }
  }
  net_events_.clear();
}

void Shard::on_client(const NetEvent& event) {
  auto request = wire::decode_request(event.message.control);
  if (!request.ok()) {
    ++metrics_.counters["requests_malformed_total"];
    context_.fail({event.link, wire::request_id_of(event.message.control), {}},
                  request.error().code, request.error().text);
    return;
  }
  ReplyTo to{event.link, request->id, {}};
  request->deadline_ms = std::min(request->deadline_ms, kMostDeadlineMs);
  if (!request->cluster.is_nil() && request->cluster != context_.cluster) {
    // Who lost its disk knows no cluster for a moment: its clients go on with others.
    if (context_.cluster.is_nil()) {
      context_.fail(to, Code::kStale,
                    "this broker has not joined a cluster yet: try another broker");
      return;
    }
    context_.fail(to, Code::kWrongIdentity,
                  "this broker belongs to cluster " + context_.cluster.text() + ", not " +
                      request->cluster.text());
    return;
  }
  if (request->minimum_catalog_index > catalog_.applied().value) {
    context_.fail(to, Code::kStale,
                  "this broker's catalog is at index " + std::to_string(catalog_.applied().value) +
                      ", but the request needs " + std::to_string(request->minimum_catalog_index) +
                      ": retry");
    return;
  }
  on_request(to, *request, event.message.blobs);
}

void Shard::on_request(const ReplyTo& to, wire::Request& request,
                       const std::vector<Bytes>& frames) {
  ++metrics_.counters["requests_total"];
  bool may_be_blank = std::holds_alternative<wire::FoundRequest>(request.body) ||
                      std::holds_alternative<wire::StatusRequest>(request.body) ||
                      std::holds_alternative<wire::EventsRequest>(request.body);
  if (!may_be_blank && context_.founding != wire::FoundingState::kFounded) {
    context_.fail(to, Code::kBlank,
                  "broker " + std::to_string(self_.address.broker.value) +
                      " is not in a cluster yet; if the cluster is not initialized, run: strandlog "
                      "cluster init -s " +
                      self_.address.client_address + ",…");
    return;
  }
  if (!context_.outcast.empty() && !may_be_blank) {
    context_.fail(to, Code::kStale, context_.outcast + ": try another broker");
    return;
  }
  uint32_t deadline = request.deadline_ms;
  if (auto* produce = std::get_if<wire::ProduceRequest>(&request.body)) {
    if (produce->items.size() > wire::kMaxBlobFrames) {
      context_.fail(to, Code::kTooLarge,
                    "a request can name at most " + std::to_string(wire::kMaxBlobFrames) +
                        " batches; this one names " + std::to_string(produce->items.size()));
      return;
    }
    if (stop_deadline_ || !backlog_.takes_records()) {
      const std::string half = std::to_string(config_.max_deferred_bytes / 2);
      std::string text =
          stop_deadline_ ? "this broker is stopping and another broker will take over: retry"
                         : half + " bytes are waiting for the journal, which is the limit: retry";
      produce_.refuse(to, *produce, frames, {Code::kBusy, std::move(text), {}, {}});
      return;
    }
    backlog_.add(
        {to, context_.now.plus_ms(deadline), std::move(*produce), {}, std::nullopt, frames});
    run_backlog();
  } else if (auto* fetch = std::get_if<wire::FetchRequest>(&request.body)) {
    fetch_.handle(to, *fetch, deadline);
  } else if (auto* list = std::get_if<wire::ListOffsetsRequest>(&request.body)) {
    list_offsets_.handle(to, *list, deadline);
  } else if (auto* metadata = std::get_if<wire::MetadataRequest>(&request.body)) {
    admin_.handle(to, *metadata, deadline);
  } else if (auto* create = std::get_if<wire::CreateTopicRequest>(&request.body)) {
    keeper_.handle(to, *create, deadline);
  } else if (auto* alter = std::get_if<wire::AlterTopicRequest>(&request.body)) {
    keeper_.handle(to, *alter, deadline);
  } else if (auto* trim = std::get_if<wire::TrimRequest>(&request.body)) {
    retention_.handle(to, *trim);
  } else if (auto* remove = std::get_if<wire::DeleteTopicRequest>(&request.body)) {
    keeper_.handle(to, *remove, deadline);
  } else if (auto* heartbeat = std::get_if<wire::GroupHeartbeatRequest>(&request.body)) {
    groups_.handle(to, *heartbeat, deadline);
  } else if (auto* commit = std::get_if<wire::CommitOffsetsRequest>(&request.body)) {
    groups_.handle(to, *commit);
  } else if (auto* members = std::get_if<wire::DescribeGroupsRequest>(&request.body)) {
    groups_.handle(to, *members, deadline);
  } else if (auto* forget = std::get_if<wire::DeleteGroupRequest>(&request.body)) {
    groups_.handle(to, *forget);
  } else if (auto* number = std::get_if<wire::ProducerIdRequest>(&request.body)) {
    produce_.handle(to, *number);
  } else if (auto* describe = std::get_if<wire::DescribePartitionsRequest>(&request.body)) {
    admin_.handle(to, *describe);
  } else if (auto* status = std::get_if<wire::StatusRequest>(&request.body)) {
    admin_.handle(to, *status);
  } else if (auto* news = std::get_if<wire::EventsRequest>(&request.body)) {
    admin_.handle(to, *news);
  } else if (auto* want = std::get_if<wire::WantBrokerRequest>(&request.body)) {
    keeper_.handle(to, *want, deadline);
  } else if (auto* move = std::get_if<wire::MoveReplicaRequest>(&request.body)) {
    keeper_.handle(to, *move, deadline);
  } else if (auto* cancel = std::get_if<wire::CancelMoveRequest>(&request.body)) {
    keeper_.handle(to, *cancel, deadline);
  } else if (auto* write_off = std::get_if<wire::WriteOffRequest>(&request.body)) {
    keeper_.handle(to, *write_off, deadline);
  } else if (auto* transfer = std::get_if<wire::TransferLeaderRequest>(&request.body)) {
    transfers_.handle(to, *transfer, deadline);
  } else if (auto* found = std::get_if<wire::FoundRequest>(&request.body)) {
    founding_.handle(to, *found);
    join_cluster_if_founded();
  }
}

// A full disk is for whoever asks to answer; a full journal empties by itself. What is too late
// waits for nothing.
bool Shard::has_room_for(const Backlog::Item& next) const {
  if (next.produce && next.deadline <= context_.now) return true;
  if (next.produce && !produce_.has_time_left()) return false;
  if (next.append && next.frames.empty()) return true;  // only its place behind entries counts
  const bool goes_aside = next.is_settled && (replicas_.is_settled(*next.append, next.frames) ||
                                              store_.settles(next.append->to));
  if (goes_aside ? !store_.may_settle() : store_.full()) return false;
  auto room = next.append ? store_.room_to_follow(next.bytes()) : store_.room_for(next.bytes());
  return room.ok() || room.error().code != Code::kBusy;
}

void Shard::run_backlog() {
  const auto has_room = [this](const Backlog::Item& item) { return has_room_for(item); };
  while (auto next = backlog_.next(has_room)) {
    if (next->append) {
      // Its leader may have lost its leadership since, or another process speak for it.
      bool late = replicas_.is_late(next->from, next->boot, next->leaderships_lost);
      next->append->quiet = next->append->quiet && !late;
      replicas_.receive(next->from, *next->append, next->frames);
    }
    if (!next->produce) continue;
    if (next->deadline > context_.now) {
      produce_.handle(next->to, *next->produce, next->deadline, next->frames);
    } else {
      std::string text = "the journal had no space before the request's deadline: retry";
      produce_.refuse(next->to, *next->produce, next->frames,
                      {Code::kBusy, std::move(text), {}, {}});
    }
  }
}

void Shard::finish_disk() {
  store_.poll(store_events_);
  for (const store::StoreEvent& event : store_events_) {
    if (const auto* durable = std::get_if<store::RoundDurable>(&event)) {
      metrics_.histograms["journal_write_us"].add(static_cast<uint64_t>(
          context_.now.us - patience_.owes_round_since().value_or(context_.now).us));
      if (!durable->touched.empty()) worth_telling_ = durable->round;
      replicas_.on_durable(*durable);
      founding_.on_durable();
    } else if (const auto* read = std::get_if<store::ReadDone>(&event)) {
      uint64_t owner = ticket_owner(read->ticket);
      if (owner == kSendTickets) replicas_.on_read(*read);
      if (owner == kFetchTickets) fetch_.on_read(*read);
      if (owner == kCatalogTickets) keeper_.on_read(*read);
      if (owner == kScrubTickets) scrub_.on_read(*read);
      if (owner == kGroupTickets) groups_.on_read(*read);
      if (owner == kMendTickets) mending_.on_read(*read);
      if (owner == kListTickets) list_offsets_.on_read(*read);
    } else if (const auto* damaged = std::get_if<store::EntriesDamaged>(&event)) {
      on_damage(*damaged);
    } else if (const auto* header = std::get_if<store::HeaderDamaged>(&event)) {
      context_.tell_of(header->uid, events::kHeaderDamaged,
                       {kv("mended", header->is_mended ? "yes" : "no"), kv("why", header->what)});
    } else if (const auto* fault = std::get_if<store::ReplicaFault>(&event)) {
      context_.tell_of(fault->uid, events::kReplicaFaulty, {kv("why", fault->what)});
      replicas_.on_fault(fault->uid, fault->what);
    } else if (const auto* failed = std::get_if<store::StoreFailed>(&event)) {
      failure_ = failed->error;
    }
  }
  store_events_.clear();
}

void Shard::tick() {
  // After a pause one tick stands for all that were missed: what piled up in the sockets is
  // read before anybody's silence is held against them.
  bool is_due = context_.now >= next_tick_;
  if (is_due) next_tick_ = context_.now.plus_ms(config_.tick_ms);
  if (!context_.outcast.empty()) return;  // it campaigns for nothing and reports nothing
  if (is_due) {
    if (catalog_.written_off().contains(self_.address.store)) {
      failure_ = Error{
          Code::kStale,
          "a forced recovery declared this data directory lost; the cluster continued without it"};
    }
    replicas_.tick();
    look_for_silent_brokers();
    watch_space();
    watch_clock();
    watch_copy();
    if (!is_active(self_.address.broker) || !context_.unsupported_entry.empty()) drain();
    if (full_) give_way_to_space();
    transfers_.tick();
  }
  watch_disk();
  if (stop_deadline_) hand_over();
  keeper_.tick(peers_);
  retention_.tick();
  scrub_.tick();
  cut_logs_.tick();
  mending_.tick();
  groups_.tick();
  give_way();
}

// One that can still write but not read may be elected again: act() sees to that.
void Shard::watch_disk() {
  patience_.look(context_.now, store_.disk_lanes());
  bool over = patience_.is_over(context_.now) && !is_mutant(Mutant::kStuckDiskKeepsLeading);
  bool news = over && !stalled_;
  stalled_ = over;
  if (!news) return;
  replicas_.step_down_all();
  mark<"broker: a stalled disk gives up leaderships">();
  ++metrics_.counters["disk_stalls_total"];
  context_.tell(events::kDiskStalled, {kv("limit_ms", config_.disk_stall_ms)});
}

void Shard::settle() {
  // Acting on an event may decide more; the commit and term rules bound how often.
  for (auto events = replicas_.settle(context_.now); !events.empty();
       events = replicas_.settle(context_.now)) {
    for (const ReplicaEvent& event : events) act(event);
  }
}

void Shard::act(const ReplicaEvent& event) {
  using Kind = ReplicaEvent::Kind;
  const Replica* acts = replicas_.find(event.uid);
  bool catalog = keeper_.begun() && acts && acts->spec.group == keeper_.group();
  switch (event.kind) {
    case Kind::kCommitted:
    case Kind::kDurable:
      if (acts) produce_.advanced(*acts);
      if (event.kind == Kind::kCommitted) fetch_.advanced(event.uid);
      if (event.kind == Kind::kCommitted && acts) groups_.advanced(*acts);
      if (catalog) keeper_.advanced();
      break;
    case Kind::kLeads:
      ++metrics_.counters["elections_won_total"];
      if (stalled_) replicas_.step_down(event.uid);  // its disk still does not answer
      announce_leader(event.uid);
      break;
    case Kind::kLostLeadership:
      produce_.lost_leadership(event.uid);
      groups_.lost_leadership(event.uid);
      fetch_.advanced(event.uid);
      if (catalog) keeper_.lost_leadership();
      announce_leader(event.uid);
      break;
    case Kind::kLeaderChanged:
      announce_leader(event.uid);
      break;
    case Kind::kReadReady:
      fetch_.on_read_index(event.read);
      list_offsets_.on_read_index(event.read);
      produce_.on_read_index(event.read);
      groups_.on_read_index(event.read);
      keeper_.on_read_index(event.read);
      break;
  }
}

void Shard::send() {
  announce_again();
  if (!notices_.empty()) peers_.leaders(std::exchange(notices_, {}));
  keep_remembered_stores();
  Peers::Announcement announcement;
  announcement.cluster = context_.cluster;
  announcement.durable_round = worth_telling_;
  announcement.leaderships_lost = replicas_.leaderships_lost();
  announcement.founding = context_.founding;
  announcement.clocks = context_.clock.reading();
  if (context_.founding == wire::FoundingState::kFounded)
    announcement.document = founding_.document();
  announcement.waits = context_.now < context_.waits_until;
  if (!announcement.waits) announcement.registration = keeper_.registration();
  announcement.outcast = !context_.outcast.empty();
  announcement.full = full_;
  announcement.crowded = context_.crowded_brokers.contains(self_.address.broker);
  announcement.longest_log = context_.longest_logs[self_.address.broker];
  for (Uid uid : replicas_.faulty()) {
    if (announcement.faulty.size() < kMostFaultyTold) announcement.faulty.push_back(uid);
  }
  for (const auto& entries : replicas_.damaged()) {
    if (announcement.damaged.size() < kMostFaultyTold) announcement.damaged.push_back(entries);
  }
  announcement.lacking = cut_logs_.lacking(kMostFaultyTold);
  peers_.flush(context_.now, config_.heartbeat_ms, announcement);
  told_dropped_ = peers_.dropped();
  told_deferred_ = backlog_.bytes();
}

// A new boot at once; durable rounds at most once a second, and not while a round is being written:
// one that waits for space may wait for hours, and notes would pile up behind it. What is kept here
// is not worth telling the others, or each note would be answered by theirs for ever.
void Shard::keep_remembered_stores() {
  Peers::Changed changed = peers_.take_remembered_changed();
  rounds_to_keep_ |= changed == Peers::Changed::kRounds;
  bool due = rounds_to_keep_ && !store_.writing() && context_.now >= keep_rounds_at_;
  if (changed != Peers::Changed::kBoot && !due) return;
  store_.put_reminder(kRememberedNote, wire::encode(peers_.remembered()));
  rounds_to_keep_ = false;
  keep_rounds_at_ = context_.now.plus_ms(kKeepRoundsMs);
}

ClusterId Shard::cluster() const { return founding_.is_durable() ? context_.cluster : ClusterId{}; }

void Shard::submit() {
  if (store_.dirty() && !store_.writing()) store_.submit();
  patience_.look(context_.now, store_.disk_lanes());
}

void Shard::expire() {
  produce_.expire();
  fetch_.expire();
  list_offsets_.expire();
}

void Shard::begin_stop() {
  if (stop_deadline_) return;
  stop_deadline_ = clock_.now().plus_ms(kStopPatienceMs);
  LOG(kInfo, "stopping: transferring leaderships");
}

bool Shard::stopped() const {
  if (!stop_deadline_ || store_.lacks_journal()) return false;
  return context_.now >= *stop_deadline_ || (is_sealing_ && !store_.writing());
}

bool Shard::has_ended_all() const {
  bool leads =
      std::any_of(replicas_.all().begin(), replicas_.all().end(), [this](const auto& entry) {
        const Replica& replica = entry.second;
        if (!replica.leads()) return false;
        for (const auto& member : replica.group->membership().voters) {
          if (member.broker != self_.address.broker && replicas_.alive(member.broker)) return true;
        }
        return false;  // nobody to hand it to
      });
  return !leads && !store_.dirty() && !store_.writing() && produce_.waiting() == 0;
}

Time Shard::next_deadline() const {
  if (is_sealing_) return context_.now.plus_ms(config_.tick_ms);  // or the disk wakes it
  Time next = std::min({next_tick_, produce_.next_deadline(), fetch_.next_deadline(),
                        list_offsets_.next_deadline()});
  const auto has_room = [this](const Backlog::Item& item) { return has_room_for(item); };
  if (backlog_.has_next(has_room)) next = context_.now;
  if (store_.dirty() && !store_.writing()) next = context_.now;
  if (auto send = replicas_.next_send()) next = std::min(next, *send);
  return next;
}

}  // namespace strandlog::broker
