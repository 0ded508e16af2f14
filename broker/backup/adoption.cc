#include "broker/backup/adoption.h"

#include "base/decimal.h"
#include "broker/backup/archive_pins.h"
#include "broker/backup/listing.h"
#include "broker/common/tier_settings.h"
#include "broker/state/state_image.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxAdoptedArchives = 64;

/// The fence holds the adopter's steady clock, so a jump of the other clock expires nothing.
Async<int64_t> steady_ms_of_adoption(BackupContext& context, const store::Archive& archive) {
  AWAIT_ASSIGN(const store::ObjectResponse fence,
               context.send({store::ObjectRequest::Kind::kGet, archive.fence()}));
  const auto steady_ms = parse_decimal<int64_t>(fence.body.text());
  if (!steady_ms)
    co_return Error{Code::kCorruption,
                    archive.fence() + ": the object is corrupt; adopt the archive again"};
  co_return *steady_ms;
}

Async<> fence_and_adopt(BackupContext& context, store::Archive archive) {
  const std::vector<Bytes> body(1, Bytes::copy(std::to_string(context.row().steady_ms)));
  AWAIT_TRY(context.send({store::ObjectRequest::Kind::kPut, archive.fence(), body}));
  AWAIT_TRY(context.call(plan_adopted_archive(archive.id, archive.root)));
  co_return {};
}

/// Those that the archive's cluster had adopted, and that nobody expires any more.
Async<std::vector<store::Archive>> inherited_adoptions(BackupContext& context,
                                                       store::Archive archive) {
  AWAIT_ASSIGN(const BackupContext::TimedPoint newest, context.load_newest(archive, std::nullopt));
  CO_ASSIGN(const StateImage image, StateImage::of(newest.point, newest.name));
  std::vector<store::Archive> inherited;
  for (const auto& one : image.configs.tables().other_archives.adopted) {
    if (one.first == context.row().id ||
        other_archives(context.catalog).adopted.contains(one.first))
      continue;
    const store::Archive earlier{one.second, one.first};
    auto reading = steady_ms_of_adoption(context, earlier);
    const Result<int64_t> fence = co_await reading;
    if (fence.ok()) inherited.push_back(earlier);
    if (!fence.ok() && fence.error().code != Code::kNotFound) co_return fence.error();
  }
  co_return inherited;
}

}  // namespace

Async<wire::BackupAnswer> adopt_archive(BackupContext& context, wire::BackupRequest request) {
  if (request.url.empty()) request.url = context.archive().root;
  if (request.archive.empty()) co_return Error{Code::kInvalidArgument, "name the archive's ID"};
  CO_TRY(store::points_url(request.url, request.archive));
  const store::Archive archive{store::normalize_archive_url(request.url).value(), request.archive};
  if (archive.id == context.row().id)
    co_return Error{Code::kConflict, "that is this cluster's own archive"};
  if (context.row().steady_ms == 0)
    co_return Error{
        Code::kConflict,
        "this cluster needs a restore point of its own first: run `strandlog backup create`"};
  AWAIT_ASSIGN(const ArchiveOwners owners, list_owners(context, archive, 0));
  if (!owners.newest_claim)
    co_return Error{Code::kNotFound,
                    archive.root + " does not have that archive: see `strandlog backup archives`"};
  AWAIT_ASSIGN(const auto names, context.list_points(archive.points()));
  wire::BackupAnswer answer{archive.root, archive.id};
  if (!names.empty()) answer.points.push_back({names.back().number, names.back().time_ms});
  AWAIT_ASSIGN(const std::vector<store::Archive> inherited, inherited_adoptions(context, archive));
  if (other_archives(context.catalog).adopted.size() + inherited.size() >= kMaxAdoptedArchives)
    co_return Error{Code::kTooLarge, "a cluster can have 64 adopted archives at a time"};
  for (const store::Archive& earlier : inherited)
    answer.sources += earlier.id + " at " + earlier.root + "\n";
  if (request.dry_run) co_return answer;
  for (const store::Archive& earlier : inherited) AWAIT_TRY(fence_and_adopt(context, earlier));
  AWAIT_TRY(fence_and_adopt(context, archive));
  co_return answer;
}

Async<> disown_archive(BackupContext& context, wire::BackupRequest request) {
  if (!other_archives(context.catalog).adopted.contains(request.archive))
    co_return Error{Code::kNotFound, "this cluster has not adopted that archive"};
  if (!request.dry_run) AWAIT_TRY(context.call(plan_adopted_archive(request.archive, {})));
  co_return {};
}

Async<std::optional<AdoptedRest>> expire_adopted_points(BackupContext& context,
                                                        store::Archive archive,
                                                        const store::RestorePoint& oldest,
                                                        const store::RestorePoint& newest) {
  std::optional<AdoptedRest> rest;
  // A restore with read-only keys has left no pins, so the own needs count by themselves.
  std::vector<store::RemoteSource> ranges;
  bool are_known = context.catalog.next_creation() == newest.next_creation;
  const std::function<void(const store::RestorePoint&)> add_ranges =
      [&](const store::RestorePoint& point) {
        for (const store::TopicPoint& topic : point.topics) {
          are_known &= has_current_logs(topic) || !is_tiered(topic.settings);
          std::ranges::move(inherited_ranges(topic, context.row().id), std::back_inserter(ranges));
        }
      };
  add_ranges(oldest);
  add_ranges(newest);
  auto reading = steady_ms_of_adoption(context, archive);
  const Result<int64_t> adopted_ms = co_await reading;
  if (!adopted_ms.ok()) {
    if (adopted_ms.error().code != Code::kNotFound || archive.root != context.archive().root)
      co_return adopted_ms.error();
    AWAIT_TRY(context.identity.check_after());
    AWAIT_TRY(context.call(plan_adopted_archive(archive.id, {})));  // it was retired
    co_return rest;
  }
  const AdoptionFacts facts{are_known, *adopted_ms, oldest.steady_ms, newest.steady_ms};
  if (judge_adopted_points(facts, {}) != PointExpiry::kExpired) co_return rest;  // saves a listing
  AWAIT_ASSIGN(const auto names, context.list_points(archive.points()));
  if (judge_adopted_points(facts, names) != PointExpiry::kExpired) co_return rest;

  std::vector<std::string> points;
  std::ranges::transform(names, std::back_inserter(points), &store::PointName::url);
  AWAIT_TRY(delete_objects(context, std::move(points)));
  AWAIT_ASSIGN(const ArchivePins pins, read_pins(context, archive));
  AWAIT_TRY(steady_ms_of_adoption(context, archive));  // an empty location has no pins either
  const bool is_unused = pins.foreign == 0 && ranges.empty();
  if (!is_unused) ranges.insert(ranges.end(), pins.ranges.begin(), pins.ranges.end());
  const store::RestorePoint none{.next_creation = UINT64_MAX, .first_pack = UINT64_MAX};
  rest = AdoptedRest{NeededObjects(archive, none, none, ranges), is_unused};
  co_return rest;
}

Async<> finish_adoption(BackupContext& context, store::Archive archive) {
  std::vector<std::string> objects;
  AWAIT_TRY(context.list(archive.root + "/pins/", "", [&](const std::vector<std::string>& urls) {
    for (const std::string& url : urls) {
      if (const auto pin = store::PinName::parse(url); pin && pin->holder == archive.id)
        objects.push_back(url);
    }
  }));
  AWAIT_TRY(context.list(archive.owners(), "", [&](const std::vector<std::string>& urls) {
    std::ranges::remove_copy(urls, std::back_inserter(objects), archive.fence());
  }));
  AWAIT_TRY(delete_objects(context, std::move(objects)));
  AWAIT_TRY(context.send({store::ObjectRequest::Kind::kDelete, archive.fence()}));
  AWAIT_TRY(context.call(plan_adopted_archive(archive.id, {})));
  AWAIT_TRY(context.call(plan_pinned_archive(archive.id, {})));
  co_return {};
}

}  // namespace strandlog::broker
