// queue jobs and queue purge: list a queue's jobs, and end them.
#include <algorithm>

#include "tools/cli/frame/time_text.h"
#include "tools/cli/queue/job_names.h"

namespace strandlog::tools {
namespace {

/// In the order of client::JobState.
std::vector<std::string> job_states() {
  return {"waiting", "in_flight", "delayed", "dying", "dead"};
}

Report report_of_jobs(const std::vector<client::JobDescription>& jobs) {
  const std::vector<std::string> states = job_states();
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  Report report{.document = Json::array()};
  const bool has_priorities =
      std::ranges::any_of(jobs, [](const auto& job) { return job.priority.has_value(); });
  std::vector<std::string> head{"JOBS",     "COUNT", "STATE", "DELIVERIES",
                                "FAILURES", "UNTIL", "HOLDER"};
  if (has_priorities) head.emplace_back("PRIORITY");
  Table table(std::move(head));
  for (const client::JobDescription& job : jobs) {
    const std::string& state = states.at(static_cast<size_t>(job.state));
    const std::string until = job.due_ms == 0 ? "" : rfc3339(job.due_ms);
    const bool has_counts = job.state != client::JobState::kDead;
    report.document.push_back({{"topic", job.where.topic},
                               {"partition", job.where.partition},
                               {"offset", job.begin},
                               {"last_offset", job.end - 1},
                               {"count", job.count},
                               {"state", state},
                               {"deliveries", has_counts ? Json(job.deliveries) : Json()},
                               {"failures", has_counts ? Json(job.failures) : Json()},
                               {"priority", job.priority ? Json(*job.priority) : Json()},
                               {"until", or_null(until)},
                               {"member", or_null(job.member)},
                               {"client", or_null(job.client_id)},
                               {"host", or_null(job.host)}});
    report.names.push_back(name_of(job));
    std::string holder = job.state == client::JobState::kInFlight ? "(gone)" : "-";
    if (!job.member.empty()) holder = job.client_id + (job.host.empty() ? "" : " at " + job.host);
    std::vector<std::string> row{name_of(job),
                                 std::to_string(job.count),
                                 state,
                                 has_counts ? std::to_string(job.deliveries) : "-",
                                 has_counts ? std::to_string(job.failures) : "-",
                                 until.empty() ? "-" : until,
                                 holder};
    if (has_priorities) row.push_back(job.priority ? std::to_string(*job.priority) : "-");
    table.add(std::move(row));
  }
  report.table = table.text();
  return report;
}

Result<Exit> list_queue_jobs(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  client::JobQuery query{.limit = static_cast<uint32_t>(values.integer("limit"))};
  if (values.has("state")) {
    const std::vector<std::string> states = job_states();
    query.state = static_cast<client::JobState>(std::ranges::find(states, values.text("state")) -
                                                states.begin());
  }
  if (values.has("from")) {
    ASSIGN(const client::JobRange from, parse_job_range(values.text("from")));
    query.partition = from.where;
    query.from = from.begin;
  }
  ASSIGN(auto client, invocation.connect());
  const auto jobs = lift(client.admin().list_jobs(invocation.positionals[0], query));
  if (!jobs.ok()) return explained(invocation, jobs.error(), "queue list");
  invocation.print(report_of_jobs(*jobs));
  std::map<client::TopicPartition, uint32_t> rows;
  for (const client::JobDescription& job : *jobs) {
    if (++rows[job.where] == query.limit)
      invocation.note("there may be more: continue with --from " +
                      name_of(client::JobRange{job.where, job.begin, job.begin + 1}));
  }
  return Exit::kDone;
}

Result<Exit> purge_queue_jobs(Invocation& invocation) {
  const std::string& name = invocation.positionals[0];
  const bool is_dead = invocation.values.flag("dead"), is_dry_run = !invocation.values.flag("yes");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto queue = lift(admin.describe_queue(name));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  uint64_t count = is_dead ? queue->total.revivable : queue->total.waiting + queue->total.delayed;
  if (!is_dry_run) {
    ASSIGN(count, lift(is_dead ? admin.purge_dead_jobs(name) : admin.purge_queue(name)));
  }
  invocation.print({{{"queue", name}, {"dry_run", is_dry_run}, {"purged", count}},
                    (is_dry_run ? "would purge " : "purged ") +
                        counted(count, is_dead ? "dead job" : "job") + "\n",
                    {name}});
  if (!is_dry_run) return Exit::kDone;
  invocation.note("dry run: nothing was purged; add --yes to purge");
  return Exit::kUsage;
}

}  // namespace

Command queue_jobs_command() {
  return {.path = "queue jobs",
          .summary = "list a queue's unfinished and dead jobs, with their attempts and holders",
          .options = {{.name = "state",
                       .type = OptionType::kChoice,
                       .choices = job_states(),
                       .help = "only the jobs in this state"},
                      {.name = "from",
                       .unit = "TOPIC/PARTITION@OFFSET",
                       .help = "only that partition, from that offset on"},
                      {.name = "limit",
                       .type = OptionType::kInteger,
                       .fallback = "100",
                       .min = 1,
                       .max = 10'000,
                       .help = "rows per partition; a row can stand for many jobs"}},
          .positionals = {{.name = "NAME", .help = "the queue"}},
          .examples = {"strandlog queue jobs mail --state dead"},
          .json = R"([{"topic","partition","offset","last_offset","count","state","deliveries",)"
                  R"("failures","priority","until","member","client","host"},…])",
          .exits = asking({{Exit::kNotFound, "no such queue or partition"}}),
          .handler = list_queue_jobs};
}

Command queue_purge_command() {
  return {.path = "queue purge",
          .summary = "end a queue's waiting and delayed jobs without running them",
          .options = {{.name = "dead",
                       .type = OptionType::kBool,
                       .help = "purge the dead jobs instead, so that no redrive returns them"},
                      {.name = "yes",
                       .type = OptionType::kBool,
                       .help = "purge; otherwise only count"}},
          .positionals = {{.name = "NAME", .help = "the queue; its records and running jobs stay"}},
          .examples = {"strandlog queue purge mail --yes"},
          .json = R"({"queue","dry_run","purged"})",
          .exits = asking({{Exit::kNotFound, "no such queue"},
                           {Exit::kUsage, "invalid usage, or a dry run without --yes"}}),
          .handler = purge_queue_jobs};
}

}  // namespace strandlog::tools
