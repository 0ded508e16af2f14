// Starting, turning and ending a simulated broker's process.
#include "tests/sim/broker.h"

#include "store/format/segment_format.h"
#include "store/journal/journal_scan.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kTurnUs = 30;  // of processor time, at least

}  // namespace

SimBroker::SimBroker(Schedule& schedule, Network& network, Dice dice, Options options,
                     std::function<void(SimBroker&)> ended)
    : schedule_(schedule),
      network_(network),
      dice_(dice),
      options_(std::move(options)),
      host_(host_of(options_.config.listen)),
      directory_{{{}, options_.config.id, dice_.uuid<StoreId>()}, {}, {}},
      on_end_(std::move(ended)) {}

SimBroker::~SimBroker() { end(); }

bool SimBroker::start() {
  if (process_) return true;
  ended_.reset();
  paused_ = false;
  ++boot_;
  process_ = std::make_unique<Process>(new_clock(), dice_.fork());
  process_->errors_before = disk().errors_made_up();
  auto composed = compose(*process_);
  if (!composed.ok()) {
    ended_ = composed.error();
    disk_failed_ = ended_by_disk();
    end();
    directory_.disk.end_process(dice_.next());
    const bool is_rotten = ended_->code == Code::kCorruption && directory_.rots;
    if (is_rotten && options_.begins_anew) begin_anew();
    return is_up();
  }
  wake(schedule_.now());
  return true;
}

bool SimBroker::ended_by_disk() const {
  return ended_->code == Code::kIo && disk().errors_made_up() > process_->errors_before;
}

bool SimBroker::is_short_of_space() const {
  if (!ended_ || ended_->code != Code::kDiskFull) return false;
  store::FakeDisk image = disk();
  uint64_t file = std::max(config().store.journal_file_bytes, image.folder("journal").longest);
  if (image.free_bytes().value() >= file) return false;
  auto scan = store::scan_journal(image, store_id());
  return scan.ok() && std::none_of(scan->files.begin(), scan->files.end(), [&](const auto& one) {
           return !one.header && one.bytes >= file;
         });
}

SimClock SimBroker::new_clock() const {
  SimClock clock(schedule_, options_.drift_ppm);
  clock.wall_offset_ms = wall_offset_ms_;
  return clock;
}

Result<void> SimBroker::compose(Process& p) {
  TRY(store::check_broker_of(directory_.identity, options_.config.id, host_));
  auto wake_now = [this] { wake(schedule_.now()); };
  p.disk =
      std::make_unique<SimDisk>(directory_.disk, schedule_, dice_.fork(), options_.disk, wake_now);
  p.transport = network_.attach(host_, wake_now);
  TRY(p.transport->listen(ListenerKind::kClient, options_.config.listen));
  TRY(p.transport->listen(ListenerKind::kPeer, options_.config.listen_peer));
  ASSIGN(p.store, store::Store::open(options_.config.store, *p.disk, p.dice, store_id()));
  p.events = std::make_unique<broker::Events>(p.store->boot_id().value);
  broker::BrokerConfig config = options_.config;
  config.is_unverified_copy = directory_.is_file_copy;
  config.directory_level = directory_.format;
  config.kafka.listeners = {{kafka_address(), kafka_address()}};
  p.kafka = network_.streams().listen(kafka_address(), wake_now);
  if (config.worker_threads > 0)
    p.pool = std::make_unique<SimJobPool>(schedule_, p.dice.fork(), wake_now);
  if (options_.bucket)
    p.objects = std::make_unique<SimObjectStore>(options_.bucket, config.id, schedule_,
                                                 p.dice.fork(), wake_now);
  if (options_.sources) p.sources = options_.sources(wake_now);
  ASSIGN(p.shard, broker::Shard::open(config, store_id(), p.clock, p.dice, *p.store,
                                      directory_.state, *p.transport, *p.events, {p.kafka.get()},
                                      nullptr, p.pool.get(), p.objects.get(), p.sources.get()));
  return {};
}

void SimBroker::wake(Time when) {
  if (!process_ || paused_ || when >= process_->next_turn) return;
  process_->next_turn = when;
  schedule_.at(when, [this, boot = boot_] { turn(boot); });
}

void SimBroker::turn(uint64_t boot) {
  // A turn that was moved forward leaves its old event behind.
  if (!process_ || boot != boot_ || paused_ || schedule_.now() < process_->next_turn) return;
  Process& p = *process_;
  p.next_turn = Time{INT64_MAX};
  p.shard->run_once();
  if (const auto broken = options_.violated ? p.shard->check_queues() : std::nullopt)
    std::exchange(options_.violated, nullptr)("I74: " + host_ + ", " + *broken);
  if (std::exchange(p.looked_in, p.store->gathering()) != p.store->gathering()) {
    for (const auto& [uid, replica] : p.store->replicas()) {
      if (replica.life == store::Life::kDead) deleted_.insert(uid);
    }
  }
  directory_.is_file_copy &= p.shard->is_unverified_copy();
  directory_.format = std::max(directory_.format, p.shard->feature_level());
  if (const broker::ClusterClock& time = p.shard->cluster_clock(); time.is_confirmed()) {
    const int64_t elapsed_ms = schedule_.now().us / 1000;
    const int64_t error_ms = std::abs(time.wall_ms() - SimClock::kWallStartMs - elapsed_ms);
    worst_time_error_ms_ = std::max(worst_time_error_ms_, error_ms - elapsed_ms / 25);
  }
  if (p.shard->failure()) {
    bool is_released = p.shard->failure()->code == Code::kStale;
    bool begins_anew = is_released && options_.begins_anew;
    return begins_anew ? begin_anew() : end_by_itself(*p.shard->failure());
  }
  if (p.shard->stopped()) {
    (void)p.store->record_end().ok();
    (void)directory_.state.flush().ok();
    return kill();
  }
  Time next = p.clock.to_world(p.shard->next_deadline());
  wake(std::max(next, Time{schedule_.now().us + kTurnUs}));
}

void SimBroker::end() {
  if (!process_) return;
  stalled_before_ = stalled_operations();
  process_->operations.clear();
  process_->shard.reset();
  process_->store.reset();
  process_->transport.reset();
  process_->disk.reset();
  process_.reset();
  paused_ = false;
}

void SimBroker::end_by_itself(const Error& why) {
  ended_ = why;
  disk_failed_ = ended_by_disk();
  kill();
  if (on_end_) on_end_(*this);
}

// As strandlogd does: the old directory is kept elsewhere.
void SimBroker::begin_anew() {
  kill();
  ++set_aside_;
  make_blank();
  start();
}

void SimBroker::kill() {
  if (!process_) return;
  end();
  directory_.disk.end_process(dice_.next());
  Dice dice = dice_.fork();
  directory_.state.crash(dice);
}

void SimBroker::lose_power(store::FakeDisk::Harm harm) {
  if (process_) network_.silence(host_);
  end();
  directory_.disk.crash(dice_.next(), harm);
  Dice dice = dice_.fork();
  directory_.state.crash(dice);
}

void SimBroker::begin_stop() {
  if (!process_) return;
  resume();
  process_->shard->begin_stop();
  wake(schedule_.now());
}

void SimBroker::pause() {
  if (!process_) return;
  paused_ = true;
  process_->next_turn = Time{INT64_MAX};
}

void SimBroker::resume() {
  if (!paused_) return;
  paused_ = false;
  wake(schedule_.now());
}

void SimBroker::set_wall_offset(int64_t ms) {
  wall_offset_ms_ = ms;
  if (process_) process_->clock.wall_offset_ms = ms;
}

void SimBroker::stall_disk(int64_t ms) {
  if (process_) process_->disk->stall_until(schedule_.now().plus_ms(ms));
}

void SimBroker::end_stall() {
  if (process_) process_->disk->end_stall();
}

uint64_t SimBroker::stalled_operations() const {
  return stalled_before_ + (process_ && process_->disk ? process_->disk->stalled_operations() : 0);
}

SimBroker::Directory SimBroker::backup() const {
  Directory copy = directory_;
  copy.disk.end_process(0);
  return copy;
}

void SimBroker::restore(Directory directory, bool is_older) {
  kill();
  lost_ = std::exchange(directory_, std::move(directory));
  has_older_copy_ = is_older;
}

// Not in its last round, which looks like one that was torn: nothing on that disk tells of it.
std::optional<SimBroker::Place> SimBroker::place_in_journal(Dice& dice) {
  store::FakeDisk image = disk();
  image.end_process(0);
  const auto scan = store::scan_journal(image, store_id());
  if (!scan.ok() || scan->chain.size() < 2) return std::nullopt;
  const auto& round = scan->chain[dice.below(scan->chain.size() - 1)].found;
  if (!round) return std::nullopt;
  const store::ScannedFile& file = scan->files[round->file];
  return Place{file.path, round->position + dice.below(round->fixed.total_bytes), file.bytes};
}

std::optional<SimBroker::Place> SimBroker::any_place(Dice& dice) {
  std::vector<std::string> segments;
  for (const std::string& path : disk().files()) {
    if (path.ends_with(".seg") && disk().bytes_of(path).size() > store::kSegmentHeaderBytes) {
      segments.push_back(path);
    }
  }
  if (segments.empty()) return std::nullopt;
  const std::string& path = dice.pick(segments);
  uint64_t size = disk().bytes_of(path).size();
  return Place{path, dice.below(size), size};
}

bool SimBroker::rot(Dice& dice) {
  auto place = dice.percent(30) ? place_in_journal(dice) : any_place(dice);
  if (!place) return false;
  if (place->path.starts_with("journal")) journal_rotted_in_ = boot_;
  if (dice.percent(50)) {
    disk().flip(place->path, place->at, static_cast<uint8_t>(1u << dice.below(8)));
  } else {
    uint64_t at = place->at - place->at % store::FakeDisk::kSector;
    uint64_t end = std::min(place->size, at + store::FakeDisk::kSector);
    for (; at < end; ++at) disk().flip(place->path, at, static_cast<uint8_t>(dice.next()));
  }
  directory_.rots = true;
  return true;
}

bool SimBroker::lose_sector(Dice& dice) {
  auto place = any_place(dice);
  if (!place) return false;
  disk().add_read_error(place->path, place->at, place->at + 1);
  directory_.rots = true;
  return true;
}

bool SimBroker::lead_astray(Dice& dice) {
  using Astray = store::FakeDisk::Astray;
  auto place = any_place(dice);
  if (!place) return false;
  // A replica that is made later may be the only one of its partition.
  const std::string replica = place->path.substr(0, place->path.rfind('/') + 1);
  disk().lead_astray(dice.pick<Astray>({Astray::kLost, Astray::kMisdirected}), 1 + dice.below(4),
                     replica);
  directory_.rots = true;
  return true;
}

void SimBroker::wipe() {
  kill();
  if (!directory_.disk.files().empty()) lost_ = directory_;  // a second wipe loses nothing
  make_blank();
}

void SimBroker::make_blank() {
  directory_.disk.format();
  directory_.identity.store = dice_.uuid<StoreId>();
  directory_.state = {};
  directory_.format = kFirstFeatureLevel;
  has_older_copy_ = directory_.rots = false;
}

void SimBroker::move_to(const std::string& host, const std::vector<std::string>& seeds) {
  kill();
  broker::BrokerConfig& config = options_.config;
  if (!seeds.empty()) config.seeds = seeds;
  for (std::string* address :
       {&config.listen, &config.advertise, &config.listen_peer, &config.advertise_peer}) {
    *address = host + address->substr(host_.size());
  }
  host_ = host;
}

}  // namespace strandlog::sim
