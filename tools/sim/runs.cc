// Worker processes, and what they tell: lines of JSON through a pipe each.
#include "tools/sim/runs.h"

#include <malloc.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/mark.h"
#include "tests/sim/aborts.h"
#include "tests/sim/simulation.h"
#include "tests/sim/workload.h"
#include "tools/sim/cpu_limit.h"
#include "tools/sim/totals.h"

namespace strandlog::sim {
namespace {

using Json = nlohmann::ordered_json;
using SteadyTime = std::chrono::steady_clock::time_point;

constexpr uint64_t kSeedsPerRepetition = 100;
constexpr std::chrono::minutes kLongestSeed{5};  // of computing; a hundred times what it takes

void say(int fd, const Json& line) {
  std::string text = line.dump() + "\n";
  for (size_t done = 0; done < text.size();) {
    ssize_t wrote = write(fd, text.data() + done, text.size() - done);
    if (wrote <= 0) _exit(1);  // nobody listens any more
    done += static_cast<size_t>(wrote);
  }
}

Json told(uint64_t seed, const Outcome& outcome) {
  Json faults = Json::object();
  for (const auto& [fault, count] : outcome.faults) faults[name_of(fault)] = count;
  return {{"seed", seed},
          {"violations", outcome.violations},
          {"sent", outcome.sent},
          {"acked", outcome.acked},
          {"failed", outcome.failed},
          {"promises_checked", outcome.promises_checked},
          {"votes_checked", outcome.votes_checked},
          {"replicas_compared", outcome.replicas_compared},
          {"entries_compared", outcome.entries_compared},
          {"deletions_checked", outcome.deletions_checked},
          {"followers_cut_off", outcome.followers_cut_off},
          {"undisturbed", outcome.undisturbed},
          {"full_disks_not_started_on", outcome.full_disks_not_started_on},
          {"catalogs_compared", outcome.catalogs_compared},
          {"resources_checked", outcome.resources_checked},
          {"admissions_checked", outcome.admissions_checked},
          {"repeats_checked", outcome.repeats_checked},
          {"fetches_checked", outcome.fetches_checked},
          {"marks_checked", outcome.marks_checked},
          {"votes_seen", outcome.votes_seen},
          {"ends_seen", outcome.ends_seen},
          {"trims_seen", outcome.trims_seen},
          {"records_read", outcome.records_read},
          {"commits_seen", outcome.commits_seen},
          {"kafka_checked", outcome.kafka_checked},
          {"operations", outcome.operations},
          {"virtual_ms", outcome.virtual_ms},
          {"faults", faults},
          {"effects", outcome.effects}};
}

constexpr int64_t kShortestMs = 120'000;

// A cluster that did nothing broke nothing.
std::optional<std::string> did_too_little(const Plan& plan, const Outcome& outcome) {
  bool is_struck = plan.drawn.empty() || outcome.strikes >= kFewestStrikes;
  bool is_used = outcome.acked >= kFewestAcked && outcome.operations >= kFewestOperations;
  if (is_struck && is_used && outcome.virtual_ms >= kShortestMs) return std::nullopt;
  return "TOO LITTLE: " + std::to_string(outcome.operations) + " operations, " +
         std::to_string(outcome.acked) + " records acknowledged, " +
         std::to_string(outcome.strikes) + " strikes that did something, " +
         std::to_string(outcome.virtual_ms) + " ms";
}

Json hits_since_start() {
  Json hits = Json::object();
  for (const Mark* mark : Mark::all()) hits[mark->name] = mark->hits;
  for (Mark* mark : Mark::all()) mark->hits = 0;
  return hits;
}

// Runs a seed once more, in a process with other addresses and other bytes in fresh memory; a
// simulation that differs then depends on something else than its seed.
std::optional<std::string> differs_again(uint64_t seed, const Cuts& cuts, uint64_t fingerprint) {
  // By the process, whose file may have been replaced meanwhile.
  std::string self = "/proc/" + std::to_string(getpid()) + "/exe";
  std::string command = "GLIBC_TUNABLES=glibc.malloc.perturb=165 '" + self + "' fingerprint " +
                        std::to_string(seed) + " " + to_text(cuts) + " 2>/dev/null";
  std::FILE* pipe = popen(command.c_str(), "r");
  CHECK(pipe != nullptr);
  uint64_t again = 0;
  bool said = std::fscanf(pipe, "%" SCNx64, &again) == 1;
  pclose(pipe);
  if (said && again == fingerprint) return std::nullopt;
  return "DETERMINISM: once more, with other memory, it went another way";
}

std::string contents(int file) {
  off_t bytes = lseek(file, 0, SEEK_END);
  std::string out(static_cast<size_t>(std::max<off_t>(bytes, 0)), ' ');
  ssize_t got = pread(file, out.data(), out.size(), 0);
  out.resize(static_cast<size_t>(std::max<ssize_t>(got, 0)));
  return out;
}

// Of one that did not say that it is done.
std::string why_ended(int status, const std::string& said) {
  const std::string how = "its process ended: ";
  if (!WIFSIGNALED(status)) return how + "exit " + std::to_string(WEXITSTATUS(status));
  switch (int signal = WTERMSIG(status)) {
    case SIGABRT:
      return why_aborted(said);
    case SIGXCPU:
      return how + "it computed for more than " +
             std::to_string(std::chrono::seconds(kLongestSeed).count()) + " s";
    default:
      return how + "signal " + std::to_string(signal);
  }
}

class Runs {
 public:
  explicit Runs(const RunOptions& options)
      : options_(options), began_(std::chrono::steady_clock::now()), totals_(options.first) {}

  Search find_one() {
    quiet_ = true;
    for (unsigned k = 0; k < options_.jobs; ++k) begin(options_.first + k);
    while (!workers_.empty()) {
      listen();
      if (finding_) end_those_from(finding_->seed);
    }
    return {finding_, totals_.next()};
  }

  bool run() {
    hold_signals();
    for (unsigned k = 0; k < options_.jobs; ++k) begin(options_.first + k);
    while (!workers_.empty()) listen();
    std::chrono::duration<double> passed = std::chrono::steady_clock::now() - began_;
    options_.json ? totals_.print_json(passed.count(), options_.jobs)
                  : totals_.print(passed.count(), options_.jobs, options_.last);
    if (is_interrupted_) return false;
    bool is_whole = to_text(options_.cuts).empty();
    bool all_looked = !is_whole || totals_.report_idle() == 0;
    bool all_marked = !options_.judges_marks || totals_.report_wrong_marks() == 0;
    return all_marked && all_looked && totals_.broken() == 0;
  }

 private:
  struct Worker {
    pid_t pid = 0;
    uint64_t seed = 0;  ///< under way
    bool ended = false;
    int words = -1;  ///< what it says on stderr, of this seed alone
    std::string unread;
  };

  bool is_late() const {
    auto passed = std::chrono::steady_clock::now() - began_;
    return options_.minutes > 0 && passed >= std::chrono::minutes(options_.minutes);
  }

  void begin(uint64_t seed) {
    if (seed > options_.last) return;
    int ends[2];
    CHECK(pipe(ends) == 0);
    int words = memfd_create("stderr", 0);
    CHECK(words >= 0);
    pid_t pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) {
      close(ends[0]);
      if (dup2(words, STDERR_FILENO) < 0) _exit(1);
#ifdef STRANDLOG_MUTANTS
      active_mutant = options_.mutant;
#endif
      for (; seed <= options_.last && !is_late(); seed += options_.jobs) {
        // Failing disks fill the log; replay shows it.
        if (ftruncate(words, 0) != 0 || lseek(words, 0, SEEK_SET) != 0) _exit(1);
        limit_cpu(kLongestSeed);
        say(ends[1], {{"begin", seed}});
        const Plan plan = cut_down(draw_plan(seed), options_.cuts);
        if (options_.needs &&
            std::count(plan.drawn.begin(), plan.drawn.end(), *options_.needs) == 0) {
          say(ends[1], {{"seed", seed}, {"violations", Json::array()}});
          continue;
        }
        Outcome outcome = simulate(plan, {.judges_all = options_.mutant != Mutant::kNone});
        if (seed % kSeedsPerRepetition == 0 && options_.mutant == Mutant::kNone) {
          auto differs = differs_again(seed, options_.cuts, outcome.fingerprint);
          if (differs) outcome.violations.push_back(*differs);
        }
        auto too_little = did_too_little(plan, outcome);
        bool is_whole = to_text(options_.cuts).empty() && outcome.violations.empty();
        if (too_little && is_whole) outcome.violations.push_back(*too_little);
        Json line = told(seed, outcome);
        line["marks"] = hits_since_start();
        line["memory_kept"] = mallinfo2().uordblks;
        say(ends[1], line);
      }
      say(ends[1], {{"end", true}});
      _exit(0);
    }
    close(ends[1]);
    workers_[ends[0]] = {pid, seed, false, words, {}};
  }

  // The workers inherit that: a terminal interrupts them, too, and it is for this process to end
  // them.
  void hold_signals() {
    sigset_t held;
    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGTERM);
    sigprocmask(SIG_BLOCK, &held, nullptr);
    signals_ = signalfd(-1, &held, SFD_CLOEXEC);
    CHECK(signals_ >= 0);
  }

  // What is below a finding may still break a promise, and is lower.
  void end_those_from(uint64_t seed) {
    for (auto it = workers_.begin(); it != workers_.end();) {
      const Worker& worker = it->second;
      if (worker.seed < seed) {
        ++it;
        continue;
      }
      kill(worker.pid, SIGKILL);
      waitpid(worker.pid, nullptr, 0);
      close(it->first);
      close(worker.words);
      it = workers_.erase(it);
    }
  }

  void listen() {
    std::vector<pollfd> polled = {{signals_, POLLIN, 0}};
    for (const auto& [fd, worker] : workers_) polled.push_back({fd, POLLIN, 0});
    if (poll(polled.data(), polled.size(), -1) < 0) return;
    is_interrupted_ = polled[0].revents != 0;
    if (is_interrupted_) return end_those_from(0);
    for (size_t i = 1; i < polled.size(); ++i) {
      if (polled[i].revents != 0) read_from(polled[i].fd);
    }
  }

  void read_from(int fd) {
    char buffer[65536];
    ssize_t got = read(fd, buffer, sizeof buffer);
    Worker& worker = workers_.at(fd);
    if (got <= 0) return bury(fd);
    worker.unread.append(buffer, static_cast<size_t>(got));
    for (size_t end; (end = worker.unread.find('\n')) != std::string::npos;) {
      hear(worker, Json::parse(worker.unread.substr(0, end)));
      worker.unread.erase(0, end + 1);
    }
  }

  void hear(Worker& worker, const Json& line) {
    if (line.contains("begin")) {
      worker.seed = line["begin"];
    } else if (line.contains("end")) {
      worker.ended = true;
    } else {
      count(line);
    }
  }

  void bury(int fd) {
    Worker worker = workers_.at(fd);
    workers_.erase(fd);
    close(fd);
    int status = 0;
    waitpid(worker.pid, &status, 0);
    std::string said = contents(worker.words);
    close(worker.words);
    if (worker.ended) return;
    count({{"seed", worker.seed}, {"violations", {why_ended(status, said)}}});
    begin(worker.seed + options_.jobs);
  }

  void count(const Json& line) {
    totals_.add(line);
    const Json& violations = line["violations"];
    if (quiet_) {
      uint64_t seed = line["seed"];
      bool is_lowest = !violations.empty() && (!finding_ || seed < finding_->seed);
      if (is_lowest) finding_ = {seed, violations.get<std::vector<std::string>>()};
      return;
    }
    if (options_.json) {
      std::printf("%s\n", line.dump().c_str());
    } else {
      for (const auto& violation : violations) {
        std::printf("seed %" PRIu64 ": %s\n", line["seed"].get<uint64_t>(),
                    violation.get<std::string>().c_str());
      }
    }
    std::fflush(stdout);
  }

  RunOptions options_;
  SteadyTime began_;
  bool quiet_ = false;
  std::optional<Finding> finding_;
  std::map<int, Worker> workers_;  ///< by the end of the pipe that is read
  int signals_ = -1;               ///< those that interrupt a run; none: they end the process
  bool is_interrupted_ = false;
  Totals totals_;
};

}  // namespace

Search find_one(const RunOptions& options) { return Runs(options).find_one(); }

bool run_seeds(const RunOptions& options) { return Runs(options).run(); }

}  // namespace strandlog::sim
