// backup archives, adopt, retire, release-pins and new-archive: who owns the objects in a bucket.
#include "store/archive/inventory.h"
#include "store/bucket/buckets.h"
#include "tools/cli/backup/restoring.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

constexpr int64_t kRecentPointMs = 86'400'000;

/// With --url, it asks no cluster, and the ID is empty.
Result<store::Archive> own_archive(const Invocation& invocation) {
  if (invocation.values.has("url")) {
    ASSIGN(const std::string root, store::normalize_archive_url(invocation.values.text("url")));
    return store::Archive{root, ""};
  }
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto backups, lift(client.admin().describe_backups()));
  if (backups.url.empty())
    return Error{Code::kConflict, "backups are off: name a location with --url"};
  return store::Archive{backups.url, backups.archive};
}

const char* state_of(const store::ArchiveSummary& one, const store::Archive& own) {
  if (one.archive == own) return "own";
  if (one.is_fenced) return "adopted";
  return one.has_claims || one.newest ? "claimed" : "pins-only";
}

Result<Exit> list_archives(Invocation& invocation) {
  ASSIGN(const store::Archive own, own_archive(invocation));
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  ASSIGN(const auto all, store::list_archives(bucket, own.root));
  Report report{.document = Json::array()};
  Table table({"ARCHIVE", "STATE", "POINTS", "NEWEST", "TOPICS", "PINS", "PINNED BY", "ORIGIN"});
  for (const auto& [id, one] : all) {
    const std::string newest = one.newest ? rfc3339(one.newest->time_ms) : "-";
    report.names.push_back(id);
    report.document.push_back({{"archive", id},
                               {"state", state_of(one, own)},
                               {"cluster", one.cluster},
                               {"origin", one.origin},
                               {"points", one.points},
                               {"newest", one.newest ? Json(newest) : Json()},
                               {"topics", one.topics},
                               {"pins", one.pins.size()},
                               {"pinned_by", one.pinned_by}});
    table.add({id, state_of(one, own), std::to_string(one.points), newest,
               std::to_string(one.topics.size()), std::to_string(one.pins.size()),
               counted(one.pinned_by.size(), "cluster"),
               one.origin.empty() ? "-" : printable(one.origin)});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Exit report_archive_change(const Invocation& invocation, const std::string& id, Json document,
                           const std::string& text) {
  const bool is_done = invocation.values.flag("yes");
  document["archive"] = id;
  document["dry_run"] = !is_done;
  invocation.print({std::move(document), text + "\n", {id}});
  if (is_done) return Exit::kDone;
  invocation.note("dry run: nothing was changed; add --yes to do it");
  return Exit::kUsage;
}

// A cluster that was restored with read-only keys has no pins that would tell.
Result<void> check_unused_here(const Invocation& invocation, store::Bucket& bucket,
                               const store::Archive& archive) {
  auto client = invocation.connect();
  const auto backups = client.ok() ? lift(client->admin().describe_backups()) : client.error();
  if (!backups.ok()) return invocation.values.has("url") ? Result<void>() : backups.error();
  if (archive.id == backups->archive) {
    if (invocation.command->path != "backup retire" || backups->url.empty() ||
        archive.root == backups->url)
      return Error{Code::kConflict, "that is this cluster's own archive"};
    return store::check_moved(bucket, archive, backups->url);
  }
  for (const std::string& source : backups->sources) {
    if (source.starts_with(archive.id))
      return Error{
          Code::kConflict,
          "this cluster reads tiered records from that archive: see `strandlog backup adopt`"};
  }
  return {};
}

/// The archive that the user has named, unless its cluster seems to be alive.
Result<store::ArchiveSummary> abandoned_archive(const Invocation& invocation,
                                                store::Bucket& bucket) {
  ASSIGN(const store::Archive own, own_archive(invocation));
  ASSIGN(const auto all, store::list_archives(bucket, own.root));
  const auto found = all.find(invocation.positionals.front());
  if (found == all.end())
    return Error{Code::kNotFound,
                 own.root + " does not have that archive: see `strandlog backup archives`"};
  const store::ArchiveSummary& one = found->second;
  TRY(check_unused_here(invocation, bucket, one.archive));
  if (invocation.values.flag("force")) return one;
  if (!one.newest)
    return Error{
        Code::kConflict,
        "its cluster may be alive, with its backups elsewhere or off; add --force if it is gone"};
  if (wall_now_ms() - one.newest->time_ms < kRecentPointMs)
    return Error{Code::kConflict, "its cluster may be alive: it created a restore point at " +
                                      rfc3339(one.newest->time_ms) + "; add --force if it is gone"};
  return one;
}

Result<Exit> retire_archive(Invocation& invocation) {
  constexpr uint64_t kProgressObjects = 1000;
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  ASSIGN(const store::ArchiveSummary one, abandoned_archive(invocation, bucket));
  const bool acts = invocation.values.flag("yes");
  const auto on_progress = [&](uint64_t count) -> Result<void> {
    if (interrupted()) return Error{Code::kInterrupted, "repeat the command to finish"};
    if (acts && count % kProgressObjects == 0)
      invocation.note("deleted " + counted(count, "object"));
    return {};
  };
  ASSIGN(const uint64_t objects, store::retire_archive(bucket, one, !acts, on_progress));
  return report_archive_change(invocation, one.archive.id, {{"objects", objects}},
                               (acts ? "deleted " : "would delete ") + counted(objects, "object") +
                                   ", with " + counted(one.points, "restore point") + " of " +
                                   counted(one.topics.size(), "topic"));
}

Result<Exit> release_pins(Invocation& invocation) {
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  ASSIGN(const store::ArchiveSummary one, abandoned_archive(invocation, bucket));
  if (!one.pinned_by.empty())
    return Error{Code::kConflict, "the cluster with archive " + *one.pinned_by.begin() +
                                      " has pins in that archive, and may rely on these too"};
  const bool acts = invocation.values.flag("yes");
  for (size_t i = 0; acts && i < one.pins.size(); ++i)
    TRY(bucket.execute({store::ObjectRequest::Kind::kDelete, one.pins[i]}));
  return report_archive_change(invocation, one.archive.id, {{"pins", one.pins}},
                               (acts ? "released " : "would release ") +
                                   counted(one.pins.size(), "pin") +
                                   ", which lets that cluster's inherited tiered records expire");
}

Result<Exit> adopt_archive(Invocation& invocation) {
  const bool acts = invocation.values.flag("yes");
  const std::string url = invocation.values.has("url") ? invocation.values.text("url") : "";
  ASSIGN(auto client, invocation.connect());
  if (invocation.values.flag("undo")) {
    const std::string& id = invocation.positionals.front();
    TRY(lift(client.admin().disown_archive(id, !acts)));
    return report_archive_change(
        invocation, id, {{"newest", Json()}},
        acts ? "stopped expiring the archive" : "would stop expiring the archive");
  }
  ASSIGN(const auto adopted,
         lift(client.admin().adopt_archive(invocation.positionals.front(), url, !acts)));
  const std::string newest =
      adopted.points.empty() ? "none" : rfc3339(adopted.points.back().time_ms);
  for (const std::string& earlier : adopted.sources)
    invocation.note("this includes archive " + printable(earlier) +
                    ", which that cluster had adopted");
  return report_archive_change(
      invocation, adopted.archive, {{"newest", adopted.points.empty() ? Json() : Json(newest)}},
      (acts ? "adopted" : "would adopt") + (" the archive (newest restore point: " + newest) +
          "); after backup.retention, only what this cluster or a pin needs stays");
}

Result<Exit> start_new_archive(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto old, lift(client.admin().describe_backups()));
  if (old.url.empty() || old.archive.empty())
    return Error{Code::kConflict, "this cluster has no archive"};
  const Json document = {{"old", old.archive}};
  if (!invocation.values.flag("yes"))
    return report_archive_change(invocation, old.archive, document,
                                 "would leave archive " + old.archive +
                                     ", and upload all local records to a new one at " +
                                     printable(old.url) + "; evicted records stay in the old one");
  ASSIGN(const auto started, lift(client.admin().start_new_archive(old.archive)));
  return report_archive_change(invocation, started.archive, document,
                               "started archive " + started.archive);
}

}  // namespace

std::vector<Command> archive_commands() {
  const Option yes{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "do it; without this, only show what would happen"};
  const OptionTable deleting =
      with_bucket_options({yes,
                           {.name = "force",
                            .type = OptionType::kBool,
                            .help = "the archive's cluster is gone; needed unless its newest "
                                    "restore point there is over 24 hours old"}});
  const Positional id{.name = "ID", .help = "an archive's ID, from `backup archives`"};
  const std::string example = " 5f0c1e7a9b3d4c2e8a6f1b0d7c9e3a45";
  const ExitMeanings::value_type dry_run{Exit::kUsage, "invalid usage, or a dry run (no --yes)"};
  const ExitMeanings exits = asking({dry_run,
                                     {Exit::kNotFound, "no such archive"},
                                     {Exit::kConflict, "a cluster still uses it"}});
  return {
      {.path = "backup archives",
       .summary = "list the archives at a location, with their origins and pins",
       .options = with_bucket_options({}),
       .examples = {"strandlog backup archives"},
       .json = R"([{"archive","state":"own|claimed|adopted|pins-only","cluster","origin",)"
               R"("points","newest"|null,"topics","pins","pinned_by"}])",
       .exits = asking({}),
       .handler = list_archives},
      {.path = "backup adopt",
       .summary = "have this cluster expire the archive of one that is gone",
       .options = {deleting.front(),
                   yes,
                   {.name = "undo",
                    .type = OptionType::kBool,
                    .help = "stop expiring an archive that this cluster has adopted"}},
       .positionals = {id},
       .examples = {"strandlog backup adopt" + example},
       .json = R"({"archive","dry_run","newest"|null})",
       .exits = exits,
       .handler = adopt_archive},
      {.path = "backup retire",
       .summary = "delete the archive and the pins of a cluster that is gone",
       .options = deleting,
       .positionals = {id},
       .examples = {"strandlog backup retire" + example},
       .json = R"({"archive","dry_run","objects"})",
       .exits = exits,
       .handler = retire_archive},
      {.path = "backup release-pins",
       .summary = "delete the pins of a cluster that is gone, such as a drill",
       .options = deleting,
       .positionals = {id},
       .examples = {"strandlog backup release-pins" + example},
       .json = R"({"archive","dry_run","pins"})",
       .exits = exits,
       .handler = release_pins},
      {.path = "backup new-archive",
       .summary = "give up a lost archive, and start another at archive.url",
       .options = {yes},
       .examples = {"strandlog backup new-archive --yes"},
       .json = R"({"archive","dry_run","old"})",
       .exits = asking({dry_run, {Exit::kConflict, "the cluster has no archive"}}),
       .handler = start_new_archive},
  };
}

}  // namespace strandlog::tools
