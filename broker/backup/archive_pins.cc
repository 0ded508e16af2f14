#include "broker/backup/archive_pins.h"

#include "broker/common/tier_settings.h"

namespace strandlog::broker {
namespace {

Async<std::vector<std::string>> list_pins(BackupContext& context, store::Archive archive) {
  std::vector<std::string> pins;
  AWAIT_TRY(context.list(archive.pins(), "", [&](const std::vector<std::string>& urls) {
    std::ranges::copy_if(urls, std::back_inserter(pins),
                         [](const std::string& url) { return !url.ends_with('/'); });
  }));
  co_return pins;
}

using Ranges = std::vector<store::RemoteSource>;

/// Nothing if the restore point does not tell.
std::optional<Ranges> ranges_of_topic(const store::RestorePoint& point, uint64_t creation,
                                      const std::string& own) {
  for (const store::TopicPoint& topic : point.topics) {
    if (topic.partitions.empty() || topic.partitions.front().creation != creation) continue;
    return has_current_logs(topic) ? std::optional(inherited_ranges(topic, own)) : std::nullopt;
  }
  return creation < point.next_creation ? std::optional(Ranges()) : std::nullopt;
}

// A clone's pin also keeps its source from releasing the pins in earlier archives. So a topic keeps
// all its pins while it needs any, even those without a range.
Async<> update_pin(BackupContext& context, store::PinName pin, Ranges ranges) {
  using Kind = store::ObjectRequest::Kind;
  if (ranges.empty()) {
    AWAIT_TRY(context.send({Kind::kDelete, pin.url()}));
    co_return {};
  }
  std::erase_if(ranges, [&](const auto& range) { return range.archive != pin.archive.id; });
  const std::vector<Bytes> body(1, store::encode_pin(ranges));
  AWAIT_ASSIGN(const store::ObjectResponse stored, context.send({Kind::kGet, pin.url()}));
  if (stored.body.text() != body.front().text())
    AWAIT_TRY(context.send({Kind::kPut, pin.url(), body}));
  co_return {};
}

Async<> update_pins_in(BackupContext& context, store::Archive pinned, const std::string& own,
                       const store::RestorePoint& oldest, const store::RestorePoint& newest) {
  AWAIT_ASSIGN(const auto urls, list_pins(context, pinned));
  for (const std::string& url : urls) {
    const auto pin = store::PinName::parse(url);
    if (!pin || pin->holder != own) continue;
    auto ranges = ranges_of_topic(oldest, pin->creation, own);
    const auto later = ranges_of_topic(newest, pin->creation, own);
    if (!ranges || !later) continue;
    if (ranges != later) ranges->insert(ranges->end(), later->begin(), later->end());
    AWAIT_TRY(update_pin(context, *pin, *ranges));
  }
  co_return {};
}

}  // namespace

bool has_current_logs(const store::TopicPoint& topic) {
  return topic.state == store::TopicPoint::State::kArchived &&
         std::ranges::none_of(topic.partitions,
                              [](const auto& one) { return one.old_ms.has_value(); });
}

std::vector<store::RemoteSource> inherited_ranges(const store::TopicPoint& topic,
                                                  const std::string& own) {
  Ranges ranges;
  for (const store::PartitionPoint& partition : topic.partitions) {
    for (const store::RemoteSource& source : partition.remote.needed()) {
      if (source.archive != own || source.group != partition.group) ranges.push_back(source);
    }
  }
  return ranges;
}

Async<> write_pins(BackupContext& context, std::string holder, uint64_t creation,
                   std::vector<store::RemoteSource> ranges, std::string other_root) {
  std::map<std::string, std::vector<store::RemoteSource>> by_archive;
  for (const store::RemoteSource& range : ranges) by_archive[range.archive].push_back(range);
  const std::string name = holder + "-" + std::to_string(creation);
  Result<void> result;
  for (const auto& one : by_archive) {
    // An archive expires objects only below its latest root.
    store::RemoteSource copy = one.second.back();
    copy.root = other_root;
    bool is_below_other =
        std::ranges::count(one.second, other_root, &store::RemoteSource::root) > 0;
    if (!is_below_other) {
      AWAIT_ASSIGN(const store::ObjectResponse page,
                   context.send({store::ObjectRequest::Kind::kList, store::folder_url(copy)}));
      is_below_other = !page.urls.empty();
    }
    const store::Archive archive{is_below_other ? other_root : one.second.back().root, one.first};
    if (!other_archives(context.catalog).pinned.contains(archive.id))
      AWAIT_TRY(context.call(plan_pinned_archive(archive.id, archive.root)));
    store::ObjectRequest pin{store::ObjectRequest::Kind::kPut, archive.pins() + name,
                             std::vector<Bytes>(1, store::encode_pin(one.second))};
    auto writing = context.send(pin);
    const auto written = co_await writing;
    if (!written.ok() && written.error().code != Code::kDenied) co_return written.error();
    if (!written.ok()) result = written.error();  // the other archives may be writable
  }
  co_return result;
}

Async<> pin_tiered_topics(BackupContext& context, std::string holder) {
  const ArchiveRow row = context.row();
  const store::Archive archive{row.url.empty() ? context.archive().root : row.url, row.id};
  std::map<uint64_t, std::vector<store::RemoteSource>> pins;
  auto topics = context.catalog.topics();
  topics.insert(context.catalog.deleted_topics().begin(), context.catalog.deleted_topics().end());
  for (const auto& [id, topic] : topics) {
    if (!is_tiered(topic.settings)) continue;
    for (const CatalogPartition& one : topic.partitions)
      pins[topic.partitions.front().creation].push_back(
          {archive.root, archive.id, one.creation, one.group, {}, {UINT64_MAX}});
  }
  if (!pins.empty() && !row.url.empty()) {
    AWAIT_ASSIGN(const ArchiveOwners owners, list_owners(context, archive, row.confirmed));
    if (!owners.has_identity) co_return archive_not_found(archive, owners);
  }
  for (const auto& pin : pins)
    AWAIT_TRY(write_pins(context, holder, pin.first, pin.second, archive.root));
  co_return {};
}

Async<ArchivePins> read_pins(BackupContext& context, store::Archive archive) {
  AWAIT_ASSIGN(const auto pins, list_pins(context, archive));
  ArchivePins kept;
  for (const std::string& url : pins) {
    AWAIT_ASSIGN(const store::ObjectResponse pin,
                 context.send({store::ObjectRequest::Kind::kGet, url}));
    const auto ranges = store::decode_pin(pin.body);
    if (!ranges.ok())
      co_return Error{Code::kCorruption, url + ": the pin is corrupt, so no object expires"};
    kept.ranges.insert(kept.ranges.end(), ranges->begin(), ranges->end());
    if (const auto name = store::PinName::parse(url)) kept.holders.insert(name->holder);
    kept.foreign += url.starts_with(archive.pins() + archive.id) ? 0 : 1;
  }
  co_return kept;
}

Async<> update_pins(BackupContext& context, const std::string& own,
                    const store::RestorePoint& oldest, const store::RestorePoint& newest) {
  const OtherArchives::Roots roots = other_archives(context.catalog).pinned;
  for (const auto& one : roots) {
    // The archive may have been copied to the own location, with its pins.
    std::set<std::string> places;
    places.insert(one.second);
    places.insert(context.archive().root);
    for (const std::string& root : places) {
      auto updating = update_pins_in(context, {root, one.first}, own, oldest, newest);
      (void)(co_await updating).ok();  // that bucket may be gone; the next sweep tries again
    }
  }
  co_return {};
}

}  // namespace strandlog::broker
