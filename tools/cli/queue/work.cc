// queue work: runs a command for each job of a queue.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <list>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/queue/job_guardian.h"
#include "tools/cli/queue/job_names.h"
#include "tools/cli/queue/job_process.h"

namespace strandlog::tools {
namespace {

class JobRunner {
 public:
  JobRunner(const Invocation& invocation, client::Admin admin, client::QueueConsumer queue,
            std::string program, const JobGuardian& guardian)
      : invocation_(invocation),
        admin_(std::move(admin)),
        queue_(std::move(queue)),
        program_(std::move(program)),
        guardian_(guardian) {}

  /// After an error or a signal, it takes no further jobs and finishes those that run.
  Result<Exit> run() {
    const auto limit = static_cast<size_t>(invocation_.values.integer("jobs"));
    Result<bool> goes_on = true;
    while (true) {
      acknowledge();
      const bool takes = goes_on.ok() && *goes_on && !is_stopping();
      if (!takes && running_.empty()) break;
      if (takes && running_.size() < limit) {
        goes_on = take(limit - running_.size());
      } else {
        std::this_thread::sleep_for(pause());
      }
    }
    invocation_.note(counted(succeeded_, "job") + " succeeded, " + counted(failed_, "attempt") +
                     " failed" +
                     (postponed_ == 0 ? "" : ", " + std::to_string(postponed_) + " postponed"));
    invocation_.print(
        {{{"succeeded", succeeded_}, {"failed", failed_}, {"postponed", postponed_}}});
    if (!goes_on.ok()) return goes_on.error();
    return interrupted() ? Exit::kInterrupted : Exit::kDone;
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Running {
    client::Job job;
    pid_t process = 0;
    Clock::time_point renewed;    ///< the last attempt
    Clock::time_point confirmed;  ///< the last one that has succeeded
    bool is_renewing = false;
    bool is_held = true;
    Clock::time_point started = renewed;
    std::optional<Clock::time_point> stopped = {};  ///< when it got SIGTERM
    std::optional<DelayFile> delay = {};
  };
  static constexpr std::chrono::seconds kKillAfter{10};

  static std::string job_name(const client::TopicPartition& where, int64_t offset) {
    return "job " + name_of(client::JobRange{where, offset, offset + 1});
  }

  /// The end of a process is noticed within an eighth of its run time.
  Clock::duration pause() const {
    using namespace std::chrono_literals;
    return std::clamp<Clock::duration>((Clock::now() - last_start_) / 8, 200us, 50ms);
  }

  bool is_stopping() const { return interrupted() || invocation_.out->stopped(); }

  /// False when the work is done.
  Result<bool> take(size_t count) {
    const auto wait = running_.empty() ? client::milliseconds(200)
                                       : std::chrono::ceil<client::milliseconds>(pause());
    ASSIGN(auto jobs, lift(queue_.poll(count, wait)));
    for (client::Job& job : jobs) TRY(start(std::move(job)));
    if (!running_.empty() || !invocation_.values.flag("until-empty")) return true;
    const auto queue = admin_.describe_queue(invocation_.positionals[0]);
    if (!queue.ok() && queue.error().retry == client::Retry::kNever) return lifted(queue.error());
    if (!queue.ok()) print_warning(queue.error().text + "; retrying");
    return !queue.ok() || queue->total.unfinished() > 0;
  }

  Result<void> start(client::Job job) {
    last_start_ = Clock::now();
    if (Running* earlier = find(job.where, job.offset)) {  // a new leader has delivered it again
      earlier->renewed = earlier->confirmed = last_start_;
      return {};
    }
    const std::vector<std::string>& words = invocation_.positionals;
    std::optional<DelayFile> delay;
    if (invocation_.values.flag("delay-from-fd3")) {
      ASSIGN(delay, DelayFile::create());
    }
    const JobExtras extras{invocation_.values.flag("headers"), delay ? &*delay : nullptr};
    ASSIGN(const pid_t process,
           start_job(program_, {words.begin() + 1, words.end()}, job, extras, guardian_));
    job.value.reset();
    running_.push_back({std::move(job), process, last_start_, last_start_});
    running_.back().delay = std::move(delay);
    return {};
  }

  Running* find(const client::TopicPartition& where, int64_t offset) {
    const auto found = std::ranges::find_if(running_, [&](const Running& one) {
      return one.is_held && one.job.offset == offset && one.job.where == where;
    });
    return found == running_.end() ? nullptr : &*found;
  }

  static void stop(Running& one) {
    if (one.stopped) return;
    one.stopped = Clock::now();
    kill(-one.process, SIGTERM);
  }

  /// Like end_of_job(). A job that was stopped has failed, and leaves no process behind.
  std::optional<JobEnd> check_process(Running& one) const {
    const std::optional<JobEnd> end = end_of_job(one.process);
    if (one.stopped && (end || Clock::now() >= *one.stopped + kKillAfter))
      kill(-one.process, SIGKILL);
    if (end) {
      guardian_.forget(one.process);
      return one.stopped ? JobEnd{"a timeout"} : end;
    }
    const OptionValues& values = invocation_.values;
    if (values.has("job-timeout") && Clock::now() >= one.started + values.duration("job-timeout"))
      stop(one);
    return std::nullopt;
  }

  /// True if its process has ended.
  bool acknowledge(Running& one) {
    const std::optional<JobEnd> end = check_process(one);
    if (!one.is_held) return end.has_value();
    if (!end) {
      // Renewing often also tells soon that a lock is gone.
      const auto interval = std::min(one.job.lock_timeout / 4, client::milliseconds(1000));
      if (Clock::now() < one.renewed + interval) return false;
      one.renewed = Clock::now();
      one.is_renewing = true;
      queue_.renew(one.job);
      return false;
    }
    const OptionValues& values = invocation_.values;
    if (values.has("postpone-status") && end->status == values.integer("postpone-status")) {
      const auto delay = chosen_delay(one, job_name(one.job.where, one.job.offset));
      queue_.postpone(one.job, delay.value_or(values.duration("postpone-delay")));
      ++postponed_;
      return true;
    }
    ++(end->failure.empty() ? succeeded_ : failed_);
    end->failure.empty() ? queue_.accept(one.job) : fail(one, *end);
    return true;
  }

  void fail(const Running& one, const JobEnd& end) {
    invocation_.out->look();  // the job may have failed because nobody reads its output
    const std::string name = job_name(one.job.where, one.job.offset);
    const OptionValues& values = invocation_.values;
    const bool is_rejected =
        values.has("reject-status") && end.status == values.integer("reject-status");
    if (is_rejected) {
      queue_.reject(one.job);
    } else if (const auto delay = chosen_delay(one, name)) {
      queue_.release_after(one.job, *delay);
    } else if (!is_stopping() || one.stopped) {
      // A supervisor may signal the jobs together with the worker. Closing hands them back.
      queue_.release(one.job);
    }
    invocation_.note(name + (is_rejected ? " was rejected with " : " failed with ") + end.failure +
                     " in delivery " + std::to_string(one.job.deliveries));
  }

  static std::optional<client::milliseconds> chosen_delay(const Running& one,
                                                          const std::string& name) {
    if (!one.delay) return std::nullopt;
    const auto delay = one.delay->read();
    if (delay.ok()) return *delay;
    print_warning(name + " gets the usual delay: " + delay.error().text);
    return std::nullopt;
  }

  // Another worker gets a job whose lock has ended, and then the later jobs of its key.
  void acknowledge() {
    running_.remove_if([this](Running& one) { return acknowledge(one); });
    for (const auto& [where, offset, error] : queue_.commit()) {
      Running* one = find(where, offset);
      if (one == nullptr) {
        print_warning(job_name(where, offset) + " may run again: " + error.text);
        continue;
      }
      one->is_renewing = false;
      if (error.code != client::Code::kConflict &&
          Clock::now() < one->confirmed + one->job.lock_timeout)
        continue;
      print_warning("stopping " + job_name(where, offset) + ": " + error.text);
      one->is_held = false;
      stop(*one);
    }
    for (Running& one : running_) {
      if (std::exchange(one.is_renewing, false)) one.confirmed = one.renewed;
    }
  }

  const Invocation& invocation_;
  client::Admin admin_;
  client::QueueConsumer queue_;
  const std::string program_;
  const JobGuardian& guardian_;
  std::list<Running> running_;
  Clock::time_point last_start_;
  uint64_t succeeded_ = 0, failed_ = 0, postponed_ = 0;
};

/// "PID@HOST", by which `queue jobs` shows the holder of a job.
std::string worker_name() {
  std::array<char, 200> host{};
  gethostname(host.data(), host.size() - 1);
  return std::to_string(getpid()) + "@" + host.data();
}

Result<Exit> work_on_queue(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  if (values.has("postpone-status") && values.has("reject-status") &&
      values.integer("postpone-status") == values.integer("reject-status"))
    return Error{Code::kInvalidArgument, "--postpone-status and --reject-status must differ"};
  ASSIGN(std::string program, find_program(invocation.positionals[1]));
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit statuses are lost
  ASSIGN(const auto guardian, JobGuardian::start());
  ASSIGN(auto client, invocation.connect());
  auto queue = lift(client.queue_consumer(invocation.positionals[0], worker_name()));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  const OnInterrupt finishes_running_jobs({});
  return JobRunner(invocation, client.admin(), std::move(*queue), std::move(program), *guardian)
      .run();
}

}  // namespace

Command queue_work_command() {
  return {
      .path = "queue work",
      .summary = "run a command for each job; exit status 0 accepts it, any other retries it",
      .options = {{.name = "jobs",
                   .flag = 'j',
                   .type = OptionType::kInteger,
                   .fallback = "1",
                   .min = 1,
                   .max = JobGuardian::kMaxJobs,
                   .help = "run this many commands at a time"},
                  {.name = "job-timeout",
                   .type = OptionType::kDuration,
                   .unit = "s",
                   .min = 1,
                   .max = 2'592'000'000,
                   .help = "a job that runs longer gets SIGTERM, 10 s later SIGKILL, and fails"},
                  {.name = "until-empty",
                   .type = OptionType::kBool,
                   .help = "exit when no job is waiting, delayed, or in flight on any worker"},
                  {.name = "headers",
                   .type = OptionType::kBool,
                   .help =
                       "pass each header as a variable: trace-id as STRANDLOG_JOB_HEADER_TRACE_ID"},
                  {.name = "reject-status",
                   .type = OptionType::kInteger,
                   .min = 1,
                   .max = 255,
                   .help = "this exit status rejects the job, so it is dead without a retry"},
                  {.name = "postpone-status",
                   .type = OptionType::kInteger,
                   .min = 1,
                   .max = 255,
                   .help = "this exit status postpones the job, which is no failure"},
                  {.name = "postpone-delay",
                   .type = OptionType::kDuration,
                   .unit = "s",
                   .fallback = "1m",
                   .min = 0,
                   .max = 31'536'000'000,
                   .help = "for how long, unless the command chooses a delay"},
                  {.name = "delay-from-fd3",
                   .type = OptionType::kBool,
                   .help = "a command that fails or postpones may write its delay, such as 90s, to "
                           "file descriptor 3"}},
      .positionals = {{.name = "NAME", .help = "the queue"},
                      {.name = "COMMAND",
                       .help = "after --: a program and its arguments, run without a shell. Its "
                               "stdin has the record's value. The variables STRANDLOG_JOB_TOPIC, "
                               "_PARTITION, _OFFSET, _KEY and _DELIVERIES describe the job",
                       .repeated = true}},
      .examples = {"strandlog queue work mail --jobs 8 -- ./send-mail",
                   "strandlog queue work mail --until-empty -- wc -c"},
      .json = R"({"succeeded","failed","postponed"}, after the output of the jobs)",
      .exits = asking({{Exit::kNotFound, "no such queue"}}),
      .handler = work_on_queue};
}

}  // namespace strandlog::tools
