// restore plan, restore force: partitions that lost a majority of their disks for good.
#include <algorithm>
#include <map>
#include <set>

#include "tools/cli/admin/discard.h"
#include "tools/cli/admin/partition.h"
#include "tools/cli/admin/recovery_watch.h"
#include "tools/cli/backup/recovering.h"
#include "tools/cli/backup/state_plan.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

using Stranded = std::vector<client::StrandedPartition>;

std::string stranded_name(const client::StrandedPartition& partition) {
  return partition.topic + "/" + std::to_string(partition.partition);
}

std::string what_to_do(const std::string& state) {
  static const std::map<std::string, std::string> kWords = {
      {"ready", "ready for forced recovery"},
      {"broker_silent", "start its brokers, with their data or with an empty data directory"},
      {"damaged", "corrupt on a running broker: see docs/runbooks/recovery.md"},
      {"catalog_first", "the catalog must be recovered first"},
      {"no_copy", "no replica is left: start its original disk, or force it to start again empty"}};
  const auto found = kWords.find(state);
  return found == kWords.end() ? state : found->second;
}

std::string numbers_text(const std::vector<int32_t>& brokers) {
  std::string out;
  for (const int32_t broker : brokers) out += (out.empty() ? "" : ",") + std::to_string(broker);
  return out.empty() ? "-" : out;
}

/// "1 (up to 4711)", the furthest first: that one will lead. The catalog's have no records.
std::string copies_text(std::vector<client::SurvivingCopy> copies) {
  std::stable_sort(copies.begin(), copies.end(),
                   [](const auto& a, const auto& b) { return a.end > b.end; });
  std::string out;
  for (const auto& copy : copies) {
    out += (out.empty() ? "" : ", ") + std::to_string(copy.broker);
    if (copy.end > 0) out += " (up to " + std::to_string(copy.end) + ")";
  }
  return out.empty() ? "-" : out;
}

/// Timestamps, by broker. What was acknowledged after the last record of a copy was lost with the
/// others' disks.
using LastRecords = std::map<std::pair<int32_t, client::TopicPartition>, int64_t>;

/// As far as their brokers tell it in time.
LastRecords last_records(client::Client& client, client::Admin& admin, const Stranded& stranded) {
  constexpr std::chrono::seconds kPatience{2};
  LastRecords last;
  if (stranded.empty()) return last;
  const auto cluster = admin.describe_cluster();
  if (!cluster.ok()) return last;
  for (const auto& broker : cluster->brokers) {
    std::map<client::TopicPartition, client::Position> ends;
    for (const auto& partition : stranded) {
      if (partition.topic == "__catalog") continue;  // it has no records
      for (const auto& copy : partition.left) {
        if (copy.broker == broker.broker && copy.end > 0)
          ends[{partition.topic, partition.partition}] = client::Position::at(copy.end - 1);
      }
    }
    client::ConsumerConfig config;
    config.copy_at = broker.address;
    auto consumer = client.consumer(config);
    if (ends.empty() || !consumer.ok() || !consumer->assign(ends).ok()) continue;
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    for (size_t left = ends.size(); left > 0 && std::chrono::steady_clock::now() < deadline;) {
      const auto polled = consumer->poll(left, std::chrono::milliseconds(100));
      if (!polled.ok()) break;
      for (const auto& record : polled->records) {
        last[{broker.broker, record.where}] = record.timestamp_ms;
      }
      left -= std::min(left, polled->records.size() + polled->events.size());
    }
  }
  return last;
}

Json quarantined_json(const client::StrandedPartition& partition) {
  Json copies = Json::array();
  for (const auto& [broker, directory, start, end] : partition.quarantined)
    copies.push_back(
        {{"broker", broker}, {"directory", directory}, {"start", start}, {"end", end}});
  return copies;
}

std::string quarantined_text(const Stranded& stranded) {
  Table table({"PARTITION", "QUARANTINED ON", "OFFSETS", "DIRECTORY"});
  bool has_any = false;
  for (const auto& partition : stranded) {
    for (const auto& [broker, directory, start, end] : partition.quarantined) {
      has_any = true;
      table.add({stranded_name(partition), std::to_string(broker),
                 end > start ? std::to_string(start) + " to " + std::to_string(end - 1) : "none",
                 directory});
    }
  }
  if (!has_any) return "";
  return table.text() +
         "A quarantined replica may lack later records, so no recovery uses it. To export it, run "
         "this on its broker:\n  strandlog log cat DIRECTORY TOPIC -o jsonl\n";
}

using PlanRows = std::vector<std::vector<std::string>>;

std::string plan_table(const PlanRows& rows) {
  Table table(
      {"PARTITION", "LOST ON", "UNREACHABLE", "LEFT ON", "LAST RECORD", "ARCHIVE", "STATE"});
  for (const auto& row : rows) table.add(row);
  return table.text();
}

/// The rows of the plan, with the states that the recovery has left.
std::string result_table(PlanRows rows, const Stranded& left) {
  std::map<std::string, std::string> states;
  for (const auto& one : left) states[stranded_name(one)] = what_to_do(one.state);
  for (auto& row : rows) row.back() = states.try_emplace(row.front(), "recovered").first->second;
  return plan_table(rows);
}

/// `effects` gets the text about configs, offsets, jobs and access.
Report stranded_report(const Stranded& stranded, const LastRecords& last, ArchivedRecords& archive,
                       std::string& effects, PlanRows& rows) {
  Report report{.document = Json::array()};
  for (const auto& partition : stranded) {
    Json left = Json::array();
    std::pair<int64_t, std::string> furthest = {-1, "-"};  // its end, and when that was sent
    for (const auto& copy : partition.left) {
      const auto sent = last.find({copy.broker, {partition.topic, partition.partition}});
      left.push_back({{"broker", copy.broker},
                      {"end", copy.end},
                      {"bytes", copy.bytes},
                      {"last_ms", sent == last.end() ? Json() : Json(sent->second)}});
      if (copy.end > furthest.first)
        furthest = {copy.end, sent == last.end() ? "-" : rfc3339(sent->second)};
    }
    const std::optional<int64_t> archived = archive.end_of(partition);
    const bool has_archived = archived > 0;
    report.document.push_back({{"topic", partition.topic},
                               {"partition", partition.partition},
                               {"lost", partition.lost},
                               {"silent", partition.silent},
                               {"left", std::move(left)},
                               {"archive_end", has_archived ? Json(*archived) : Json()},
                               {"state", partition.state},
                               {"quarantined", quarantined_json(partition)}});
    report.names.push_back(stranded_name(partition));
    rows.push_back(
        {stranded_name(partition), numbers_text(partition.lost), numbers_text(partition.silent),
         copies_text(partition.left), furthest.second,
         has_archived ? "up to " + std::to_string(*archived) : (archived ? "-" : "unknown"),
         (has_archived && partition.state == "no_copy") || starts_over(partition)
             ? "ready for forced recovery from the archive"
             : what_to_do(partition.state)});
  }
  report.table = stranded.empty() ? "every partition has a majority of its replicas\n"
                                  : plan_table(rows) + quarantined_text(stranded);
  if (stranded.size() == 1 && stranded.front().topic == "__catalog") {
    report.table +=
        "Until the catalog is recovered, topics can be missing from this list. `restore force "
        "--yes` "
        "also recovers\nall their partitions that have lost a majority. To see those first, run "
        "`restore force __catalog/0 --yes`, and plan again.\n";
  }
  const auto plan = stranded.empty() ? std::nullopt : archive.plan();
  add_recovery_fields(plan, report.document);
  if (plan) effects = recovery_text(*plan);
  return report;
}

/// Those that the user named, else all. The catalog comes first whoever is named.
Result<Stranded> list_stranded(const Invocation& invocation, client::Admin& admin) {
  ASSIGN(auto all, lift(admin.list_stranded()));
  const std::set<std::string> named(invocation.positionals.begin(), invocation.positionals.end());
  std::erase_if(all, [&](const auto& partition) {
    return !named.empty() && !named.contains(stranded_name(partition)) &&
           partition.topic != "__catalog";
  });
  return all;
}

/// True if a broker still waits afterwards.
bool name_waiting_brokers(const Invocation& invocation, client::Admin& admin, bool admit) {
  const auto waiting = lift(admin.waiting_brokers(admit));
  if (admit && !waiting.ok() && name_waiting_brokers(invocation, admin, false)) {
    invocation.note("cannot take them in: " + waiting.error().text);
    return true;
  }
  if (!waiting.ok() || waiting->empty()) return false;
  invocation.note(admit ? "took in the empty brokers " + numbers_text(*waiting)
                        : "the empty brokers " + numbers_text(*waiting) +
                              " wait, because no seed of theirs is in the cluster. If they are "
                              "meant for this one, `restore force --yes` takes them in");
  return !admit;
}

Result<Exit> plan(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (invocation.values.has("key-file")) {
    if (const auto cluster = admin.describe_cluster(); cluster.ok())
      TRY(require_all_topics(*cluster));
  }
  TRY(check_partitions(invocation, admin));
  const auto stranded = list_stranded(invocation, admin);
  if (!stranded.ok()) return explained(invocation, stranded.error());
  ArchivedRecords archive(admin, client::ArchiveUse::kRequired);
  std::string effects;
  PlanRows rows;
  Report report =
      stranded_report(*stranded, last_records(client, admin, *stranded), archive, effects, rows);
  report.table += effects;
  invocation.print(report);
  name_waiting_brokers(invocation, admin, false);
  return Exit::kDone;
}

// Giving up the records of some topics does not give up the state of the whole cluster.
client::ArchiveUse archive_use_of(const Invocation& invocation) {
  if (!invocation.values.flag("without-archive")) return client::ArchiveUse::kRequired;
  const auto is_internal = [](const std::string& name) {
    return name.starts_with("__catalog/") || name.starts_with("__groups/");
  };
  return invocation.positionals.empty() || std::ranges::any_of(invocation.positionals, is_internal)
             ? client::ArchiveUse::kIgnored
             : client::ArchiveUse::kIfReadable;
}

/// Names the recovered partitions that became known only after the plan.
std::string unlisted_text(std::set<std::string> recovered,
                          const std::vector<std::string>& planned) {
  for (const std::string& name : planned) recovered.erase(name);
  std::string text;
  for (const std::string& name : recovered) text += " " + name;
  return text.empty() ? text : "also recovered:" + text + "\n";
}

client::RecoverySpec spec_for(const Invocation& invocation, const Stranded& planned) {
  client::RecoverySpec spec{.archive = archive_use_of(invocation),
                            .progress_timeout = invocation.values.duration("wait-timeout")};
  for (const std::string& text : invocation.positionals) {
    const auto name = partition_name(text).value();  // check_partitions() has accepted it
    spec.partitions.push_back({name.topic, name.partition});
  }
  // Only what the plan has shown without a replica. A faulty one can still be exported, so it must
  // also be named.
  for (const auto& partition : planned) {
    const bool is_given_up =
        partition.state == "damaged" && partition.left.empty() &&
        std::ranges::count(invocation.positionals, stranded_name(partition)) > 0;
    if (partition.state == "no_copy" || is_given_up)
      spec.may_start_empty.push_back({partition.topic, partition.partition});
  }
  return spec;
}

// Below feature level 24, a new controller does not know the recovery, so it is started again.
Result<Stranded> watch_recovery(const Invocation& invocation, client::Admin& admin,
                                RecoveryWatch& watch) {
  constexpr int kMaxRepeats = 3;
  Stranded left;
  int repeats = 0;
  const auto look = [&]() -> Result<Step> {
    ASSIGN(const Step step, watch.look());
    if (!step.done) return step;
    ASSIGN(left, list_stranded(invocation, admin));
    const bool is_done =
        std::ranges::count(left, "ready", &client::StrandedPartition::state) == 0 ||
        repeats++ == kMaxRepeats;
    if (!is_done) watch.repeat();
    return Step{is_done, "starting the recovery again"};
  };
  TRY(wait_until_done(invocation, look, "run this command again"));
  return left;
}

Result<Exit> force(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  TRY(check_partitions(invocation, admin));
  const bool act = invocation.values.flag("yes");
  const bool has_waiting = name_waiting_brokers(invocation, admin, act);
  const auto stranded = list_stranded(invocation, admin);
  if (!stranded.ok()) return explained(invocation, stranded.error());
  ArchivedRecords archive(admin, archive_use_of(invocation));
  std::string effects;
  PlanRows rows;
  Report report =
      stranded_report(*stranded, act ? LastRecords() : last_records(client, admin, *stranded),
                      archive, effects, rows);
  if (!act && !stranded->empty()) {
    report.table +=
        "Forced recovery permanently discards any records after the end of the longest surviving "
        "replica\nand of the archive, even if they were acknowledged. Consumers see a gap, and new "
        "offsets start "
        "after it.\nThe lost replicas can never rejoin.\n"
        "A replica with a corrupt journal also keeps its intact records beyond `up to`. A "
        "transaction that is open at such\na gap is aborted in that partition, and groups lose "
        "the offsets that they committed after one.\n" +
        effects;
  }
  if (act && !effects.empty()) invocation.note(effects.substr(0, effects.size() - 1));
  Stranded left;
  RecoveryWatch watch(admin, spec_for(invocation, *stranded));
  if (act) {
    ASSIGN(left, watch_recovery(invocation, admin, watch));
    if (!rows.empty()) report.table = result_table(rows, left) + quarantined_text(*stranded);
    report.table += unlisted_text(watch.recovered(), report.names);
  }
  if (act && !stranded->empty() && left.empty())
    report.table += "recovered: every partition listed has a leader again\n";
  invocation.print(report);
  for (const auto& one : left) invocation.note(stranded_name(one) + ": " + what_to_do(one.state));
  // With --without-archive, the operator expects that.
  const bool lacks_state =
      watch.has_omitted_state() && archive_use_of(invocation) == client::ArchiveUse::kRequired;
  if (!watch.overdue().empty())
    invocation.note("the recovery " + watch.overdue() +
                    "\n  the cluster keeps trying: see `strandlog health`");
  if (!left.empty() || lacks_state || !watch.overdue().empty() || (act && has_waiting))
    return Exit::kPartial;
  if (act || (stranded->empty() && !has_waiting)) return Exit::kDone;
  invocation.note("dry run: nothing was discarded; add --yes to force recovery");
  return Exit::kUsage;
}

}  // namespace

std::vector<Command> loss_commands() {
  const std::string shape =
      R"([{"topic","partition","lost":[broker],"silent":[broker],)"
      R"("left":[{"broker","end","bytes","last_ms"|null}],"archive_end"|null,)"
      R"("state":"ready|broker_silent|damaged|)"
      R"(catalog_first|no_copy","quarantined":[{"broker","directory","start","end"}],)"
      R"("exact"|null,"point":{"number","time","archive"}|null,"effects":[)" +
      std::string(kEffectShape) + "]},…]";
  const Positional names{
      .name = "PARTITION",
      .help = "TOPIC/NUMBER, such as orders/0 (default: all affected partitions)",
      .required = false,
      .repeated = true};
  OptionTable options = {
      {.name = "yes",
       .type = OptionType::kBool,
       .help =
           "force recovery, which can lose acknowledged records; without this, only show the plan"},
      {.name = "without-archive",
       .type = OptionType::kBool,
       .help = "take neither records nor configs and offsets from the archive, such as when it "
               "cannot be read"},
      {.name = "wait-timeout",
       .type = OptionType::kDuration,
       .unit = "s",
       .fallback = "30s",
       .min = 1,
       .max = 86400000,
       .help = "stop waiting after this long without progress"}};
  return {
      {.path = "restore plan",
       .summary =
           "show partitions that lost a majority of their replicas, and the replicas that survive",
       .positionals = {names},
       .examples = {"strandlog restore plan"},
       .json = shape,
       .exits = asking({{Exit::kDone, "done, also when no partition is affected"}}),
       .handler = plan},
      {.path = "restore force",
       .summary =
           "force recovery of partitions that permanently lost a majority of their replicas; "
           "takes what the archive has, and discards records that only the lost replicas had; a "
           "dry run unless --yes is given",
       .options = std::move(options),
       .positionals = {names},
       .examples = {"strandlog restore force", "strandlog restore force --yes"},
       .json = shape,
       .exits =
           asking({{Exit::kDone, "every affected partition has a leader"},
                   {Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing was discarded"},
                   {Exit::kPartial,
                    "a partition that the plan did not show has no replica left, a config was "
                    "refused, or a last step is overdue; the other partitions have a leader"}}),
       .handler = force},
      discard_command(),
  };
}

}  // namespace strandlog::tools
