#include "broker/backup/archive_sweep.h"

#include "base/mutant.h"
#include "broker/backup/adoption.h"
#include "broker/backup/archive_pins.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kRequestedAuditRequests = 10'000;

// With full objects and default settings, the second part passes over everything in about a day.
int64_t audit_requests(const store::RestorePoint& point) {
  constexpr uint64_t kAtLeast = 20, kListedBytesPerRequest = uint64_t{192} << 30,
                     kTieredBytesPerRequest = uint64_t{1536} << 20;
  uint64_t listed = 0, tiered = 0;
  for (const store::TopicPoint& topic : point.topics) {
    for (const store::PartitionPoint& partition : topic.partitions) {
      listed += partition.bytes;
      tiered += partition.remote.bytes();
    }
  }
  return static_cast<int64_t>(kAtLeast + listed / kListedBytesPerRequest +
                              tiered / kTieredBytesPerRequest);
}

/// The mutants withhold a part of its input.
NeededObjects needed_objects(const store::Archive& archive, const store::RestorePoint& oldest,
                             const store::RestorePoint& newest,
                             std::vector<store::RemoteSource> pins) {
  if (is_mutant(Mutant::kExpiryIgnoresPins)) pins.clear();
  if (is_mutant(Mutant::kExpiryIgnoresOldPoints)) return {archive, newest, newest, pins};
  if (is_mutant(Mutant::kExpiryIgnoresPacks)) {
    store::RestorePoint unpacked = oldest;
    unpacked.first_pack = newest.first_pack;
    return {archive, unpacked, newest, pins};
  }
  if (is_mutant(Mutant::kExpiryIgnoresRemoteLogs)) {
    const auto local = [](store::RestorePoint point) {
      for (store::TopicPoint& topic : point.topics) {
        for (store::PartitionPoint& partition : topic.partitions) partition.remote = {};
      }
      return point;
    };
    return {archive, local(oldest), local(newest), pins};
  }
  return {archive, oldest, newest, pins};
}

}  // namespace

Async<ArchiveAudit::Findings> ArchiveSweep::run(store::PointName name, store::RestorePoint point,
                                                bool is_requested) {
  point.resolve(name.archive.root);
  audit_.requests = std::min<int64_t>(audit_.requests, 0) + audit_requests(point);
  // A new controller does not know what its predecessor has found.
  if (std::exchange(is_first_, false) || is_requested) {
    audit_ = {"", kRequestedAuditRequests, audit_.lost};
    swept_.clear();
    packs_.reset();
  }
  ArchiveAudit audit(context_, name.archive, point);
  AWAIT_ASSIGN(const ArchiveAudit::Findings findings, audit.run(audit_, true));
  if (findings.replaceable || !context_.turn.clock.is_confirmed() ||
      !context_.config.are_lifetimes_known)
    co_return findings;
  auto expiring = expire(name, point);
  const Result<void> expired = co_await expiring;
  if (!expired.ok() && expired.error().code != Code::kBusy) co_return expired.error();
  co_return findings;
}

// The times in the names give a bound. The steady clock decides, because the other may have jumped.
Async<ArchiveSweep::Oldest> ArchiveSweep::find_oldest(const store::PointName& name,
                                                      const store::RestorePoint& newest) {
  Listing listing(context_, name.archive.points());
  std::vector<store::PointName> names;
  for (std::string url;;) {
    AWAIT_ASSIGN(url, listing.next(url));
    if (url.empty()) break;
    const auto one = store::PointName::parse(url);
    if (!one || one->archive != name.archive) continue;
    names.push_back(*one);
    if (one->time_ms <= name.time_ms && name.time_ms - one->time_ms < name.retention_ms) break;
  }
  Oldest oldest;
  const auto bound = oldest_point_to_keep(names, name, newest.steady_ms != 0);
  size_t low = 0,
         high = bound ? static_cast<size_t>(std::ranges::find(names, *bound) - names.begin()) : 0;
  for (size_t at = high; low < high; at = (low + high + 1) / 2) {
    AWAIT_ASSIGN(store::RestorePoint point, context_.load(names[at]));
    if (judge_points_before(names, at, point.steady_ms, name, newest.steady_ms) !=
        PointExpiry::kExpired) {
      high = at - 1;
    } else {
      low = at;
      oldest.point = std::move(point);
      oldest.number = names[at].number;
    }
  }
  for (size_t i = 0; i < low; ++i) oldest.expired.push_back(names[i].url());
  co_return oldest;
}

// A day's packs expire together with the last tail that needs the first of them. They are deleted
// at twice the rate at which they were written, so that this causes no burst of requests.
uint64_t ArchiveSweep::next_first_pack(uint64_t wanted, uint64_t point) {
  if (packs_ && point > packs_->point)
    wanted = std::min(wanted, packs_->first_pack + 2 * (point - packs_->point));
  packs_ = {wanted, point};
  return wanted;
}

Async<> ArchiveSweep::expire(const store::PointName& name, const store::RestorePoint& newest) {
  const store::Archive& archive = name.archive;
  AWAIT_ASSIGN(Oldest oldest, find_oldest(name, newest));
  if (oldest.expired.empty()) co_return {};
  // The names come from the bucket, so a broken invariant is no reason to stop the broker.
  if (oldest.number > name.number || std::ranges::count(oldest.expired, name.url()) > 0)
    co_return Error{Code::kInternal, "the newest restore point would expire"};
  AWAIT_TRY(delete_objects(context_, oldest.expired));
  AWAIT_TRY(context_.identity.check_after());
  AWAIT_ASSIGN(const ArchivePins pins, read_pins(context_, archive));
  AWAIT_TRY(context_.identity.check_after());  // an empty location has no pins either
  context_.metrics.counters[counter_name("archive_foreign_pins")] = pins.foreign;
  oldest.point.first_pack = next_first_pack(oldest.point.first_pack, name.number);
  AWAIT_TRY(expire_objects(archive, needed_objects(archive, oldest.point, newest, pins.ranges)));
  AWAIT_TRY(expire_claims(archive, oldest.number));
  // A clone relies on what this cluster has inherited.
  if (pins.foreign == 0) AWAIT_TRY(update_pins(context_, archive.id, oldest.point, newest));
  const OtherArchives::Roots adopted = other_archives(context_.catalog).adopted;
  Result<void> result;
  for (const auto& one : adopted) {
    if (context_.row().id != archive.id) break;
    if (pins.foreign > 0 && !pins.holders.contains(one.first)) continue;
    auto expiring = expire_adopted({one.second, one.first}, oldest.point, newest);
    const Result<void> expired = co_await expiring;
    if (expired.ok()) continue;
    result = Error{expired.error().code,
                   "cannot expire an adopted archive (`strandlog backup adopt " + one.first +
                       " --undo` gives it up): " + expired.error().text};
  }
  co_return result;
}

Async<> ArchiveSweep::expire_adopted(store::Archive archive, const store::RestorePoint& oldest,
                                     const store::RestorePoint& newest) {
  AWAIT_ASSIGN(const auto rest, expire_adopted_points(context_, archive, oldest, newest));
  if (!rest) co_return {};
  AWAIT_TRY(expire_objects(archive, rest->needed));
  if (!rest->is_unused) co_return {};
  swept_.erase(archive.id);
  AWAIT_TRY(finish_adoption(context_, archive));
  co_return {};
}

Async<> ArchiveSweep::expire_claims(store::Archive archive, uint64_t first_kept) {
  const std::string end = archive.claim(first_kept);
  Listing listing(context_, archive.owners());
  std::vector<std::string> expired;
  for (std::string url;;) {
    AWAIT_ASSIGN(url, listing.next(url));
    if (url.empty() || url >= end) break;
    if (url.size() == end.size()) expired.push_back(url);
  }
  AWAIT_TRY(delete_objects(context_, std::move(expired)));
  co_return {};
}

Async<> ArchiveSweep::expire_objects(store::Archive archive, NeededObjects needed) {
  const auto earlier = swept_.find(archive.id);
  const auto changed =
      earlier == swept_.end() ? std::nullopt : needed.changes_since(earlier->second);
  Listing listing(context_, archive.logs());
  std::vector<std::string> expired;
  for (std::string url;; url = needed.skip(url, changed ? &*changed : nullptr)) {
    AWAIT_ASSIGN(url, listing.next(url));
    if (!needed.contains(url)) expired.push_back(url);
    if (url.empty() || expired.size() == store::kObjectsPerPage)
      AWAIT_TRY(delete_objects(context_, std::exchange(expired, {})));
    if (url.empty()) break;
  }
  AWAIT_TRY(context_.identity.check_after());
  swept_.insert_or_assign(archive.id, std::move(needed));
  co_return {};
}

}  // namespace strandlog::broker
