// Seeded runs in which brokers get different files, all clocks step, and brokers restart. The
// checker keeps the true time (I60, I61). EXPIRY_SEEDS=FIRST..LAST selects other seeds.
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

class ExpiryRun : public Story {
 public:
  explicit ExpiryRun(uint64_t seed) : Story(seed % 3 == 0 ? 1 : 3, config()), dice_(seed) {}

  std::vector<std::string> run() {
    for (int round = 0; round < 8; ++round) {
      work();
      if (cluster.broker_count() > 1 && dice_.percent(60)) change_a_file();
      if (dice_.percent(70)) step_all_clocks();
      watch(dice_.between(20'000, 60'000));
    }
    watch(std::max<int64_t>(last_due_ms_ - true_ms(), 0) + kJumpMs + 60'000);
    expect(records_.empty(), "I61: due records were kept");
    expect(groups_.empty(), "I61: due offsets were kept");
    expect(topics_.empty(), "I61: a due topic was not purged");
    return cluster.violations();
  }

 private:
  static constexpr int64_t kJumpMs = 120'000, kLifetimeMs = 200'000;

  static wire::Lifetimes lifetimes(int64_t ms, int64_t jump_ms) {
    return {.retention_ms = ms, .offsets_ms = ms, .deleted_topic_ms = ms, .clock_wait_ms = jump_ms};
  }
  static broker::BrokerConfig config() {
    broker::BrokerConfig config = small_files();
    config.own_lifetimes.values = lifetimes(kLifetimeMs, kJumpMs);
    return config;
  }
  int64_t true_ms() {
    SimClock& clock = cluster.broker(1).clock();
    return clock.wall_ms() - clock.wall_offset_ms;
  }
  int64_t due_at(int64_t stamp_ms) {
    last_due_ms_ = std::max(last_due_ms_, stamp_ms + kLifetimeMs);
    return stamp_ms + kLifetimeMs;
  }

  // A record is due by its stored append time.
  void write() {
    send(0, 1);
    const store::ReplicaState& log = replica(leader(0), 0);
    records_[log.next_offset] = due_at(log.last_append_time_ms);
  }
  void work() {
    write();
    const std::string name = "n" + std::to_string(++names_);
    client::AdminCore admin = cluster.admin();
    groups_[name] = due_at(true_ms());
    expect_soon([&] { return admin.set_offsets(name, {{{"t", 0}, 0}}).ok(); }, "no commit");
    expect(admin.create_topic({name, 1, 1}).ok(), "no topic");
    topics_[name] = due_at(true_ms());
    expect(admin.delete_topic(name).ok(), "no deletion");
  }

  void restart(size_t number) {
    if (dice_.percent(50)) {
      cluster.broker(number).lose_power({true, true});
    } else {
      kill(number);
    }
    start(number);
  }
  // The last broker never states another value, so the cluster's must not change.
  void change_a_file() {
    const auto number = static_cast<size_t>(dice_.between(1, 3));
    const bool has_lines = number != 3 && dice_.percent(70);
    cluster.broker(number).next_config().own_lifetimes = {lifetimes(1000, 0),
                                                          has_lines ? UINT32_MAX : 0};
    restart(number);
    watch(4000);
    make_leader(number, 0);
  }
  void set_clocks(int64_t offset_ms) {
    for (const auto& broker : cluster.brokers()) broker->set_wall_offset(offset_ms);
    if (dice_.percent(50)) return;
    for (size_t number = 1; number <= cluster.broker_count(); ++number) restart(number);
  }
  void step_all_clocks() {
    const int64_t step_ms = dice_.percent(50) ? dice_.between(kLifetimeMs, 3 * kLifetimeMs)
                                              : -dice_.between(60'000, int64_t{8} * 86'400'000);
    set_clocks(step_ms);
    watch(dice_.between(4000, kJumpMs / 3));
    if (dice_.percent(50)) write();
    watch(dice_.between(2000, kJumpMs / 3));
    // Append times never fall, so later commits share that of any entry of this time.
    due_at(true_ms() + step_ms);
    set_clocks(0);
  }

  template <class Key, class Exists>
  void check(std::map<Key, int64_t>& due, const std::string& what, const Exists& exists) {
    std::erase_if(due, [&](const auto& one) {
      if (exists(one.first)) return false;
      expect(true_ms() >= one.second,
             "I61: " + what + " deleted " + std::to_string(one.second - true_ms()) + " ms early");
      return true;
    });
  }
  void watch(int64_t ms) {
    for (; ms > 0; ms -= 2000) {
      wait_ms(2000);
      const size_t number = leader(0);
      check(records_, "a record was",
            [&](Offset end) { return replica(number, 0).start.offset < end; });
      check(groups_, "offsets were", [&](const std::string& name) {
        const auto group = cluster.admin().describe_group(name);
        return group.ok() ? !group->offsets.empty() : group.error().code != client::Code::kNotFound;
      });
      check(topics_, "a deleted topic was", [&](const std::string& name) {
        return std::ranges::any_of(cluster.brokers(), [&](const auto& broker) {
          return broker->shard().stage().text != "ready" ||
                 std::ranges::any_of(broker->shard().catalog().deleted_topics(),
                                     [&](const auto& one) { return one.second.name == name; });
        });
      });
    }
  }

  Dice dice_;
  /// When each is due, by the true time. A record is known by the offset after it.
  std::map<Offset, int64_t> records_;
  std::map<std::string, int64_t> groups_, topics_;
  int64_t last_due_ms_ = 0;
  int names_ = 0;
};

TEST(ExpirySeeds, NothingIsDeletedEarlyAndAllThatIsDueInTheEnd) {
  const char* given = std::getenv("EXPIRY_SEEDS");
  const std::string range = given != nullptr ? given : "1..6";
  const uint64_t last = std::stoull(range.substr(range.rfind('.') + 1));
  for (uint64_t seed = std::stoull(range); seed <= last; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    tell([seed] { return ExpiryRun(seed).run(); });
  }
}

}  // namespace
}  // namespace strandlog::sim
