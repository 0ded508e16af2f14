// backup check: tries everything that an archive needs.
#include "base/system_env.h"
#include "store/archive/storage_check.h"
#include "store/bucket/buckets.h"
#include "tools/cli/backup/restoring.h"

namespace strandlog::tools {
namespace {

Result<std::vector<client::ArchiveCheck>> run_archive_checks(const Invocation& invocation) {
  if (!invocation.values.has("url")) {
    ASSIGN(auto client, invocation.connect());
    return lift(client.admin().check_archive());
  }
  ASSIGN(const std::string root, store::normalize_archive_url(invocation.values.text("url")));
  store::Buckets bucket(store::S3Settings::from(invocation.values));
  store::StorageCheck check(root, std::to_string(SystemRandom().next()));
  while (const store::ObjectRequest* request = check.next()) check.take(bucket.execute(*request));
  std::vector<client::ArchiveCheck> checks;
  for (const auto& one : check.outcomes())
    checks.push_back({0, one.name, one.problem, one.is_required});
  return checks;
}

Result<Exit> check_archive(Invocation& invocation) {
  ASSIGN(const auto checks, run_archive_checks(invocation));
  Report report{.document = Json::array()};
  Table table({"BROKER", "OPERATION", "RESULT"});
  for (const client::ArchiveCheck& one : checks) {
    const bool works = one.problem.empty();
    report.document.push_back({{"broker", one.broker == 0 ? Json() : Json(one.broker)},
                               {"operation", one.name},
                               {"required", one.is_required},
                               {"problem", works ? Json() : Json(one.problem)}});
    table.add({one.broker == 0 ? "-" : std::to_string(one.broker), printable(one.name),
               works ? "ok" : (one.is_required ? "FAILED: " : "no: ") + printable(one.problem)});
    if (!works && one.is_required) report.names.push_back(one.name);
  }
  report.table = table.text();
  invocation.print(report);
  return report.names.empty() ? Exit::kDone : Exit::kPartial;
}

}  // namespace

Command backup_check_command() {
  return {
      .path = "backup check",
      .summary =
          "try everything that the archive needs on each broker; with --url, on this machine",
      .options = with_bucket_options({}),
      .examples = {"strandlog backup check", "strandlog backup check --url file:///mnt/backups"},
      .json = R"([{"broker"|null,"operation","required","problem"|null}])",
      .exits = asking({{Exit::kPartial, "a required operation does not work"}}),
      .handler = check_archive};
}

}  // namespace strandlog::tools
