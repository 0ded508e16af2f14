// SimMember: a simulated program that is a member of a group: it reads what it is given, and
// commits.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "strandlog/consumer.h"
#include "tests/sim/group_history.h"
#include "tests/sim/runtime.h"

namespace strandlog::sim {

/// Uses the library as any program does; the history hears of it. Once it has ended its process
/// takes no turn any more.
class SimMember : public client::GroupListener {
 public:
  static constexpr const char* kGroup = "g";
  static constexpr int64_t kSessionMs = 6'000;

  /// `instance`: its group.instance.id, if any.
  SimMember(Schedule& schedule, SimClient& process, GroupHistory& history, std::string topic,
            std::string instance = {});
  ~SimMember() override;
  SimMember(const SimMember&) = delete;
  SimMember& operator=(const SimMember&) = delete;

  /// Begins soon, if it is not a member yet.
  void join();
  /// Commits, and says that it goes; soon.
  void leave() { is_in_ = false; }
  /// Its process stands still with a commit under way, and goes on as if nothing had been.
  void hang(int64_t us) { hangs_for_us_ = us; }
  /// Pauses its process in the next on_assigned(), after the client has looked up the starts.
  void hang_when_assigned(int64_t us) { hangs_when_assigned_us_ = us; }
  void hang_no_more() { hangs_for_us_ = 0; }
  bool is_in() const { return is_in_; }
  const std::vector<std::string>& troubles() const { return troubles_; }
  /// Those so far, which a test has brought about.
  std::vector<std::string> take_troubles() { return std::exchange(troubles_, {}); }

  void on_assigned(const std::vector<client::TopicPartition>& partitions) override;
  void on_revoking(const std::vector<client::TopicPartition>& partitions) override;
  void on_lost(const std::vector<client::TopicPartition>& partitions) override;

 private:
  using Partitions = std::vector<client::TopicPartition>;

  void run();
  void be_a_member();
  void take(const client::Polled& polled);
  void commit(const Partitions& partitions);
  void commit_late();
  std::map<client::TopicPartition, int64_t> ask_what_is_committed();
  /// Their places in the history's commits, and what to say.
  std::pair<std::vector<size_t>, std::map<client::TopicPartition, int64_t>> note_commits(
      const Partitions& partitions);
  void note_outcome(const std::vector<size_t>& commits, bool is_taken);
  Partitions reads() const;

  Schedule& schedule_;
  SimClient& process_;
  GroupHistory& history_;
  const std::string topic_, instance_;
  Dice dice_;
  SimRuntime* runtime_;  ///< owned by client_
  client::Client client_;
  client::Consumer* consumer_ = nullptr;            ///< while it is a member
  std::map<client::TopicPartition, size_t> reads_;  ///< and their tenures
  bool is_in_ = false;
  bool is_over_ = false;
  bool commits_by_itself_ = false;
  int64_t hangs_for_us_ = 0;
  int64_t hangs_when_assigned_us_ = 0;
  Time looks_up_after_;  ///< the client looked up the starts of new partitions after this time
  std::string id_;
  uint64_t lives_ = 0;
  std::vector<std::string> troubles_;
};

/// I8: between `from` and `to` a poll gave every offset, or said that retention took it; else what
/// is missing.
std::optional<std::string> missing_in(const client::Polled& polled,
                                      const client::TopicPartition& where, int64_t from,
                                      int64_t to);

}  // namespace strandlog::sim
