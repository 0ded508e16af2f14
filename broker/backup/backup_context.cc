#include "broker/backup/backup_context.h"

#include <algorithm>

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

constexpr const char* kBackupHold = "backup";
constexpr size_t kItemsPerStep = 400;  // each may have the root of a remote log
// Those of destroyed coroutines count too, so that a hanging bucket gathers no more.
constexpr uint64_t kMaxObjectRequests = 128;

const char* counter_of(store::ObjectRequest::Kind kind) {
  using enum store::ObjectRequest::Kind;
  if (kind == kGet) return counter_name("archive_get_requests_total");
  if (kind == kList) return counter_name("archive_list_requests_total");
  if (kind == kDelete) return counter_name("archive_delete_requests_total");
  return counter_name("archive_put_requests_total");
}

}  // namespace

store::Archive BackupContext::archive() const {
  return {config.archive.url, config.archive.url.empty() ? "" : row().id};
}

void BackupContext::hold_log(const Replica& replica, int64_t ms) {
  replicas.trim_gate().hold(replica.spec.uid, {kBackupHold, TrimGate::Hold::Effect::kDelaysRemoval,
                                               turn.now.plus_ms(ms)});
}

void BackupContext::release_log(const Replica& replica) {
  replicas.trim_gate().release(replica.spec.uid, kBackupHold);
}

Async<store::ObjectResponse> BackupContext::send(store::ObjectRequest request) {
  if (objects == nullptr) co_return Error{Code::kUnsupported, "this broker has no object store"};
  if (requests >= kMaxObjectRequests)
    co_return Error{Code::kIo, "128 requests are waiting for the archive"};
  Scheduler::Pending<Result<store::ObjectResponse>> pending(scheduler, Time{INT64_MAX});
  const uint64_t bytes = total_bytes(request.body);
  ++requests;
  ++metrics.counters[counter_of(request.kind)];
  uploading_bytes += bytes;
  objects->submit(std::move(request), [this, resolve = pending.resolver(),
                                       bytes](Result<store::ObjectResponse> response) {
    --requests;
    uploading_bytes -= bytes;
    resolve(std::move(response));
  });
  auto ended = co_await pending;
  co_return std::move(*ended);
}

Async<> BackupContext::put(std::string url, std::vector<Bytes> body) {
  AWAIT_TRY(identity.check_before());
  AWAIT_TRY(send({store::ObjectRequest::Kind::kPut, std::move(url), std::move(body)}));
  AWAIT_TRY(identity.check_after());
  co_return {};
}

Async<> BackupContext::list(std::string url, std::string after, Page on_page) {
  store::ObjectRequest request{
      store::ObjectRequest::Kind::kList, std::move(url), {}, std::move(after)};
  do {
    AWAIT_ASSIGN(const store::ObjectResponse page, send(request));
    on_page(page.urls);
    request.page = page.next_page;
  } while (!request.page.empty());
  co_return {};
}

Async<std::vector<store::PointName>> BackupContext::list_points(std::string url) {
  std::vector<store::PointName> points;
  AWAIT_TRY(list(std::move(url), "", [&](const std::vector<std::string>& urls) {
    std::ranges::move(store::parse_point_names(urls), std::back_inserter(points));
  }));
  co_return points;
}

Async<store::ArchivedLog> BackupContext::list_log(std::string folder, Index start) {
  store::ArchivedLog log(start);
  AWAIT_TRY(list(folder, folder + store::sortable(start.value),
                 [&](const std::vector<std::string>& urls) {
                   for (const std::string& url : urls) log.add(url);
                 }));
  co_return log;
}

Async<store::RestorePoint> BackupContext::load(store::PointName name) {
  AWAIT_ASSIGN(const auto object, send(store::RestorePoint::download(name)));
  CO_ASSIGN(store::RestorePoint point, store::RestorePoint::decode(object.body));
  point.resolve(name.archive.root);
  co_return point;
}

Async<BackupContext::TimedPoint> BackupContext::load_newest(store::Archive from,
                                                            std::optional<uint64_t> number) {
  constexpr uint64_t kListedClaims = 900;  // one page
  constexpr size_t kDownloadsOfEach = 3;   // the first faults may be those of the download
  std::vector<store::PointName> names;
  const uint64_t first = std::max(number.value_or(0), kListedClaims) - kListedClaims;
  AWAIT_TRY(list(from.points(), from.points() + store::sortable(first),
                 [&](const std::vector<std::string>& urls) {
                   for (const store::PointName& name : store::parse_point_names(urls)) {
                     if (name.number <= number.value_or(UINT64_MAX)) names.push_back(name);
                   }
                 }));
  TimedPoint newest;
  for (size_t left = names.size() * kDownloadsOfEach; left > 0; --left) {
    const store::PointName& name = names[(left - 1) / kDownloadsOfEach];
    auto loading = load(name);
    auto point = co_await loading;
    if (!point.ok() && point.error().code == Code::kCorruption) continue;
    CO_ASSIGN(newest.point, std::move(point));
    newest.time_ms = name.time_ms;
    newest.name = name;
    break;
  }
  if (!row().url.empty()) AWAIT_TRY(identity.check_after());
  co_return newest;
}

Async<store::ReadResult> BackupContext::read(store::ReadRequest request) {
  store::ReadResult result;
  request.is_for_one = true;
  request.read_class = store::ReadClass::kRebuild;
  const uint64_t ticket = replicas.new_ticket();
  CO_ASSIGN(const bool is_ready, store.read(request, ticket, result));
  if (!is_ready) {
    Scheduler::Pending<Result<store::ReadResult>> pending(scheduler, Time{INT64_MAX});
    reads[ticket] = pending.resolver();
    auto ended = co_await pending;
    CO_ASSIGN(result, std::move(*ended));
  }
  if (result.pieces.empty()) co_return Error{Code::kBusy, "the log cannot be read now"};
  co_return result;
}

Async<std::vector<wire::BackupItem>> BackupContext::ask_leaders(wire::BackupStepRequest request) {
  for (wire::BackupItem& item : request.items) item.error.reset();
  auto asking =
      router.ask_leaders<wire::BackupStepAnswer>(std::move(request), {.batch = kItemsPerStep});
  co_return co_await asking;
}

}  // namespace strandlog::broker
