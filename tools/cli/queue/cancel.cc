// queue cancel and queue make-due: change one job.
#include <array>

#include "base/shared_json.h"
#include "tools/cli/queue/job_names.h"

namespace strandlog::tools {
namespace {

using FoundState = client::FoundJob::State;

Result<client::JobKey> job_key_of(const Invocation& invocation, client::Admin& admin) {
  const OptionValues& values = invocation.values;
  if (values.has("topic")) return client::JobKey{values.text("topic"), values.text("key")};
  const auto queue = lift(admin.describe_queue(invocation.positionals[0]));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  if (queue->topics.size() != 1)
    return Error{Code::kInvalidArgument, "the queue has several topics: add --topic"};
  return client::JobKey{queue->topics.front(), values.text("key")};
}

Result<client::FoundJob> change_named_job(Invocation& invocation, bool cancels) {
  const std::vector<std::string>& words = invocation.positionals;
  const bool has_key = invocation.values.has("key");
  if (has_key == (words.size() > 1) || (!has_key && invocation.values.has("topic")))
    return Error{Code::kInvalidArgument,
                 "name one job, either as TOPIC/PARTITION@OFFSET or with --key"};
  client::JobRange range{{}, 0, 1};
  if (!has_key) {
    ASSIGN(range, parse_job_range(words[1]));
  }
  if (range.end != range.begin + 1)
    return Error{Code::kInvalidArgument, "name one job, and not a range"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto change = [&](const auto& job) -> Result<client::FoundJob> {
    auto found =
        lift(cancels ? admin.cancel_job(words[0], job) : admin.make_job_due(words[0], job));
    if (!found.ok()) return explained(invocation, found.error());
    return found;
  };
  if (!has_key) return change(client::JobPosition{range.where, range.begin});
  ASSIGN(const client::JobKey key, job_key_of(invocation, admin));
  return change(key);
}

/// `sentences` are in the order of FoundState.
void print_found_job(const Invocation& invocation, const client::FoundJob& job,
                     const std::array<const char*, 4>& sentences) {
  const auto state = static_cast<size_t>(job.was);
  const std::string name = name_of(client::JobRange{job.where, job.offset, job.offset + 1});
  invocation.print({{{"queue", invocation.positionals[0]},
                     {"topic", job.where.topic},
                     {"partition", job.where.partition},
                     {"offset", job.offset},
                     {"was", kFoundJobStates.at(state)}},
                    "job " + name + " " + sentences.at(state) + "\n",
                    {name}});
}

Result<Exit> cancel_queue_job(Invocation& invocation) {
  ASSIGN(const client::FoundJob job, change_named_job(invocation, true));
  print_found_job(invocation, job,
                  {"was waiting, and is cancelled", "is cancelled, but may have started",
                   "is running, and will not be retried", "had finished"});
  return Exit::kDone;
}

Result<Exit> make_queue_job_due(Invocation& invocation) {
  ASSIGN(const client::FoundJob job, change_named_job(invocation, false));
  print_found_job(
      invocation, job,
      {"is due now", "is due now, and may have started", "is running already", "had finished"});
  return job.was < FoundState::kRunning ? Exit::kDone : Exit::kConflict;
}

/// What both commands share.
Command one_job_command() {
  return {.path = "",
          .summary = "",
          .options = {{.name = "key",
                       .unit = "KEY",
                       .help = "all unfinished jobs with this key; the topic needs key.index=true"},
                      {.name = "topic",
                       .unit = "TOPIC",
                       .help = "with --key, if the queue has several topics"}},
          .positionals = {{.name = "NAME", .help = "the queue"},
                          {.name = "JOB",
                           .help = "as `queue jobs` names it: mail/0@7",
                           .required = false}},
          .json = R"({"queue","topic","partition","offset","was"})"};
}

}  // namespace

Command queue_cancel_command() {
  Command command = one_job_command();
  command.path = "queue cancel";
  command.summary = "end one job; if it is running, it finishes but is not retried";
  command.examples = {"strandlog queue cancel mail orders/0@0"};
  command.exits = asking({{Exit::kNotFound, "no such queue, key or offset"}});
  command.handler = cancel_queue_job;
  return command;
}

Command queue_make_due_command() {
  Command command = one_job_command();
  command.path = "queue make-due";
  command.summary = "end the delay of one job, so that it can run now";
  command.examples = {"strandlog queue make-due mail orders/0@0"};
  command.exits = asking({{Exit::kNotFound, "no such queue, key or offset"},
                          {Exit::kConflict, "the job is running or finished"}});
  command.handler = make_queue_job_due;
  return command;
}

}  // namespace strandlog::tools
