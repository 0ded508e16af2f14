#include "broker/backup/archive_expiry.h"

#include <algorithm>

#include "base/decimal.h"
#include "store/archive/remote_pages.h"

namespace strandlog::broker {

std::optional<store::PointName> oldest_point_to_keep(const std::vector<store::PointName>& names,
                                                     const store::PointName& newest) {
  const auto kept = std::ranges::adjacent_find(
      names, [&](const store::PointName& one, const store::PointName& next) {
        return newest.time_ms - next.time_ms < std::max(one.retention_ms, newest.retention_ms);
      });
  if (kept == names.end() || kept == names.begin() || kept->number > newest.number)
    return std::nullopt;
  return *kept;
}

NeededObjects::NeededObjects(store::Archive archive, const store::RestorePoint& oldest,
                             const store::RestorePoint& newest,
                             const std::vector<store::RemoteSource>& pins)
    : archive_(std::move(archive)), next_creation_(oldest.next_creation) {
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
  ranges_.emplace(store::folder_url(range), std::pair(range.first, range.last));
}

bool NeededObjects::contains(const std::string& url) const {
  if (!url.starts_with(archive_.logs())) return true;
  const std::string folder = url.substr(0, url.rfind('/') + 1), file = url.substr(folder.size());
  if (!store::LogObject::parse(url) && !store::is_page_name(file)) return true;
  const std::string partition = folder.substr(archive_.logs().size());
  const auto creation = parse_decimal<uint64_t>(partition.substr(0, partition.find('-')));
  if (!creation || *creation >= next_creation_) return true;
  const Index index = store::last_index_in(file);
  const auto [begin, end] = ranges_.equal_range(folder);
  return std::any_of(begin, end, [index](const auto& range) {
    return range.second.first <= index && index <= range.second.second;
  });
}

}  // namespace strandlog::broker
