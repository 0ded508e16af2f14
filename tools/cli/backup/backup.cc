// backup: creates, lists, verifies and restores restore points.
#include "base/shared_json.h"
#include "store/archive/inventory.h"
#include "store/archive/verifier.h"
#include "store/bucket/buckets.h"
#include "tools/cli/backup/restoring.h"
#include "tools/cli/backup/state_plan.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

using Backups = client::BackupDescription;

Json point_json(const Backups::Point& point) {
  return {{"number", point.number}, {"time", rfc3339(point.time_ms)}};
}

Json error_text_json(const std::optional<client::Error>& error) {
  return error ? Json(error->text) : Json();
}

Json restore_json(const Backups::Restore& restore) {
  Json shown{{"state", restore.state}, {"point", point_json(restore.point)}};
  add_restore_progress(shown, restore);
  shown.update({{"error", error_text_json(restore.error)},
                {"omitted", restore.omitted},
                {"warnings", restore.warnings}});
  return shown;
}

Report backups_report(const Backups& backups) {
  const auto& restore = backups.restore;
  Table table({"url", backups.url.empty() ? "none: backups are off" : printable(backups.url)});
  if (!backups.archive.empty()) table.add({"archive", backups.archive});
  table.add({"newest restore point",
             backups.points.empty() ? "none" : rfc3339(backups.points.back().time_ms)});
  for (const std::string& what : backups.old) table.add({"old in it", printable(what)});
  for (const std::string& where : backups.sources)
    table.add({"also needs archive", printable(where)});
  if (backups.partitions_to_upload > 0)
    table.add({"uploading", counted(backups.partitions_to_upload, "partition")});
  if (backups.error) table.add({"error", backups.error->text});
  if (restore) {
    table.add(
        {"restore", "of " + rfc3339(restore->point.time_ms) + ": " +
                        (restore->state == "running" ? progress_text(*restore) : restore->state)});
    if (restore->error) table.add({"restore error", restore->error->text});
    for (const std::string& what : restore->omitted) table.add({"not restored", what});
    for (const std::string& what : restore->warnings)
      table.add({"restore warning", printable(what)});
  }
  return {{{"url", backups.url},
           {"archive", backups.archive},
           {"newest", backups.points.empty() ? Json() : point_json(backups.points.back())},
           {"old", backups.old},
           {"sources", backups.sources},
           {"error", error_text_json(backups.error)},
           {"restore", restore ? restore_json(*restore) : Json()}},
          table.text()};
}

Result<Exit> show_backups(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const Backups backups, lift(client.admin().describe_backups()));
  invocation.print(backups_report(backups));
  return Exit::kDone;
}

Result<Exit> cancel_restore(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const Backups backups, lift(client.admin().cancel_restore()));
  if (!backups.restore || backups.restore->state != "cancelled")
    return Error{Code::kConflict, "no restore is running"};
  invocation.print(backups_report(backups));
  invocation.note("its topics stay unreadable: delete them");
  return Exit::kDone;
}

Result<Exit> create_restore_point(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(Backups backups, lift(admin.create_restore_point()));
  TRY(wait_until_done(invocation, [&]() -> Result<Step> {
    ASSIGN(backups, lift(admin.create_restore_point(backups.wanted)));
    if (backups.is_created()) return Step{true};
    if (backups.error) return Error{Code::kBusy, "retrying: " + backups.error->text};
    if (backups.partitions_to_upload == 0) return Step{false, "creating a restore point"};
    return Step{false, "uploading " + counted(backups.partitions_to_upload, "partition")};
  }));
  const std::string time = rfc3339(backups.points.back().time_ms);
  invocation.print(
      {point_json(backups.points.back()), "created a restore point at " + time + "\n", {time}});
  for (const std::string& what : backups.old) print_warning(what);
  return backups.old.empty() ? Exit::kDone : Exit::kPartial;
}

/// Without --url, `asks_controller` needs no credentials, and gives names that cannot be
/// downloaded.
Result<std::vector<store::PointName>> find_points(const Invocation& invocation,
                                                  store::Bucket& bucket, bool asks_controller) {
  ASSIGN(client::RestoreSpec spec, restore_spec_of(invocation, "url"));
  asks_controller = asks_controller && spec.url.empty() && spec.archive.empty();
  std::vector<store::PointName> points;
  if (spec.url.empty()) {
    ASSIGN(auto client, invocation.connect());
    ASSIGN(const Backups backups, lift(client.admin().describe_backups(true)));
    spec.url = backups.url;
    if (spec.archive.empty()) spec.archive = backups.archive;
    for (const auto& point : backups.points)
      points.push_back({{backups.url, backups.archive}, point.number, point.time_ms});
  }
  if (!asks_controller) {
    ASSIGN(const std::string url, store::points_url(spec.url, spec.archive));
    ASSIGN(const auto urls, bucket.list(url));
    points = store::parse_point_names(urls);
  }
  if (!invocation.values.has("at")) return points;
  ASSIGN(const store::PointName chosen, store::choose_point(points, spec.at_ms));
  return std::vector{chosen};
}

Result<Exit> list_restore_points(Invocation& invocation) {
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  ASSIGN(const auto points, find_points(invocation, bucket, true));
  Report report{.document = Json::array()};
  std::map<std::string, store::ArchiveSummary> archives;
  const bool reads_bucket = invocation.values.has("url") || invocation.values.has("archive");
  for (auto at = points.rbegin(); reads_bucket && at != points.rend(); ++at) {
    if (!archives.contains(at->archive.id))
      store::describe_newest(bucket, *at, archives[at->archive.id]);
  }
  Table table({"TIME", "NUMBER", "ARCHIVE", "ORIGIN"});
  for (const store::PointName& point : points) {
    report.document.push_back(point_json({point.number, point.time_ms}));
    report.document.back()["archive"] = point.archive.id;
    const store::ArchiveSummary& archive = archives[point.archive.id];
    report.document.back()["cluster"] = archive.cluster;
    report.document.back()["origin"] = archive.origin;
    report.names.push_back(rfc3339(point.time_ms));
    table.add({report.names.back(), std::to_string(point.number), point.archive.id,
               archive.origin.empty() ? "-" : printable(archive.origin)});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> verify_restore_points(Invocation& invocation) {
  constexpr int64_t kProgressMs = 5000;
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  ASSIGN(const auto points, find_points(invocation, bucket, false));
  const auto summary = [](const store::ArchiveVerifier::Totals& totals) {
    return "read " + counted(totals.objects, "object") + " with " + human_bytes(totals.bytes);
  };
  store::ArchiveVerifier verifier(bucket,
                                  [&, shown_ms = wall_now_ms()](const auto& totals) mutable {
                                    if (wall_now_ms() - shown_ms < kProgressMs) return;
                                    shown_ms = wall_now_ms();
                                    invocation.note(summary(totals));
                                  });
  std::vector<std::string> intact, damaged;
  for (const store::PointName& point : points) {
    const auto is_intact = verifier.verify(point);
    const bool has_expired =
        !is_intact.ok() && is_intact.error().code == Code::kNotFound && point != points.back();
    if (has_expired) continue;
    if (!is_intact.ok()) return is_intact.error();
    (*is_intact ? intact : damaged).push_back(rfc3339(point.time_ms));
  }
  if (points.empty()) return Error{Code::kNotFound, "the archive has no restore point"};
  const auto& totals = verifier.totals();
  std::string text;
  for (const std::string& problem : totals.problems) text += printable(problem) + "\n";
  text += summary(totals) + ": " + counted(intact.size(), "restore point") + " intact, " +
          std::to_string(damaged.size()) + " damaged\n";
  if (!damaged.empty() && !intact.empty()) text += "the last intact one is " + intact.back() + "\n";
  invocation.print({{{"intact", intact},
                     {"damaged", damaged},
                     {"objects", totals.objects},
                     {"bytes", totals.bytes},
                     {"problems", totals.problems}},
                    text,
                    intact});
  return damaged.empty() ? Exit::kDone : Exit::kCorruption;
}

Result<Exit> restore_topic(Invocation& invocation) {
  ASSIGN(client::RestoreSpec spec, restore_spec_of(invocation, "url"));
  spec.topic = invocation.positionals.front();
  spec.new_name = invocation.values.has("as") ? invocation.values.text("as") : spec.topic;
  spec.skips_jump = !invocation.values.flag("offset-jump");
  spec.restores_offsets = invocation.values.flag("offsets");
  if (spec.topic.empty() || spec.new_name.empty())
    return Error{Code::kInvalidArgument, "a topic name cannot be empty"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const auto restore, restore_backup(invocation, admin, spec));
  if (!restore.omitted.empty()) return Exit::kPartial;
  invocation.print(
      {restore_json(restore), "restored topic " + spec.new_name + "\n", {spec.new_name}});
  return Exit::kDone;
}

Result<Exit> show_restore_plan(Invocation& invocation) {
  ASSIGN(client::RestoreSpec spec, restore_spec_of(invocation, "url"));
  if (!invocation.positionals.empty()) spec.topic = invocation.positionals.front();
  if (invocation.values.has("as")) spec.new_name = invocation.values.text("as");
  spec.restores_offsets = invocation.values.flag("offsets");
  if (spec.topic.empty() &&
      (!spec.new_name.empty() || spec.restores_offsets || !invocation.positionals.empty()))
    return Error{Code::kInvalidArgument, "name the topic"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const client::StatePlan plan, lift(admin.plan_restore(spec)));
  Json effects = Json::array();
  for (const client::StatePlan::Effect& one : plan.effects) effects.push_back(effect_json(one));
  const std::string time = rfc3339(plan.point.value_or(Backups::Point{}).time_ms);
  invocation.print(
      {{{"point", plan_point_json(plan)}, {"exact", plan.is_exact}, {"effects", effects}},
       "a restore brings back the state of " + time +
           (plan.effects.empty() ? "\n" : ", except:\n") + effects_text(plan),
       {time}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> backup_commands() {
  const Option url{
      .name = "url", .unit = "URL", .help = "an archive.url (default: the cluster's own)"};
  const OptionTable topic_options{
      {.name = "as", .unit = "NAME", .help = "the name of the new topic (default: the same)"},
      {.name = "offsets",
       .type = OptionType::kBool,
       .help = "also with --as, give the groups their offsets in the new topic"},
      url};
  const OptionTable reading = with_bucket_options(with_point_options({}));
  const std::string restore =
      R"({"state","point":{"number","time"},"partitions","partitions_done","bytes","bytes_done","error","omitted","warnings"})";
  const std::string status =
      R"({"url","archive","newest":{"number","time"},"old","sources","error","restore":)" +
      restore + "}";
  const ExitMeanings::value_type off{Exit::kConflict, "the brokers have no archive.url"};
  const ExitMeanings::value_type damaged{Exit::kCorruption, "an object is missing or corrupt"};
  return {
      {.path = "backup status",
       .summary = "show the newest restore point, and the progress of a restore",
       .examples = {"strandlog backup status"},
       .json = status,
       .exits = asking({}),
       .handler = show_backups},
      {.path = "backup create",
       .summary = "create a restore point now, and wait for it",
       .options = {waiting_options("").back()},
       .examples = {"strandlog backup create"},
       .json = R"({"number","time"})",
       .exits = asking(
           {off, {Exit::kPartial, "it has an earlier state of partitions without a leader"}}),
       .handler = create_restore_point},
      {.path = "backup list",
       .summary = "list the restore points; with --url, no cluster is needed",
       .options = reading,
       .examples = {"strandlog backup list", "strandlog backup list --url s3://backups/prod"},
       .json = R"([{"number","time","archive","cluster","origin"}])",
       .exits = asking({off}),
       .handler = list_restore_points},
      {.path = "backup verify",
       .summary = "download and check all that the restore points need, on this machine",
       .options = reading,
       .examples = {"strandlog backup verify",
                    "strandlog backup verify --url file:///mnt/backups --at=-1d"},
       .json = R"({"intact","damaged","objects","bytes","problems"})",
       .exits = asking({{Exit::kNotFound, "there is no restore point"}, off, damaged}),
       .handler = verify_restore_points},
      backup_check_command(),
      {.path = "backup restore-topic",
       .summary = "bring one topic back from a restore point, with its offsets",
       .options = with_restore_options(topic_options),
       .positionals = {{.name = "TOPIC", .help = "its name at that time"}},
       .examples = {"strandlog backup restore-topic orders --at=-7d --as orders-old"},
       .json = restore,
       .exits = asking({{Exit::kNotFound, "no such restore point, or it lacks the topic"},
                        {Exit::kConflict, "the name is taken, or another restore is running"},
                        {Exit::kPartial, "the topic was deleted meanwhile"},
                        damaged}),
       .handler = restore_topic},
      {.path = "backup cancel-restore",
       .summary = "stop the running restore",
       .examples = {"strandlog backup cancel-restore"},
       .json = status,
       .exits = asking({{Exit::kConflict, "no restore is running"}}),
       .handler = cancel_restore},
      {.path = "backup plan",
       .summary = "show what a restore of a topic, or of a whole cluster into this empty one, "
                  "would not carry exactly",
       .options = with_point_options(topic_options),
       .positionals = {{.name = "TOPIC",
                        .help = "its name at that time (default: the whole cluster)",
                        .required = false}},
       .examples = {"strandlog backup plan orders --as orders-old",
                    "strandlog backup plan --url s3://backups/prod"},
       .json = std::string(R"({"point":{"number","time","archive"},"exact","effects":[)") +
               kEffectShape + "]}",
       .exits = asking({{Exit::kNotFound, "no such restore point, or it lacks the topic"},
                        {Exit::kConflict, "the name is taken, or the cluster has topics"},
                        damaged}),
       .handler = show_restore_plan},
  };
}

}  // namespace strandlog::tools
