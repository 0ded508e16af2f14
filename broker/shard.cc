// The loop is a table of contents.
#include "broker/shard.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "broker/view/cluster_time.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kStopPatienceMs = 3000;
constexpr int64_t kSealPatienceMs = 500;       // the last of them
constexpr int64_t kRescuePatienceMs = 30'000;  // more, where all that is stored is at stake
constexpr size_t kMostFaultyTold = 1000;
constexpr uint32_t kInternalRequestMs = 5000;
}  // namespace

Shard::Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random,
             store::Store& store, store::StateStore& state, Transport& transport, Events& told,
             KafkaPort kafka_port, Worker* worker)
    : config_(config),
      self_(std::move(self)),
      clock_(clock),
      random_(random),
      store_(store),
      state_store_(state),
      transport_(transport),
      events_(told),
      worker_(worker),
      kafka_listener_(kafka_backend_, kafka_port) {}

Result<std::unique_ptr<Shard>> Shard::open(const BrokerConfig& config, StoreId store_id,
                                           Clock& clock, Random& random, store::Store& store,
                                           store::StateStore& state_store, Transport& transport,
                                           Events& told, KafkaPort kafka_port, Worker* worker) {
  Self self{{config.id, store_id, config.advertise, config.advertise_peer},
            store.boot_epoch(),
            store.boot_id(),
            {kVersion, config.supported_feature_level,
             std::min(config.supported_feature_level, config.max_feature_level),
             config.kafka.advertise, config.rack}};
  std::unique_ptr<Shard> shard(new Shard(config, self, clock, random, store, state_store, transport,
                                         told, kafka_port, worker));
  shard->turn_.now = clock.now();
  shard->turn_.wall_ms = clock.wall_ms();
  shard->next_tick_ = shard->turn_.now;
  shard->worth_telling_ = store.durable();
  if (!shard->founding_.restore()) {
    return Error{Code::kCorruption, "the bootstrap document in the journal cannot be read"};
  }
  TRY(shard->gate_.restore());
  for (const auto& [uid, state] : store.replicas()) {
    if (state.life == store::Life::kDead) continue;
    shard->replicas_.open(uid, state.life == store::Life::kLive);
    if (state.fault) {
      shard->reporter_.tell_of(uid, events::kReplicaFaulty, {kv("why", *state.fault)});
    } else if (state.is_short()) {
      shard->reporter_.tell_of(uid, events::kLogCut,
                               {kv("ends", state.last), kv("ended", state.had.last)});
    }
  }
  if (config.is_unverified_copy && !shard->replicas_.all().empty()) {
    shard->reporter_.tell(events::kDirectoryCopied,
                          {kv("replicas", shard->replicas_.all().size())});
    shard->copy_guard_.hold_all();
  }
  if (config.found_alone) shard->founding_.found_alone();
  for (const std::string& seed : config.seeds) shard->peers_.add_seed(seed);
  shard->control_.join_if_founded(shard->founding_);
  if (shard->broker_state_.founding == wire::FoundingState::kBlank) {
    shard->reporter_.tell(events::kBlank, {kv("broker", config.id), kv("listen", config.advertise),
                                           kv("seeds", config.seeds.size())});
  }
  return shard;
}

void Shard::run_once() {
  turn_.now = clock_.now();  // read once: time stands still inside a turn
  turn_.own_wall_ms = clock_.wall_ms();
  update_cluster_time(turn_, catalog_, self_.address.broker);
  if (is_sealing_) return seal();
  receive();
  finish_disk();
  // Leaders send on until they hear of it, and there is room for little of that.
  const bool has_room = machine_.is_full() || store_.room_for(0).ok();
  if (!has_room && store_.room_for(0).error().code == Code::kDiskFull) {
    machine_.watch_space(retention_.is_near_budget());
  }
  tick();
  settle();
  time_lookups_.run();
  compactor_.run();
  run_transactions();
  kafka_listener_.respond();
  run_transactions();
  settle();  // a Kafka request may have gone on to its next step
  send();    // before the write: the leader's disk is not on the path
  submit();  // one write, one flush
  expire();
  if (!stop_deadline_) return;
  is_sealing_ = has_ended_all() || turn_.now >= stop_deadline_->plus_ms(-kSealPatienceMs);
  if (is_sealing_) seal();
}

void Shard::watch_copy() {
  if (copy_guard_.held() == 0) return;
  copy_guard_.tick();
  if (copy_guard_.held() == 0) reporter_.tell(events::kCopyVerified, {});
}

// Nothing more is taken, and so nothing promised.
void Shard::seal() {
  transport_.poll(net_events_);
  net_events_.clear();
  scrub_.look_for_deleted_files();
  finish_disk();
  submit();
  if (!store_.writing()) store_.seal();
  if (store_.lacks_journal() && turn_.now >= stop_deadline_->plus_ms(kRescuePatienceMs)) {
    broker_state_.failure =
        Error{Code::kIo, "journal files were deleted, and no replacement could be written within " +
                             std::to_string(kRescuePatienceMs / 1000) +
                             " s: the next startup may not trust this data directory"};
  }
}

void Shard::receive() {
  appends_.run();
  transport_.poll(net_events_);
  for (const NetEvent& event : net_events_) {
    if (!event.incoming || event.listener == ListenerKind::kPeer) {
      peer_listener_.on_event(event);
    } else if (event.kind == NetEvent::Kind::kMessage) {
      native_listener_.on_message(event);
    }
  }
  net_events_.clear();
  kafka_listener_.receive();
}

void Shard::finish_disk() {
  store_.poll(store_events_);
  for (const store::StoreEvent& event : store_events_) {
    if (const auto* durable = std::get_if<store::RoundDurable>(&event)) {
      metrics_.histograms["journal_write_us"].add(
          static_cast<uint64_t>(turn_.now.us - machine_.writing_since().value_or(turn_.now).us));
      if (!durable->touched.empty()) worth_telling_ = durable->round;
      replicas_.on_durable(*durable);
      founding_.on_durable();
    } else if (const auto* read = std::get_if<store::ReadDone>(&event)) {
      on_read(*read);
    } else if (const auto* damaged = std::get_if<store::EntriesDamaged>(&event)) {
      on_damage(*damaged);
    } else if (const auto* header = std::get_if<store::HeaderDamaged>(&event)) {
      reporter_.tell_of(header->uid, events::kHeaderDamaged,
                        {kv("mended", header->is_mended ? "yes" : "no"), kv("why", header->what)});
    } else if (const auto* fault = std::get_if<store::ReplicaFault>(&event)) {
      reporter_.tell_of(fault->uid, events::kReplicaFaulty, {kv("why", fault->what)});
      replicas_.on_fault(fault->uid, fault->what);
    } else if (const auto* failed = std::get_if<store::StoreFailed>(&event)) {
      broker_state_.failure = failed->error;
    }
  }
  store_events_.clear();
}

void Shard::on_read(const store::ReadDone& event) {
  uint64_t owner = ticket_owner(event.ticket);
  if (owner == kSendTickets) replicas_.on_read(event);
  if (owner == kFetchTickets) fetch_.on_read(event);
  if (owner == kCatalogTickets) control_.on_read(event);
  if (owner == kScrubTickets) scrub_.on_read(event);
  if (owner == kGroupTickets) logs_.on_read(event);
  if (owner == kMendTickets) mending_.on_read(event);
  if (owner == kListTickets) list_offsets_.on_read(event);
  if (owner == kTimeTickets) time_lookups_.on_read(event);
  if (owner == kCompactionTickets) compactor_.on_read(event);
}

// Another replica has what this one cannot read any more; where all are damaged, each in another
// place, they take turns. It is made anew meanwhile.
void Shard::on_damage(const store::EntriesDamaged& event) {
  if (replicas_.on_damage(event)) {
    reporter_.tell_of(event.uid, events::kEntriesDamaged, {kv("why", event.what)});
  }
  if (event.is_unreadable) mending_.leave(event.uid, event.entries.first);
  Replica* replica = replicas_.find(event.uid);
  const Index first = event.entries.first;
  const bool serves = replica && replica->group;
  const bool has_heir = serves && !health_.behind_lost(*replica, first);
  // Who is made anew lacks it, too, and has all the rest.
  const bool is_one = event.entries.end == first.plus(1) && !event.is_unreadable;
  if (serves && is_one && health_.is_rotten_everywhere(*replica, first)) {
    replica->lost.insert(first);
  }
  if (has_heir) policy_.on_unreadable(event.uid);
  policy_.give_way();
}

void Shard::tick() {
  // After a pause one tick stands for all that were missed: what piled up in the sockets is
  // read before anybody's silence is held against them.
  bool is_due = turn_.now >= next_tick_;
  if (is_due) next_tick_ = turn_.now.plus_ms(config_.tick_ms);
  if (!broker_state_.outcast.empty()) return;  // it campaigns for nothing and reports nothing
  if (is_due) {
    if (catalog_.written_off().contains(self_.address.store)) {
      broker_state_.failure = Error{
          Code::kStale,
          "a forced recovery declared this data directory lost; the cluster continued without it"};
    }
    replicas_.tick();
    health_.watch_brokers(turn_.now);
    gate_.look_for_silent_brokers();
    machine_.watch_space(retention_.is_near_budget());
    machine_.watch_clock();
    watch_copy();
    if (catalog_.wanted(self_.address.broker) != wire::Wanted::kActive ||
        !broker_state_.unsupported_entry.empty()) {
      policy_.drain();
    }
    if (machine_.is_full()) policy_.give_way_to_space();
    transfers_.tick();
    time_index_.tick();
    transactions_.tick();
    forwarder_.expire();
  }
  machine_.watch_disk();
  if (stop_deadline_) policy_.hand_over();
  control_.tick();
  for (OutgoingRequest& request : control_.take_requests()) send_own(std::move(request));
  retention_.tick();
  scrub_.tick();
  cut_logs_.tick();
  mending_.tick();
  logs_.tick();
  groups_.tick();
  policy_.give_way();
}

void Shard::settle() {
  // Acting on an event may decide more; the commit and term rules bound how often.
  for (auto events = replicas_.settle(turn_.now); !events.empty();
       events = replicas_.settle(turn_.now)) {
    for (const ReplicaEvent& event : events) act(event);
  }
}

// A request to this broker may get its response at once, and lead to the next one.
void Shard::run_transactions() {
  for (;;) {
    transactions_.run();
    transaction_gate_.run();
    if (outbox_.empty()) return;
    for (OutgoingRequest& request : std::exchange(outbox_, {})) send_own(std::move(request));
  }
}

void Shard::send_own(OutgoingRequest request) {
  InternalClient::Callback done;
  if (request.done) {
    done = [inner = std::move(request.done)](Outcome<wire::AnswerBody> outcome) {
      inner({std::move(outcome.error), std::move(outcome.answer)});
    };
  }
  internal_client_.send(Principal::broker(), request.broker, std::move(request.body),
                        kInternalRequestMs, std::move(done));
}

void Shard::act(const ReplicaEvent& event) {
  using Kind = ReplicaEvent::Kind;
  const Replica* acts = replicas_.find(event.uid);
  bool catalog =
      control_.follower().begun() && acts && acts->spec.group == control_.follower().group();
  switch (event.kind) {
    case Kind::kCommitted:
    case Kind::kDurable:
      if (acts) produce_.advanced(*acts);
      if (event.kind == Kind::kCommitted) fetch_.advanced(event.uid);
      if (event.kind == Kind::kCommitted) time_index_.advanced(event.uid);
      if (acts) logs_.advanced(*acts);
      if (catalog) control_.advanced();
      break;
    case Kind::kLeads:
      ++metrics_.counters["elections_won_total"];
      if (machine_.is_stalled()) replicas_.step_down(event.uid);  // its disk still does not answer
      announcer_.announce_leader(event.uid);
      compactor_.on_elected(event.uid);
      if (acts && acts->spec.topic_name == wire::kGroupsTopic)
        kafka_backend_.late_requests().on_elected(acts->spec.partition);
      break;
    case Kind::kLostLeadership:
      produce_.lost_leadership(event.uid);
      logs_.lost_leadership(event.uid);
      fetch_.advanced(event.uid);
      if (catalog) control_.lost_leadership();
      announcer_.announce_leader(event.uid);
      break;
    case Kind::kLeaderChanged:
      announcer_.announce_leader(event.uid);
      break;
    case Kind::kReadReady:
      fetch_.on_read_index(event.read);
      list_offsets_.on_read_index(event.read);
      produce_.on_read_index(event.read);
      groups_.on_read_index(event.read);
      control_.on_read_index(event.read);
      break;
  }
}

void Shard::send() {
  space_.update();
  announcer_.flush();
  gate_.keep_remembered_stores();
  Peers::Announcement announcement;
  announcement.cluster = broker_state_.cluster;
  announcement.durable_round = worth_telling_;
  announcement.leaderships_lost = replicas_.leaderships_lost();
  announcement.founding = broker_state_.founding;
  announcement.clocks = turn_.clock.reading();
  if (broker_state_.founding == wire::FoundingState::kFounded)
    announcement.document = founding_.document();
  announcement.waits = turn_.now < broker_state_.waits_until;
  if (!announcement.waits) announcement.registration = control_.follower().registration();
  broker_state_.is_registered = control_.follower().begun() && !control_.follower().registration();
  announcement.outcast = !broker_state_.outcast.empty();
  announcement.catalog = control_.report();
  announcement.full = machine_.is_full();
  announcement.crowded = health_.is_crowded(self_.address.broker);
  announcement.longest_log = health_.longest_log(self_.address.broker);
  announcement.space = health_.space(self_.address.broker);
  for (Uid uid : replicas_.faulty()) {
    if (announcement.faulty.size() < kMostFaultyTold) announcement.faulty.push_back(uid);
  }
  for (const auto& entries : replicas_.damaged()) {
    if (announcement.damaged.size() < kMostFaultyTold) announcement.damaged.push_back(entries);
  }
  announcement.lacking = cut_logs_.lacking(kMostFaultyTold);
  peers_.flush(turn_.now, config_.heartbeat_ms, announcement);
  told_dropped_ = peers_.dropped();
  told_deferred_ = appends_.bytes();
}

ClusterId Shard::cluster() const {
  return founding_.is_durable() ? broker_state_.cluster : ClusterId{};
}

// A leader repeats that it leads, and knows within a second when no majority hears it any more.
bool Shard::is_led_everywhere() const {
  std::set<GroupId> led_here;
  for (const auto& [uid, replica] : replicas_.all()) {
    if (replica.leads()) led_here.insert(replica.spec.group);
  }
  auto is_led = [&](const GroupId& group) {
    const bool was_heard =
        leaders_.heard_at(group) >=
        turn_.now.plus_ms(-2 * LeaderAnnouncer::repeat_ms(leaders_.all().size()));
    return led_here.contains(group) || (was_heard && locator_.leader_of(group) != nullptr);
  };
  const CatalogFollower& follower = control_.follower();
  const bool knows_all = follower.begun() && !follower.registration() && is_led(follower.group());
  if (!knows_all || !broker_state_.outcast.empty() || !catalog_.written_off().empty()) return false;
  if (!replicas_.damaged().empty()) return false;
  for (const auto& [broker, damaged] : health_.damaged_elsewhere()) {
    if (!damaged.empty() && catalog_.brokers().contains(broker)) return false;
  }
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const auto& partition : topic.partitions) {
      if (!is_led(partition.group)) return false;
    }
  }
  return true;
}

bool Shard::has_all_copies() const {
  if (!catalog_.moving().empty()) return false;
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const auto& partition : topic.partitions) {
      const auto& replicas = partition.replicas;
      if (std::any_of(replicas.begin(), replicas.end(),
                      [this](const auto& replica) { return catalog_.is_lost(replica); })) {
        return false;
      }
    }
  }
  return true;
}

void Shard::submit() {
  if (store_.dirty() && !store_.writing()) store_.submit();
  machine_.note_disk_work();
}

void Shard::expire() {
  produce_.expire();
  fetch_.expire();
  list_offsets_.expire();
}

void Shard::begin_stop() {
  if (stop_deadline_) return;
  stop_deadline_ = clock_.now().plus_ms(kStopPatienceMs);
  broker_state_.is_stopping = true;
  LOG(kInfo, "stopping: transferring leaderships");
}

bool Shard::stopped() const {
  if (!stop_deadline_ || store_.lacks_journal()) return false;
  return turn_.now >= *stop_deadline_ || (is_sealing_ && !store_.writing());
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
  if (is_sealing_) return turn_.now.plus_ms(config_.tick_ms);  // or the disk wakes it
  Time next = std::min({next_tick_, produce_.next_deadline(), fetch_.next_deadline(),
                        list_offsets_.next_deadline(), kafka_listener_.next_deadline(),
                        compactor_.next_deadline()});
  if (transactions_.is_ready() || transaction_gate_.is_ready()) next = turn_.now;
  if (appends_.is_ready() || time_lookups_.is_ready() || store_.is_ready()) next = turn_.now;
  if (store_.dirty() && !store_.writing()) next = turn_.now;
  if (auto send = replicas_.next_send()) next = std::min(next, *send);
  return next;
}

}  // namespace strandlog::broker
