// StateModel: changes every kind of state in a simulated cluster, and knows what it should be
// (I54).
#pragma once

#include <list>

#include "tests/sim/client_process.h"

namespace strandlog::sim {

/// A fact's subject is the kind and the name under which a plan would list it.
struct StateFact {
  std::string kind, name, what;
  auto operator<=>(const StateFact&) const = default;  // NOLINT(modernize-use-nullptr)
};
using StateFacts = std::map<StateFact, std::string>;

/// A cluster with backups, and what an operator and applications do with it.
class StateCluster {
 public:
  static constexpr const char* kUrl = "s3://bucket/state";

  StateCluster(uint64_t seed, const SimCluster::Options& options);
  static SimCluster::Options options(size_t brokers, std::shared_ptr<SimBucket> bucket);

  SimCluster cluster;

  void expect(bool holds, const std::string& otherwise);
  /// Repeats a call that an election may fail.
  void insist(const std::string& what, const std::function<bool()>& call);
  void ask(const wire::RequestBody& request);
  /// Runs the program in a new process, until it ends.
  void run(const std::function<void(client::Client&)>& program);
  ClientProcess& add_process();
  /// Records of about 1 KiB, in one transaction. Each value begins with its number.
  void produce(const std::string& topic, int first, int count);
  /// The numbers of the committed records in partition 0, by their offsets.
  std::map<int64_t, int> read(const std::string& topic, int64_t from = 0);
  const broker::Catalog& catalog();

  void create_point();
  /// They lose their disks, and then all brokers run.
  void lose_disks(const std::vector<size_t>& brokers);
  client::StatePlan plan_recovery();
  /// As `strandlog restore force --yes`. False if it does not end.
  bool force_recovery(client::ArchiveUse use = client::ArchiveUse::kRequired);
  client::StatePlan restore(const client::RestoreSpec& spec);

  /// What the cluster has now.
  StateFacts observe();

 private:
  void observe_topics(StateFacts& facts);
  void observe_catalog_rows(StateFacts& facts);
  void observe_applications(StateFacts& facts);

  std::list<ClientProcess> processes_;
};

/// It keeps its facts from the changes that it makes, and never reads them from the cluster.
class StateModel {
 public:
  /// Creates one of everything. Without a bucket, it leaves out links and archives.
  StateModel(StateCluster& world, SimBucket* bucket, Dice dice);

  /// The applications and the operator now use this cluster.
  void move_to(StateCluster& world) { world_ = &world; }

  /// Changes every kind of state. With `adds_topic`, it also creates a topic, and grows another.
  void change_everything(bool adds_topic);
  const StateFacts& facts() const { return facts_; }

  /// Each fact in `wanted` holds, no other does, or the plan names the subject as not carried.
  static void check(StateCluster& world, const StateFacts& wanted, const client::StatePlan& plan);
  /// No record is gone, new commits can be read, the group goes on at its offset, and the queue
  /// delivers exactly its unfinished jobs.
  void check_applications(StateCluster& world) const;

 private:
  void set_configs(const StateFact& fact, wire::ConfigEntity entity, const std::string& name,
                   int value);
  void create_topic(const std::string& name,
                    const std::map<std::string, std::string>& settings = {});
  void delete_topic(const std::string& name);
  void change_topics(bool adds_topic);
  void change_log_start();
  void change_access();
  void change_groups();
  void change_queues();
  void change_links_and_archives();

  StateCluster* world_;
  SimBucket* bucket_;
  Dice dice_;
  StateFacts facts_;
  int round_ = 0;
  int orders_ = 0, order_start_ = 0, jobs_ = 0;
  int64_t reader_offset_ = 0;
  std::set<int> waiting_jobs_;
  int dead_jobs_ = 0, scheduled_jobs_ = 0;
};

/// Null unless the plan has that effect for that subject.
const client::StatePlan::Effect* find_effect(const client::StatePlan& plan,
                                             const std::string& effect, const std::string& name);

}  // namespace strandlog::sim
