// Dev copies: a broker's disk copied at one moment, put back later, or run beside the original.
#include "tools/cli/dev/dev_copies.h"

#include <filesystem>
#include <thread>

#include "tools/cli/dev/dev_cluster.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::milliseconds kStillPatience{5000};
constexpr int kFirstClone = 3;  // after the Kafka and HTTP ports
constexpr int kMostClones = 9;  // of one broker: ports between it and the next one

Error failed(const std::string& what, const std::error_code& why) {
  return Error{Code::kIo, what + " failed: " + why.message()};
}

bool is_there(const std::string& path) {
  std::error_code unknown;  // whoever uses it hears why
  return fs::exists(path, unknown);
}

Result<void> copy_into(const std::string& from, const std::string& to) {
  std::error_code failure;
  fs::create_directories(to, failure);
  if (failure) return failed("creating " + to, failure);
  fs::permissions(to, fs::perms::owner_all, failure);
  fs::recursive_directory_iterator entry(from, failure);
  for (; !failure && entry != fs::recursive_directory_iterator(); entry.increment(failure)) {
    if (interrupted()) return Error{Code::kInterrupted, "interrupted while copying " + from};
    const fs::path target = to / entry->path().lexically_relative(from);
    const bool is_directory = entry->is_directory(failure);
    if (is_directory) fs::create_directory(target, entry->path(), failure);
    if (!is_directory && !failure) fs::copy_file(entry->path(), target, failure);
    if (failure) break;
  }
  if (failure) return failed("copying " + from + " to " + to, failure);
  return {};
}

/// The whole copy or none.
Result<void> copy_disk(const std::string& from, const std::string& to) {
  const std::string part = to + ".part";
  if (is_there(part))
    return Error{Code::kConflict,
                 part + " already exists: delete it if an interrupted copy left it"};
  std::error_code failure;
  auto copied = copy_into(from, part);
  if (copied.ok()) {
    fs::rename(part, to, failure);
    if (!failure) return {};
    copied = failed("renaming " + part, failure);
  }
  fs::remove_all(part, failure);
  return copied;
}

/// Holds a running broker still; one that was paused before stays so.
class Stillness {
 public:
  Stillness(DevCluster& cluster, int broker) : cluster_(cluster), broker_(broker) {}
  ~Stillness() {
    if (ours_) (void)cluster_.resume(broker_);
  }
  Stillness(const Stillness&) = delete;
  Stillness& operator=(const Stillness&) = delete;

  Result<void> begin() {
    ours_ = cluster_.state(broker_) == ProcessState::kRunning;
    if (ours_) guard_.emplace(cluster_.process(broker_));
    if (ours_) TRY(cluster_.pause(broker_));
    if (wait_still(cluster_.process(broker_), kStillPatience)) return {};
    return Error{Code::kTimeout, "broker " + std::to_string(broker_) +
                                     " is paused, but its disk I/O has not finished after 5 s"};
  }

 private:
  DevCluster& cluster_;
  int broker_;
  bool ours_ = false;
  std::optional<ResumeOnDeath> guard_;
};

Result<void> copy_broker(DevCluster& cluster, int broker, const std::string& to) {
  const std::string from = cluster.data_path(broker);
  if (!is_there(from + "/FORMAT"))
    return Error{Code::kNotFound,
                 "broker " + std::to_string(broker) + " has no data: " + from + " is empty"};
  if (is_there(to)) return Error{Code::kConflict, to + " already exists: choose another path"};
  if (to.starts_with(from + "/"))
    return Error{Code::kInvalidArgument,
                 to + " is inside the broker's data directory: choose another path"};
  Stillness stillness(cluster, broker);
  TRY(stillness.begin());
  return copy_disk(from, to);
}

/// What an invocation is about.
struct Asked {
  DevCluster cluster;
  int broker;
  std::string copy;  ///< absolute
};

Result<Asked> asked(const Invocation& invocation) {
  ASSIGN(auto cluster, DevCluster::open(invocation.values.text("dir")));
  ASSIGN(const int broker, cluster.number_of(invocation.positionals[0]));
  ASSIGN(auto copy, absolute_path(invocation.positionals[1]));
  return Asked{std::move(cluster), broker, std::move(copy)};
}

void tell(const Invocation& invocation, int broker, const std::string& copy) {
  invocation.print({.document = {{"broker", broker}, {"copy", copy}},
                    .table = "broker " + std::to_string(broker) + "  copy " + copy + "\n",
                    .names = {copy}});
}

Result<Exit> backup(Invocation& invocation) {
  const OnInterrupt on_interrupt({});
  ASSIGN(auto about, asked(invocation));
  TRY(copy_broker(about.cluster, about.broker, about.copy));
  tell(invocation, about.broker, about.copy);
  return Exit::kDone;
}

Result<Exit> restore_backup(Invocation& invocation) {
  const OnInterrupt on_interrupt({});
  ASSIGN(auto about, asked(invocation));
  if (!is_there(about.copy + "/FORMAT"))
    return Error{Code::kNotFound,
                 about.copy + " is not a copy of a data directory: it has no FORMAT file"};
  TRY(about.cluster.check_stopped(about.broker, "restoring a backup"));
  const std::string data = about.cluster.data_path(about.broker), next = data + ".next";
  if (about.copy == data || about.copy == next || about.copy.starts_with(data + "/"))
    return Error{
        Code::kInvalidArgument,
        about.copy +
            " would be deleted with the data directory it replaces: move the copy elsewhere"};
  std::error_code failure;
  for (const char* left : {"", ".part"}) fs::remove_all(next + left, failure);
  TRY(copy_disk(about.copy, next));
  TRY(about.cluster.wipe(about.broker));
  fs::rename(next, about.cluster.data_path(about.broker), failure);
  if (failure) return failed("renaming " + next, failure);
  tell(invocation, about.broker, about.copy);
  return Exit::kDone;
}

/// Two ports that no broker of this cluster has; peers' are 100 above.
Result<int> free_ports(const DevCluster& cluster, int broker) {
  for (int beside = kFirstClone; beside <= kMostClones; ++beside) {
    if (!is_taken(cluster.endpoint(broker, beside)) && !is_taken(cluster.peer(broker, beside)))
      return beside;
  }
  return Error{Code::kConflict, "every port between " + cluster.endpoint(broker) +
                                    " and the next broker's port is in use: stop a clone"};
}

Result<Exit> clone(Invocation& invocation) {
  const OnInterrupt on_interrupt({});
  ASSIGN(const auto program, program_beside("strandlogd"));
  ASSIGN(auto about, asked(invocation));
  ASSIGN(const int beside, free_ports(about.cluster, about.broker));
  const std::string config = about.copy + ".conf";
  if (is_there(config))
    return Error{Code::kConflict, config + " already exists: choose another path"};
  TRY(copy_broker(about.cluster, about.broker, about.copy));
  TRY(write_file(config, about.cluster.config_text(about.broker, about.copy, beside)));
  const std::string command = shell_word(program) + " --config " + shell_word(config);
  invocation.print({.document = {{"broker", about.broker},
                                 {"copy", about.copy},
                                 {"config", config},
                                 {"endpoint", about.cluster.endpoint(about.broker, beside)},
                                 {"command", command}},
                    .table = command + "\n",
                    .names = {about.copy}});
  invocation.note(
      "run this command to start the clone, and stop it with Ctrl-C; `dev status` and `dev down` "
      "do not manage clones");
  return Exit::kDone;
}

}  // namespace

std::vector<Command> dev_copy_commands(const Option& dir, const ExitMeanings& exits) {
  const Positional broker{.name = "N", .help = "broker ID"};
  const std::string copied = R"({"broker":2,"copy":"…"})";
  return {
      {.path = "dev backup",
       .summary = "make a point-in-time copy of a broker's data directory; a running broker is "
                  "paused during the copy",
       .options = {dir},
       .positionals = {broker, {.name = "COPY", .help = "directory to create"}},
       .examples = {"strandlog dev backup 2 /tmp/old-disk"},
       .json = copied,
       .exits = exits,
       .handler = backup},
      {.path = "dev restore-backup",
       .summary = "delete a stopped broker's data directory and replace it with a backup, to "
                  "simulate a stale data directory",
       .options = {dir},
       .positionals = {broker,
                       {.name = "COPY",
                        .help = "a directory created by `dev backup`; it is not modified"}},
       .examples = {"strandlog dev restore-backup 2 /tmp/old-disk"},
       .json = copied,
       .exits = exits,
       .handler = restore_backup},
      {.path = "dev clone",
       .summary = "copy a broker's data directory and print a command that runs the copy on other "
                  "ports, to simulate a cloned disk",
       .options = {dir},
       .positionals = {broker,
                       {.name = "COPY",
                        .help = "directory to create; COPY.conf is created next to it"}},
       .examples = {"strandlog dev clone 2 /tmp/clone"},
       .json = R"({"broker":2,"copy":"…","config":"….conf","endpoint":"127.0.0.1:17412",)"
               R"("command":"strandlogd --config ….conf"})",
       .exits = exits,
       .handler = clone},
  };
}

}  // namespace strandlog::tools
