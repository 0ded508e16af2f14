#include "broker/backup/archive_sweep.h"

#include "base/mutant.h"
#include "broker/backup/archive_claim.h"
#include "broker/backup/archive_expiry.h"
#include "broker/backup/archive_pins.h"
#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

constexpr size_t kDeletionsAtOnce = 8;

using ByFolder = std::map<std::string, const store::PartitionPoint*>;

ByFolder by_folder(const store::Archive& archive, const store::RestorePoint& point) {
  ByFolder partitions;
  for (const store::TopicPoint& topic : point.topics) {
    for (const auto& partition : topic.partitions)
      partitions[archive.logs() + partition.folder()] = &partition;
  }
  return partitions;
}

std::string folder_of(const std::string& url) { return url.substr(0, url.rfind('/') + 1); }

/// The mutants withhold a part of its input.
NeededObjects needed_objects(const store::Archive& archive, const store::RestorePoint& oldest,
                             const store::RestorePoint& newest,
                             std::vector<store::RemoteSource> pins) {
  if (is_mutant(Mutant::kExpiryIgnoresPins)) pins.clear();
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

/// False if a restore has begun.
Async<bool> delete_where(BackupContext& context, std::string folder,
                         std::function<bool(const std::string&)> is_expired) {
  store::ObjectRequest listing{store::ObjectRequest::Kind::kList, std::move(folder)};
  do {
    AWAIT_ASSIGN(const store::ObjectResponse page, context.send(listing));
    TaskGroup<store::ObjectResponse> deletions(kDeletionsAtOnce);
    for (const std::string& url : page.urls) {
      if (is_expired(url))
        deletions.add([&] { return context.send({store::ObjectRequest::Kind::kDelete, url}); });
    }
    const auto is_restoring = [&] { return RestoreRow::of(context.catalog).is_running(); };
    while (!deletions.empty() && !is_restoring()) AWAIT_TRY(deletions.next());
    if (is_restoring()) co_return false;
    listing.page = page.next_page;
  } while (!listing.page.empty());
  co_return true;
}

}  // namespace

Async<std::optional<Error>> find_missing_object(BackupContext& context,
                                                const store::Archive& archive,
                                                const store::RestorePoint& point) {
  const ByFolder partitions = by_folder(archive, point);
  auto current = partitions.begin();
  std::optional<store::ArchivedLog> log;
  std::optional<Error> missing;
  const std::function<store::ArchivedLog&()> open = [&]() -> store::ArchivedLog& {
    return log ? *log : log.emplace(current->second->start);
  };
  const std::function<void()> finish = [&] {
    const auto path = open().path_to(current->second->head, current->first);
    if (!path.ok()) missing = path.error();
    log.reset();
    ++current;
  };
  AWAIT_TRY(context.list(archive.logs(), "", [&](const std::vector<std::string>& urls) {
    for (const std::string& url : urls) {
      const auto found = partitions.find(folder_of(url));
      if (found == partitions.end()) continue;
      while (current->first < found->first) finish();
      if (current == found) open().add(url);
    }
  }));
  while (current != partitions.end()) finish();
  co_return missing;
}

Async<> delete_expired(BackupContext& context, const store::PointName& newest,
                       const store::RestorePoint& point) {
  const store::Archive& archive = newest.archive;
  AWAIT_ASSIGN(const auto names, context.list_points(archive.points()));
  const auto kept = oldest_point_to_keep(names, newest);
  if (!kept || !context.turn.clock.is_confirmed()) co_return {};
  AWAIT_TRY(check_conditional_writes(context, archive));
  AWAIT_ASSIGN(const store::RestorePoint oldest,
               context.load(is_mutant(Mutant::kExpiryIgnoresOldPoints) ? newest : *kept));

  AWAIT_ASSIGN(const bool are_gone,
               delete_where(context, archive.points(), [&](const std::string& url) {
                 const auto name = store::PointName::parse(url);
                 return name && name->archive == archive && name->number < kept->number;
               }));
  if (!are_gone) co_return {};
  AWAIT_ASSIGN(auto pins, collect_pins(context, archive, oldest, point));
  const NeededObjects needed = needed_objects(archive, oldest, point, std::move(pins));
  AWAIT_TRY(delete_where(context, archive.logs(),
                         [&](const std::string& url) { return !needed.contains(url); }));
  const std::string first_kept = archive.owners() + store::sortable(kept->number);
  AWAIT_TRY(delete_where(context, archive.owners(), [&](const std::string& url) {
    return url.size() == first_kept.size() && url < first_kept;
  }));
  co_return {};
}

}  // namespace strandlog::broker
