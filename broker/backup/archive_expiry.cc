#include "broker/backup/archive_expiry.h"

#include <algorithm>

#include "base/decimal.h"
#include "store/archive/remote_pages.h"

namespace strandlog::broker {

std::optional<store::PointName> oldest_point_to_keep(const std::vector<store::PointName>& names,
                                                     const store::PointName& newest,
                                                     bool skips_future) {
  const auto kept = std::ranges::adjacent_find(
      names, [&](const store::PointName& one, const store::PointName& next) {
        if (skips_future && next.time_ms > newest.time_ms) return false;
        return newest.time_ms - next.time_ms < std::max(one.retention_ms, newest.retention_ms);
      });
  if (kept == names.end() || kept == names.begin() || kept->number > newest.number)
    return std::nullopt;
  return *kept;
}

PointExpiry judge_points_before(const std::vector<store::PointName>& names, size_t at,
                                int64_t steady_ms, const store::PointName& newest,
                                int64_t newest_steady_ms) {
  if (newest_steady_ms == 0) return PointExpiry::kExpired;  // oldest_point_to_keep() has decided
  int64_t retention_ms = newest.retention_ms;
  for (size_t i = 0; i < at; ++i) retention_ms = std::max(retention_ms, names[i].retention_ms);
  const int64_t age_ms = newest_steady_ms - (steady_ms == 0 ? names[at].time_ms : steady_ms);
  return age_ms < retention_ms ? PointExpiry::kWithinRetention : PointExpiry::kExpired;
}

PointExpiry judge_adopted_points(const AdoptionFacts& facts,
                                 const std::vector<store::PointName>& names) {
  if (!facts.are_own_needs_known) return PointExpiry::kOwnNeedsUnknown;
  if (facts.oldest_own_ms <= facts.adopted_ms) return PointExpiry::kOwnPointsTooEarly;
  const auto is_retained = [&](const store::PointName& name) {
    return facts.newest_own_ms - facts.adopted_ms < name.retention_ms;
  };
  return std::ranges::any_of(names, is_retained) ? PointExpiry::kWithinRetention
                                                 : PointExpiry::kExpired;
}

NeededObjects::NeededObjects(store::Archive archive, const store::RestorePoint& oldest,
                             const store::RestorePoint& newest,
                             const std::vector<store::RemoteSource>& pins)
    : archive_(std::move(archive)),
      next_creation_(oldest.next_creation),
      first_pack_(std::min(oldest.first_pack, newest.first_pack)) {
  for (const store::RemoteSource& pin : pins) keep(pin);
  for (const store::RestorePoint* point : {&oldest, &newest}) {
    for (const store::TopicPoint& topic : point->topics) {
      for (const store::PartitionPoint& log : topic.partitions) {
        keep({{}, archive_.id, log.creation, log.group, log.start.plus(1), Index{UINT64_MAX}});
        for (const store::RemoteSource& range : log.remote.needed()) keep(range);
      }
    }
  }
}

// The root does not count, because the archive may have been copied here.
void NeededObjects::keep(store::RemoteSource range) {
  range.root = archive_.root;
  auto& ranges = ranges_[store::folder_url(range)];
  for (auto at = ranges.begin(); at != ranges.end();) {
    const auto is_before = [](Index last, Index first) {
      return last < first && last.plus(1) < first;
    };
    if (is_before(at->second, range.first) || is_before(range.last, at->first)) {
      ++at;
      continue;
    }
    range.first = std::min(range.first, at->first);
    range.last = std::max(range.last, at->second);
    at = ranges.erase(at);
  }
  ranges[range.first] = range.last;
}

std::optional<Index> NeededObjects::needed_to(const std::string& url) const {
  constexpr Index kAll{UINT64_MAX};
  const std::string folder = url.substr(0, url.rfind('/') + 1);
  const Index index = store::last_index_in(url.substr(folder.size()));
  if (folder == archive_.packs())
    return index.value >= first_pack_ ? std::optional(kAll) : std::nullopt;
  const std::string partition = folder.substr(archive_.logs().size());
  const auto creation = parse_decimal<uint64_t>(partition.substr(0, partition.find('-')));
  if (!creation || *creation >= next_creation_) return kAll;
  if (const auto ranges = ranges_.find(folder); ranges != ranges_.end()) {
    for (const auto& [first, last] : ranges->second) {
      if (first <= index && index <= last) return last;
    }
  }
  return std::nullopt;
}

bool NeededObjects::contains(const std::string& url) const {
  return !store::is_in_logs(archive_, url) || needed_to(url);
}

std::string NeededObjects::skip(const std::string& url,
                                const std::set<std::string>* changed) const {
  if (!store::is_in_logs(archive_, url)) return url;
  const std::string folder = url.substr(0, url.rfind('/') + 1);
  const std::optional<Index> last = needed_to(url);
  if (changed && (last == Index{UINT64_MAX} || (last && !changed->contains(folder)))) {
    if (const auto next = changed->upper_bound(folder); next != changed->end()) return *next + "0";
  }
  return last ? folder + store::sortable(last->value) + "z" : url;
}

std::optional<std::set<std::string>> NeededObjects::changes_since(
    const NeededObjects& earlier) const {
  // A partition may have been created and deleted in between.
  if (archive_ != earlier.archive_ || next_creation_ != earlier.next_creation_) return std::nullopt;
  std::set<std::string> folders{archive_.packs()};
  for (const auto& [folder, ranges] : earlier.ranges_) {
    const auto now = ranges_.find(folder);
    if (folder.starts_with(archive_.logs()) && (now == ranges_.end() || now->second != ranges))
      folders.insert(folder);
  }
  return folders;
}

}  // namespace strandlog::broker
