// Drawing plans, and leaving things out of them.
#include "tests/sim/plan.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "tests/sim/backup_checker.h"

namespace strandlog::sim {
namespace {

constexpr uint64_t kWholeAppend = 1u << 20;
constexpr int64_t kQuietEndMs = 5'000;  // the last faults have time to act
constexpr int64_t kSpareEveryMs = 4'000;

struct Named {
  Fault fault;
  const char* name;
};
constexpr Named kNames[] = {
    {Fault::kKill, "kill"},
    {Fault::kVoterDies, "voter-dies"},
    {Fault::kPowerLoss, "power-loss"},
    {Fault::kTornWrites, "torn-writes"},
    {Fault::kLostNames, "lost-names"},
    {Fault::kPause, "pause"},
    {Fault::kSleepwalk, "sleepwalk"},
    {Fault::kCleanStop, "clean-stop"},
    {Fault::kCut, "cut"},
    {Fault::kOneWay, "one-way"},
    {Fault::kLeadersFall, "leaders-fall"},
    {Fault::kAdrift, "adrift"},
    {Fault::kReset, "reset"},
    {Fault::kReplay, "replay"},
    {Fault::kLose, "lose"},
    {Fault::kDouble, "double"},
    {Fault::kNarrow, "narrow"},
    {Fault::kLatency, "latency"},
    {Fault::kDiskStall, "disk-stall"},
    {Fault::kDiskError, "disk-error"},
    {Fault::kDiskFull, "disk-full"},
    {Fault::kClock, "clock"},
    {Fault::kWipe, "wipe"},
    {Fault::kOlderCopy, "older-copy"},
    {Fault::kRot, "rot"},
    {Fault::kMove, "move"},
    {Fault::kClone, "clone"},
    {Fault::kUnreadable, "unreadable"},
    {Fault::kAstray, "astray"},
    {Fault::kHole, "hole"},
};
constexpr size_t kDrawnLate = 7;  // the last of them

void draw_knobs(Dice& dice, broker::BrokerConfig& config) {
  store::StoreOptions& store = config.store;
  store.journal_file_bytes = dice.pick<uint64_t>({64u << 10, 256u << 10, 4u << 20});
  store.journal_max_bytes = 8 * store.journal_file_bytes;
  store.segment_bytes = dice.pick<uint64_t>({8u << 10, 16u << 10, 256u << 10, 4u << 20});
  store.tail_cache_bytes = dice.pick<uint64_t>({0, 64u << 10, 4u << 20});
  store.round_bytes = dice.pick<uint64_t>({1, 4u << 10, 64u << 10, 1u << 20});
  store.reserve_bytes = 1u << 20;
  config.replication_window_bytes = dice.pick<uint64_t>({1, 64u << 10, 8u << 20});
  config.replication_append_bytes = dice.pick<uint64_t>({1, 4u << 10, kWholeAppend, kWholeAppend});
  // A few entries to a round trip, or to a round of the journal, are slower than any client.
  if (config.replication_window_bytes == 1) config.replication_append_bytes = kWholeAppend;
  if (config.replication_append_bytes < kWholeAppend) {
    store.round_bytes = std::max<uint64_t>(store.round_bytes, 64u << 10);
  }
  config.uncommitted_bytes_group = dice.pick<uint64_t>({256u << 10, 32u << 20});
  config.max_pending_fetches = dice.pick<size_t>({2, 60, 20'000});
  config.max_deferred_bytes = dice.pick<size_t>({256u << 10, 128u << 20});
}

// From dice of its own, so that plans which draw none stay what they were.
void draw_late_knobs(uint64_t seed, Plan& plan) {
  broker::BrokerConfig& config = plan.config;
  Dice dice(seed * 0x9e3779b97f4a7c15u + 2);
  if (Dice others(dice.next()); others.percent(30)) {
    config.replace_after_ms = others.pick<int64_t>({2'000, 10'000});
  }
  if (Dice(seed * 0x9e3779b97f4a7c15u + 3).percent(20)) config.scrub_interval_ms = 2'000;
  config.settled_append_bytes =
      Dice(seed * 0x9e3779b97f4a7c15u + 5).pick<uint64_t>({1, 4u << 10, 256u << 10});
  config.catalog_entries = Dice(seed * 0x9e3779b97f4a7c15u + 6).pick<uint64_t>({40, 400, 50'000});
  config.snapshot_step_bytes = 512;
  config.store.direct_bytes =
      Dice(seed * 0x9e3779b97f4a7c15u + 31).pick<uint64_t>({1, 2u << 10, 64u << 10});
  Dice checkpoints(seed * 0x9e3779b97f4a7c15u + 32);
  config.store.checkpoint_step = checkpoints.pick<size_t>({1, 512});
  config.store.single_flushes = checkpoints.pick<size_t>({1, 64});
  config.store.journal_prewrite_bytes = checkpoints.pick<uint64_t>({0, 32u << 10});
  Dice memory(seed * 0x9e3779b97f4a7c15u + 33);
  config.store.cache_overflow_bytes = memory.pick<uint64_t>({256u << 10, 64u << 20});
  config.rebuild_window_bytes = memory.pick<uint64_t>({64u << 10, 32u << 20});
  if (Dice balance(seed * 0x9e3779b97f4a7c15u + 34); balance.percent(35)) {
    config.balance = {.is_enabled = true,
                      .delay_ms = balance.pick<int64_t>({1000, 5000}),
                      .hold_ms = balance.pick<int64_t>({1000, 20'000}),
                      .concurrency = balance.pick<uint32_t>({1, 4}),
                      .min_mean_bytes = balance.pick<uint64_t>({64u << 10, 16u << 20})};
    plan.racks = balance.pick<size_t>({0, 2, 3});
  }
  if (Dice(seed * 0x9e3779b97f4a7c15u + 35).percent(30))
    config.security.mode = broker::SecurityMode::kPrepare;
  if (Dice jobs(seed * 0x9e3779b97f4a7c15u + 63); jobs.percent(25)) {
    config.worker_threads = 2;
    config.min_job_cost = jobs.pick<uint64_t>({1, 400});
  }
  config.own_lifetimes.values.deleted_topic_ms =
      Dice(seed * 0x9e3779b97f4a7c15u + 7).pick<int64_t>({0, 0, 2'000});
  if (Dice groups(seed * 0x9e3779b97f4a7c15u + 8); groups.percent(25)) {
    plan.members = std::min<size_t>(plan.clients, 1 + groups.below(4));
  }
  if (!dice.percent(30)) return;
  if (dice.percent(50)) {
    config.own_lifetimes.values.retention_bytes = dice.pick<int64_t>({16 << 10, 256 << 10});
  } else {
    config.own_lifetimes.values.retention_ms = dice.pick<int64_t>({2'000, 20'000});
    plan.claimed_age_ms = 3'600'000;
  }
  config.retention_check_ms = dice.pick<int64_t>({100, 1'000});
}

void sort_by_time(std::vector<Strike>& strikes) {
  auto by_time = [](const Strike& a, const Strike& b) { return a.at_ms < b.at_ms; };
  std::stable_sort(strikes.begin(), strikes.end(), by_time);
}

bool harms_segments(Fault fault) {
  return fault == Fault::kRot || fault == Fault::kUnreadable || fault == Fault::kAstray;
}

// A few strikes, from dice of their own: plans which draw none stay what they were.
void draw_late_faults(uint64_t seed, Plan& plan) {
  if (plan.drawn.empty()) return;
  Dice dice(seed * 0x9e3779b97f4a7c15u + 4);
  for (size_t i = all_faults().size() - kDrawnLate; i < all_faults().size(); ++i) {
    Dice of_this(dice.next());
    if (!of_this.percent(10)) continue;
    plan.drawn.push_back(all_faults()[i]);
    // Most find no moment at which they would harm nobody.
    for (uint64_t n = 3 + of_this.below(6); n > 0; --n) {
      plan.strikes.push_back(
          {of_this.between(5'000, plan.busy_ms - 30'000), all_faults()[i], of_this.next()});
    }
    broker::BrokerConfig& config = plan.config;
    // What nobody reads is not found otherwise.
    if (harms_segments(all_faults()[i])) config.scrub_interval_ms = 2'000;
    // A copy goes so long after what the original had said has arrived for the last time.
    if (all_faults()[i] == Fault::kOlderCopy) {
      config.replace_after_ms = std::min<int64_t>(config.replace_after_ms, 10'000);
    }
    // While the original starts again, its clone must not be taken for all that is left of it.
    if (all_faults()[i] == Fault::kClone) {
      config.replace_after_ms = std::max<int64_t>(config.replace_after_ms, 10'000);
    }
  }
  sort_by_time(plan.strikes);
}

// One by one, each read from the disk.
bool come_slowly(const broker::BrokerConfig& config) {
  return config.replication_append_bytes < kWholeAppend && config.store.tail_cache_bytes < 4u << 20;
}

void draw_strikes(Dice& dice, Plan& plan) {
  if (plan.drawn.empty()) return;
  int64_t mean_ms = dice.pick<int64_t>({1'000, 3'000, 8'000});
  // Groups that wait for a copy have none to spare: struck each second they would never lead.
  bool wipes = std::count(plan.drawn.begin(), plan.drawn.end(), Fault::kWipe) > 0;
  if (wipes) mean_ms = std::max<int64_t>(mean_ms, 3'000);
  int64_t last = plan.busy_ms - kQuietEndMs;
  for (int64_t at = 0;;) {
    at += dice.between(mean_ms / 5, mean_ms * 9 / 5);
    if (at > last) break;
    plan.strikes.push_back({at, dice.pick(plan.drawn), dice.next()});
  }
  while (plan.strikes.size() < kFewestStrikes) {
    plan.strikes.push_back({dice.between(0, last), dice.pick(plan.drawn), dice.next()});
  }
  sort_by_time(plan.strikes);
}

// Of some kinds nothing may come for a whole life; who runs can be killed.
void draw_spare_strikes(uint64_t seed, Plan& plan) {
  if (plan.drawn.empty()) return;
  Dice dice(seed * 0x9e3779b97f4a7c15u + 9);
  for (int64_t at = plan.busy_ms / 2; at < plan.busy_ms - kQuietEndMs; at += kSpareEveryMs) {
    plan.strikes.push_back({at, Fault::kKill, dice.next(), true});
  }
  sort_by_time(plan.strikes);
}

void draw_small_broker(uint64_t seed, Plan& plan) {
  Dice dice(seed * 0x9e3779b97f4a7c15u + 36);
  if (!plan.config.balance.is_enabled || plan.brokers <= std::max<size_t>(plan.replication, 3) ||
      !dice.percent(80))
    return;
  plan.small_broker = {1 + dice.below(plan.brokers),
                       dice.pick<uint64_t>({0, 32u << 10, 256u << 10, 2u << 20}),
                       plan.drawn.empty() ? 0 : dice.pick<uint64_t>({0, 8u << 20, 32u << 20})};
}

template <class Number>
bool read_number(std::string_view text, Number& into) {
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into);
  return error == std::errc() && end == text.data() + text.size();
}

bool read_places(std::string_view text, std::vector<size_t>& into) {
  while (!text.empty()) {
    size_t comma = std::min(text.find(','), text.size());
    if (!read_number(text.substr(0, comma), into.emplace_back())) return false;
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return true;
}

bool read_cut(const std::string& name, std::string_view value, const Plan& plan, Cuts& cuts) {
  if (name == "clients") return read_number(value, cuts.clients.emplace()) && *cuts.clients > 0;
  if (name == "busy") {
    return read_number(value, cuts.busy_ms.emplace()) && *cuts.busy_ms >= kShortestBusyMs;
  }
  if (name == "strikes") {
    auto is_planned = [&](size_t place) { return place < plan.strikes.size(); };
    return read_places(value, cuts.strikes.emplace()) &&
           std::all_of(cuts.strikes->begin(), cuts.strikes->end(), is_planned);
  }
  if (name == "topics" && value == "stay") return cuts.topics_come_and_go = false, true;
  return false;
}

}  // namespace

const char* name_of(Fault fault) {
  for (const Named& one : kNames) {
    if (one.fault == fault) return one.name;
  }
  return "?";
}

const std::vector<Fault>& all_faults() {
  static const std::vector<Fault> all = [] {
    std::vector<Fault> out;
    for (const Named& one : kNames) out.push_back(one.fault);
    return out;
  }();
  return all;
}

Plan draw_plan(uint64_t seed) {
  Dice dice(seed * 0x9e3779b97f4a7c15u + 1);
  Plan plan;
  plan.seed = seed;
  plan.brokers = dice.pick<size_t>({1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7});
  plan.clients = dice.pick<size_t>({1, 2, 3, 5, 5, dice.percent(10) ? size_t{20} : size_t{4}});
  plan.partitions = dice.pick<uint32_t>({1, 1, 2, 3, 6});
  plan.replication = static_cast<uint32_t>(
      std::min<size_t>(plan.brokers, dice.pick<size_t>({1, 2, 3, 3, 3, 3, 5})));
  plan.busy_ms = dice.pick<int64_t>({115'000, 115'000, 150'000});
  plan.sends = dice.pick<uint64_t>({3'000, 3'000, 4'000, 12'000});
  plan.record_bytes = dice.pick<size_t>({10, 100, 1'000, 5'000});
  plan.topics_come_and_go = dice.percent(50);
  if (!dice.percent(10)) {
    for (size_t i = 0; i + kDrawnLate < all_faults().size(); ++i) {
      if (dice.percent(30)) plan.drawn.push_back(all_faults()[i]);
    }
  }
  draw_knobs(dice, plan.config);
  // Long records in short segments would be nothing but opening files.
  if (plan.config.store.segment_bytes < 64u << 10) {
    plan.record_bytes /= 5;
    plan.sends = std::min<uint64_t>(plan.sends, 3'000);
    // Each read of the disk brings one of them: twenty readers take minutes.
    if (plan.config.store.tail_cache_bytes < 4u << 20) {
      plan.clients = std::min<size_t>(plan.clients, 5);
    }
  }
  // Clients that send no more than can be caught up ask the more.
  if (come_slowly(plan.config)) {
    plan.sends = 800;
    plan.clients = std::min<size_t>(plan.clients, 5);
    plan.most_burst = 1;
    plan.asking_percent = 100;
  }
  draw_strikes(dice, plan);
  draw_late_knobs(seed, plan);
  plan.has_kafka_clients = Dice(seed ^ 0xcafca).percent(30);
  if (Dice bank(seed ^ 0xba2c); bank.percent(25)) {
    plan.has_bank = true;
    plan.config.cleaner = {.backoff_ms = bank.pick<int64_t>({200, 2000}),
                           .memory_bytes = bank.pick<uint64_t>({512, 1u << 20}),
                           .bytes_per_second = bank.pick<int64_t>({0, 16u << 10}),
                           .part_bytes = bank.pick<uint64_t>({150, 256u << 10}),
                           .step_bytes = bank.pick<uint64_t>({0, 1000, 8000})};
  }
  plan.has_queue = Dice(seed ^ 0x9e0e).percent(20);
  if (Dice queues(seed ^ 0x9a6e); queues.percent(70)) plan.config.queues = kSmallQueues;
  plan.has_keys = Dice(seed ^ 0x4e75).percent(20);
  if ((plan.has_queue || plan.has_keys) && !plan.has_bank) plan.config.cleaner.backoff_ms = 2000;
  if (Dice backups(seed ^ 0xbac0); backups.percent(plan.has_bank ? 30 : 8)) {
    plan.config.archive.url = BackupChecker::kUrl;
    plan.config.archive.interval_ms = backups.pick<int64_t>({20'000, 60'000});
    plan.config.own_lifetimes.values.restore_point_ms = backups.pick<int64_t>({30'000, 3'600'000});
    plan.config.archive.object_bytes = backups.pick<uint64_t>({8u << 10, 1u << 20});
    plan.is_tiered = backups.percent(65);
    plan.config.archive.cache_bytes = backups.pick<uint64_t>({256u << 10, 128u << 20});
  }
  draw_small_broker(seed, plan);
  draw_late_faults(seed, plan);
  draw_spare_strikes(seed, plan);
  return plan;
}

Plan cut_down(Plan plan, const Cuts& cuts) {
  if (cuts.clients) plan.clients = std::min(plan.clients, *cuts.clients);
  plan.members = std::min(plan.members, plan.clients);
  if (cuts.busy_ms) plan.busy_ms = std::min(plan.busy_ms, *cuts.busy_ms);
  if (cuts.topics_come_and_go) plan.topics_come_and_go &= *cuts.topics_come_and_go;
  if (!cuts.strikes) return plan;
  std::vector<Strike> left;
  for (size_t place : *cuts.strikes) left.push_back(plan.strikes.at(place));
  plan.strikes = std::move(left);
  return plan;
}

std::string to_text(const Cuts& cuts) {
  std::string out;
  auto add = [&](const std::string& word) { out += (out.empty() ? "" : " ") + word; };
  if (cuts.clients) add("clients=" + std::to_string(*cuts.clients));
  if (cuts.busy_ms) add("busy=" + std::to_string(*cuts.busy_ms));
  if (cuts.topics_come_and_go == false) add("topics=stay");
  if (cuts.strikes) {
    std::string places;
    for (size_t place : *cuts.strikes) {
      places += (places.empty() ? "" : ",") + std::to_string(place);
    }
    add("strikes=" + places);
  }
  return out;
}

Result<Cuts> parse_cuts(const std::vector<std::string>& words, const Plan& plan) {
  Cuts cuts;
  for (const std::string& word : words) {
    size_t equal = word.find('=');
    bool good =
        equal != std::string::npos &&
        read_cut(word.substr(0, equal), std::string_view(word).substr(equal + 1), plan, cuts);
    if (good) continue;
    return Error{Code::kInvalidArgument,
                 "\"" + word + "\" cannot be left out: clients=N from 1, busy=MS from " +
                     std::to_string(kShortestBusyMs) + ", topics=stay or strikes=I,J below " +
                     std::to_string(plan.strikes.size())};
  }
  return cuts;
}

}  // namespace strandlog::sim
