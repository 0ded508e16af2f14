// The loop is a table of contents.
#include "broker/shard.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "broker/api/coordinators.h"
#include "broker/api/partition_services.h"
#include "broker/common/counters.h"
#include "broker/controller/cluster_services.h"
#include "broker/listeners.h"
#include "broker/repair/repair_services.h"
#include "broker/view/cluster_time.h"
#include "broker/view/repairs.h"
#include "broker/view/topic_expiry.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kStopPatienceMs = 3000;
constexpr int64_t kSealPatienceMs = 500;       // the last of them
constexpr int64_t kRescuePatienceMs = 30'000;  // more, where all that is stored is at stake
constexpr int64_t kRecordProgressMs = 1000;
constexpr size_t kMostFaultyTold = 1000;
}  // namespace

Shard::Shard(const BrokerConfig& config, Self self, Clock& clock, Random& random,
             store::Store& store, store::StateStore& state, Transport& transport, Events& told,
             KafkaPort kafka_port, Worker* worker, JobPool* pool, store::ObjectStore* objects,
             SourceNetwork* sources)
    : config_(config),
      self_(std::move(self)),
      clock_(clock),
      random_(random),
      store_(store),
      state_store_(state),
      transport_(transport),
      events_(told),
      cluster_(std::make_unique<ClusterServices>(context_)),
      partitions_(std::make_unique<PartitionServices>(context_, space_, worker, pool, objects)),
      repair_(std::make_unique<RepairServices>(context_)),
      coordinators_(std::make_unique<Coordinators>(context_, *partitions_, objects, sources)),
      listeners_(std::make_unique<Listeners>(context_, Listeners::Ports{transport, kafka_port},
                                             security_, events_, *cluster_, *partitions_,
                                             *coordinators_, *repair_)),
      services_{cluster_.get(),
                partitions_.get(),
                repair_.get(),
                coordinators_.get(),
                coordinators_->backups.get(),
                coordinators_->links.get(),
                listeners_.get()},
      catalog_services_{cluster_.get(), repair_.get(), listeners_.get()} {
  follow_topic_expiry(replicas_.trim_gate(), catalog_, config_, turn_, broker_state_);
  lifetimes_.follow_lifetimes(config_);
}

Shard::~Shard() = default;

Result<std::unique_ptr<Shard>> Shard::open(const BrokerConfig& config, StoreId store_id,
                                           Clock& clock, Random& random, store::Store& store,
                                           store::StateStore& state_store, Transport& transport,
                                           Events& told, KafkaPort kafka_port, Worker* worker,
                                           JobPool* pool, store::ObjectStore* objects,
                                           SourceNetwork* sources) {
  Self self{{config.id, store_id, config.advertise, config.advertise_peer},
            store.boot_epoch(),
            store.boot_id(),
            {kVersion,
             config.supported_feature_level,
             std::min(config.supported_feature_level, config.max_feature_level),
             {},
             config.rack}};
  for (const KafkaEndpoint& listener : config.kafka.listeners) {
    if (self.software.kafka_address.empty()) self.software.kafka_address = listener.advertise;
    if (!listener.name.empty()) self.software.kafka_listeners[listener.name] = listener.advertise;
  }
  std::unique_ptr<Shard> shard(new Shard(config, self, clock, random, store, state_store, transport,
                                         told, kafka_port, worker, pool, objects, sources));
  shard->turn_.now = clock.now();
  shard->turn_.wall_ms = clock.wall_ms();
  shard->next_tick_ = shard->turn_.now;
  shard->worth_telling_ = store.durable();
  if (!shard->cluster_->founding.restore()) {
    return Error{Code::kCorruption, "the bootstrap document in the journal cannot be read"};
  }
  TRY(shard->listeners_->gate.restore());
  if (!store.journal_damage().empty())
    shard->reporter_.tell(events::kJournalCorrupt, {kv("why", store.journal_damage())});
  for (const auto& [uid, state] : store.replicas()) {
    if (state.life == store::Life::kDead) continue;
    shard->replicas_.open(uid, state.life == store::Life::kLive);
    if (state.fault) {
      shard->reporter_.tell_of(uid, events::kReplicaFaulty, {kv("why", *state.fault)});
    } else if (state.is_short()) {
      const bool is_known = state.had.last != store::kUnknownEnd;
      shard->reporter_.tell_of(
          uid, events::kLogCut,
          {kv("ends", state.last),
           kv("ended", is_known ? std::to_string(state.had.last.value) : "unknown")});
    }
  }
  if (config.is_unverified_copy && !shard->replicas_.all().empty()) {
    shard->reporter_.tell(events::kDirectoryCopied,
                          {kv("replicas", shard->replicas_.all().size())});
    shard->cluster_->copy_guard.hold_all();
  }
  if (config.found_alone) shard->cluster_->founding.found_alone();
  for (const std::string& seed : config.seeds) shard->peers_.add_seed(seed);
  shard->cluster_->control.join_if_founded(shard->cluster_->founding);
  shard->listeners_->gate.watch_seeds();
  if (shard->broker_state_.founding == wire::FoundingState::kBlank) {
    shard->reporter_.tell(events::kBlank, {kv("broker", config.id), kv("listen", config.advertise),
                                           kv("seeds", config.seeds.size())});
  }
  return shard;
}

void Shard::run_once() {
  turn_.now = clock_.now();  // read once: time stands still inside a turn
  turn_.own_wall_ms = clock_.wall_ms();
  update_cluster_time(turn_, catalog_, config_);
  replicas_.set_append_time(turn_.append_ms());
  if (is_sealing_) return seal();
  receive();
  finish_disk();
  // Leaders send on until they hear of it, and there is room for little of that.
  const bool has_room = cluster_->machine.is_full() || store_.room_for(0).ok();
  if (!has_room && store_.room_for(0).error().code == Code::kDiskFull) watch_space();
  tick();
  settle();
  for (Service* service : services_) service->run();
  do {  // a request to this broker may get its response at once, and lead to the next one
    scheduler_.run(turn_.now);
    for (Service* service : services_) service->resume();
  } while (client_.exchange());
  settle();  // a Kafka request may have gone on to its next step
  send();    // before the write: the leader's disk is not on the path
  submit();  // one write, one flush
  for (Service* service : services_) service->expire();
  if (!stop_deadline_) return;
  is_sealing_ = has_ended_all() || turn_.now >= stop_deadline_->plus_ms(-kSealPatienceMs);
  if (is_sealing_) seal();
}

void Shard::watch_space() {
  cluster_->machine.watch_space(partitions_->retention.is_near_budget());
}

// Nothing more is taken, and so nothing promised. The last checkpoint can take seconds, so clients
// are told to go elsewhere.
void Shard::seal() {
  transport_.poll(net_events_);
  for (const NetEvent& event : net_events_) {
    if (event.incoming && event.listener == ListenerKind::kClient &&
        event.kind == NetEvent::Kind::kMessage)
      listeners_->native.refuse(event, Code::kBusy, "this broker is stopping: retry");
  }
  net_events_.clear();
  listeners_->kafka.close_all();
  repair_->scrub.look_for_deleted_files();
  finish_disk();
  is_wound_down_ = is_wound_down_ || turn_.now >= stop_deadline_->plus_ms(-kSealPatienceMs) ||
                   store_.wind_down();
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
  partitions_->appends.run();
  transport_.poll(net_events_);
  for (const NetEvent& event : net_events_) {
    if (!event.incoming || event.listener == ListenerKind::kPeer) {
      listeners_->peer.on_event(event);
    } else if (event.kind == NetEvent::Kind::kMessage) {
      listeners_->native.on_message(event);
    }
  }
  net_events_.clear();
  listeners_->kafka.receive();
}

void Shard::finish_disk() {
  store_.poll(store_events_);
  for (const store::StoreEvent& event : store_events_) {
    if (const auto* durable = std::get_if<store::RoundDurable>(&event)) {
      journal_write_us_.add(static_cast<uint64_t>(
          turn_.now.us - cluster_->machine.writing_since().value_or(turn_.now).us));
      if (!durable->touched.empty()) worth_telling_ = durable->round;
      replicas_.on_durable(*durable);
      cluster_->founding.on_durable();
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
  if (replicas_.on_read(event)) return;
  for (Service* service : services_) service->on_read(event);
}

// Another replica has what this one cannot read any more; where all are damaged, each in another
// place, they take turns. It is made anew meanwhile.
void Shard::on_damage(const store::EntriesDamaged& event) {
  if (replicas_.on_damage(event)) {
    reporter_.tell_of(event.uid, events::kEntriesDamaged, {kv("why", event.what)});
  }
  if (event.is_unreadable) repair_->mending.leave(event.uid, event.entries.first);
  Replica* replica = replicas_.find(event.uid);
  const Index first = event.entries.first;
  const bool serves = replica && replica->group;
  const auto is_elsewhere = [&] {
    return std::ranges::any_of(replica->group->status().peers,
                               [&](const auto& peer) { return peer.match >= first; });
  };
  const bool is_irreplaceable =
      serves && first > replica->commit && replica->has_forced(first) && !is_elsewhere();
  const bool has_heir = serves && !is_irreplaceable && !health_.behind_lost(*replica, first);
  // Who is made anew lacks it, too, and has all the rest.
  const bool is_one = event.entries.end == first.plus(1) && !event.is_unreadable;
  if (serves && is_one && health_.is_rotten_everywhere(*replica, first)) {
    replica->lost.insert(first);
  }
  if (has_heir) cluster_->policy.on_unreadable(event.uid);
  cluster_->policy.give_way();
}

void Shard::tick() {
  // After a pause one tick stands for all that were missed: what piled up in the sockets is
  // read before anybody's silence is held against them.
  bool is_due = turn_.now >= next_tick_;
  if (is_due) next_tick_ = turn_.now.plus_ms(config_.tick_ms);
  if (is_due && turn_.now >= next_progress_record_ && !stop_deadline_) {
    next_progress_record_ = turn_.now.plus_ms(kRecordProgressMs);
    store_.record_progress();
    if (store_.figures().is_end_unrecorded != 0)
      conditions().raise(condition_kind("journal-end-unrecorded"),
                         "cannot write END or METADATA, so a corrupt journal could go unnoticed");
  }
  if (!broker_state_.outcast.empty()) return;  // it campaigns for nothing and reports nothing
  const auto& timed = broker_state_.is_below_floor ? catalog_services_ : services_;
  if (is_due) {
    if (catalog_.written_off().contains(self_.address.store)) {
      broker_state_.failure = Error{
          Code::kStale,
          "a forced recovery declared this data directory lost; the cluster continued without it"};
    }
    accept_invitation();
    if (const auto& errors = catalog_.configs().tables().errors; !errors.empty())
      conditions().raise(condition_kind("catalog-row-malformed"), errors.begin()->second.text);
    replicas_.tick();
    health_.watch_brokers(turn_.now);
    lifetimes_.follow_lifetimes(config_);
    watch_space();
    for (Service* service : timed) service->tick();
  }
  for (Service* service : timed) service->poll();
  cluster_->policy.give_way();
}

// The removed store stays barred. The host quarantines it, and starts with a new store ID.
void Shard::accept_invitation() {
  const wire::catalog::Removal* invitation = catalog_.invitation_of(self_.address.broker);
  if (invitation == nullptr || invitation->store != self_.address.store) return;
  const std::string why = "the cluster has removed this data directory, and has invited it back";
  report_repair(reporter_, {repairs::kInvitation, name_of(self_.address.broker), why});
  broker_state_.failure = Error{Code::kStale, why};
}

void Shard::settle() {
  // Acting on an event may decide more; the commit and term rules bound how often.
  for (auto events = replicas_.settle(turn_.now); !events.empty();
       events = replicas_.settle(turn_.now)) {
    for (const ReplicaEvent& event : events) {
      // Applying the catalog may close the replica, so each service looks it up again.
      for (Service* service : services_) service->on_event(event, replicas_.find(event.uid));
    }
  }
}

void Shard::send() {
  space_.update();
  cluster_->announcer.flush();
  listeners_->gate.keep_remembered_stores();
  told_deferred_ = partitions_->appends.bytes();
  broker_state_.is_registered =
      cluster_->control.follower().begun() && !cluster_->control.follower().registration();
  const bool waits = turn_.now < broker_state_.waits_until || broker_state_.awaits_seeds;
  const bool doubts_seeds = listeners_->gate.doubts_seeds();
  if (broker_state_.is_registered && !waits && !doubts_seeds &&
      !peers_.has_to_send(turn_.now, config_.heartbeat_ms))
    return;
  Peers::Announcement announcement;
  announcement.cluster = broker_state_.cluster;
  announcement.durable_round = worth_telling_;
  announcement.leaderships_lost = replicas_.leaderships_lost();
  announcement.founding = broker_state_.founding;
  announcement.clocks = turn_.clock.reading();
  if (const auto& expiry = turn_.expiry_clock.state())
    announcement.clocks.expiry_ms = expiry->time_ms;
  if (broker_state_.founding == wire::FoundingState::kFounded)
    announcement.document = &*cluster_->founding.document();
  announcement.waits = waits;
  announcement.doubts_seeds = doubts_seeds;
  if (!announcement.waits) announcement.registration = cluster_->control.follower().registration();
  announcement.outcast = !broker_state_.outcast.empty();
  announcement.catalog = cluster_->control.report();
  announcement.full = cluster_->machine.is_full();
  announcement.crowded = health_.is_crowded(self_.address.broker);
  announcement.longest_log = health_.longest_log(self_.address.broker);
  announcement.space = health_.space(self_.address.broker);
  announcement.links = &health_.links().own_report();
  announcement.disk = health_.disks().report_of(self_.address.broker);
  announcement.read_backs = health_.read_backs().own_report();
  announcement.lifetimes = config_.own_lifetimes;
  announcement.is_expected = [this](BrokerId peer) { return listeners_->gate.expects(peer); };
  announcement.outlived_by = [this](BrokerId peer) { return health_.sessions().outlived_by(peer); };
  for (Uid uid : replicas_.faulty()) {
    if (announcement.faulty.size() < kMostFaultyTold) announcement.faulty.push_back(uid);
  }
  for (const auto& entries : replicas_.damaged()) {
    if (announcement.damaged.size() < kMostFaultyTold) announcement.damaged.push_back(entries);
  }
  announcement.lacking = repair_->cut_logs.lacking(kMostFaultyTold);
  announcement.indexing = partitions_->keys.indexing(PeerHealth::kMaxIndexing);
  cluster_->policy.give_way_to_indexes(announcement.indexing);
  peers_.flush(turn_.now, config_.heartbeat_ms, announcement);
  told_dropped_ = peers_.dropped();
  raft_messages_ = peers_.raft_messages();
}

BrokerStage Shard::stage() const { return listeners_->admin.stage(); }

bool Shard::is_full() const { return cluster_->machine.is_full(); }

std::optional<std::string> Shard::check_queues() {
  return partitions_->queues->find_broken_invariant();
}

bool Shard::is_unverified_copy() const {
  return cluster_->copy_guard.held() > 0 || !broker_state_.outcast.empty();
}

const Inspector& Shard::inspector() const { return listeners_->inspector; }

ClusterId Shard::cluster() const {
  return cluster_->founding.is_durable() ? broker_state_.cluster : ClusterId{};
}

bool Shard::knows_other_members() const {
  return catalog_.brokers().size() > 1 || std::ranges::any_of(replicas_.all(), [](const auto& one) {
           return one.second.group && one.second.group->membership().all().size() > 1;
         });
}

// A leader repeats that it leads, and knows within a second when no majority hears it any more.
std::optional<std::set<GroupId>> Shard::unled_groups() const {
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
  const CatalogFollower& follower = cluster_->control.follower();
  const bool knows_all = follower.begun() && !follower.registration() && is_led(follower.group());
  if (!knows_all || !broker_state_.outcast.empty() || !catalog_.written_off().empty()) return {};
  if (!replicas_.damaged().empty()) return {};
  for (const auto& [broker, damaged] : health_.damaged_elsewhere()) {
    if (!damaged.empty() && catalog_.brokers().contains(broker)) return {};
  }
  std::set<GroupId> unled;
  for (const auto& [id, topic] : catalog_.topics()) {
    for (const auto& partition : topic.partitions) {
      if (!is_led(partition.group)) unled.insert(partition.group);
    }
  }
  return unled;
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
  cluster_->machine.note_disk_work();
}

void Shard::begin_stop() {
  if (stop_deadline_) return;
  stop_deadline_ = clock_.now().plus_ms(kStopPatienceMs);
  broker_state_.is_stopping = true;
  cluster_->expiry.save();
  health_.links().begin_stop();
  peers_.speak_now();
  LOG(kInfo, "stopping: transferring leaderships");
}

bool Shard::stopped() const {
  if (!stop_deadline_ || store_.lacks_journal()) return false;
  return turn_.now >= *stop_deadline_ || (is_wound_down_ && !store_.writing());
}

bool Shard::has_ended_all() const {
  bool leads =
      std::any_of(replicas_.all().begin(), replicas_.all().end(), [this](const auto& entry) {
        const Replica& replica = entry.second;
        if (!replica.leads()) return false;
        for (const auto& member : replica.group->membership().voters) {
          if (member.broker != self_.address.broker && replicas_.alive(member.broker) &&
              !health_.links().is_stopping(member.broker))
            return true;
        }
        return false;  // nobody to hand it to
      });
  return !leads && !store_.dirty() && !store_.writing() && partitions_->produce.waiting() == 0;
}

Time Shard::next_deadline() const {
  if (is_sealing_) return turn_.now.plus_ms(store_.is_ready() ? 0 : config_.tick_ms);  // or a disk
  Time next = std::min(next_tick_, std::max(scheduler_.next_deadline(), turn_.now));
  for (const Service* service : services_)
    next = std::min(next, std::max(service->next_deadline(), turn_.now));
  if (client_.has_work() || store_.is_ready() || (store_.dirty() && !store_.writing()))
    next = turn_.now;
  if (auto send = replicas_.next_send()) next = std::min(next, *send);
  return next;
}

}  // namespace strandlog::broker
