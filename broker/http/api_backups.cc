// The endpoint about backups.
#include "base/shared_json.h"
#include "broker/http/api.h"

namespace strandlog::http {
namespace {

Json text_or_null(const std::optional<wire::WireError>& error) {
  return error ? Json(error->text) : Json();
}

Json restore_json(const wire::BackupAnswer::Restore& restore) {
  if (restore.state.empty()) return {};
  Json shown{{"state", restore.state}, {"point_time_ms", restore.point.time_ms}};
  add_restore_progress(shown, restore);
  shown.update({{"omitted", restore.omitted},
                {"warnings", restore.warnings},
                {"error", text_or_null(restore.error)}});
  return shown;
}

}  // namespace

Result<Json> get_backups(ClusterReader& cluster) {
  using Action = wire::BackupRequest::Action;
  const auto ask = [&](Action action) {
    return cluster.ask_leader<wire::BackupAnswer>(broker::kCatalogPartition,
                                                  wire::BackupRequest{action});
  };
  ASSIGN(const auto status, ask(Action::kDescribe));
  // The status matters most when the archive cannot be listed.
  const Result<wire::BackupAnswer> listed = status.url.empty() ? status : ask(Action::kList);
  Json points = Json::array();
  for (const auto& point : listed.ok() ? listed->points : status.points)
    points.push_back({{"number", point.number}, {"time_ms", point.time_ms}});
  return Json{{"url", status.url.empty() ? Json() : Json(status.url)},
              {"archive", status.archive},
              {"partitions_to_upload", status.partitions_to_upload},
              {"old_partitions", status.old},
              {"sources", status.sources},
              {"error", text_or_null(status.error)},
              {"restore", restore_json(status.restore)},
              {"list_error", listed.ok() ? Json() : Json(listed.error().text)},
              {"points", std::move(points)}};
}

}  // namespace strandlog::http
