#include "broker/backup/point_writer.h"

#include "broker/backup/archive_claim.h"
#include "broker/backup/archive_sweep.h"
#include "broker/backup/catalog_point.h"
#include "store/codec.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kUploadPollMs = 20;
constexpr int64_t kUploadErrorsMs = 5000;
constexpr int64_t kMaxUploadWaitMs = 3'600'000;
}  // namespace

Async<store::PointName> PointWriter::run() {
  AWAIT_TRY(confirm_claim(context_));  // a dead bucket pauses no transaction
  AWAIT_TRY(cut());
  AWAIT_TRY(renew_claim(context_));  // its commit also shows that the catalog was current
  ArchiveRow row = ArchiveRow::of(context_.catalog);
  const store::PointName name{context_.archive(), row.claim, time_ms_,
                              context_.config.archive.retention_ms};
  AWAIT_TRY(await_uploads(name.archive.logs()));
  if (checks_) {
    AWAIT_ASSIGN(const std::optional<Error> missing,
                 find_missing_object(context_, name.archive, point_));
    if (missing) {
      context_.reporter.tell(events::kArchiveObjectMissing, {kv("why", missing->text)});
      ++row.resyncs;
      AWAIT_TRY(context_.call(row.change()));
      co_return *missing;
    }
  }
  store::ObjectRequest upload{store::ObjectRequest::Kind::kPut, name.url()};
  upload.body.push_back(point_.encode());
  if (total_bytes(upload.body) > store::kMaxObjectBytes)
    co_return Error{Code::kTooLarge,
                    "a restore point can have at most 256 MiB of offsets and settings"};
  AWAIT_TRY(context_.send(std::move(upload)));
  row.point = name.number;
  row.point_ms = name.time_ms;
  AWAIT_TRY(context_.call(row.change()));
  co_return name;
}

PointWriter::Items PointWriter::coordinator_items() const {
  Items items;
  const CatalogTopic* groups = context_.catalog.topic_named(wire::kGroupsTopic);
  for (uint32_t i = 0; groups && i < groups->partitions.size(); ++i)
    items.push_back({{groups->id, i}});
  return items;
}

PointWriter::Items PointWriter::partition_items(
    const std::function<bool(const store::PartitionPoint&)>& choose) const {
  Items items;
  for (const auto& [where, partition] : partitions_) {
    if (choose(*partition)) items.push_back({where, partition->encode()});
  }
  return items;
}

Async<> PointWriter::cut() {
  point_ = point_of(context_.catalog);
  point_.topics = topic_points_of(context_.catalog, context_.config);
  for (store::TopicPoint& topic : point_.topics) {
    for (uint32_t i = 0;
         topic.state == store::TopicPoint::State::kArchived && i < topic.partitions.size(); ++i) {
      if (!context_.locator.broker_leading({topic.id, i}))
        co_return Error{Code::kNoLeader,
                        name_of(context_.catalog, {topic.id, i}) + " has no leader"};
      partitions_[{topic.id, i}] = &topic.partitions[i];
    }
  }
  const size_t topics = context_.catalog.topics().size();
  Items coordinators = coordinator_items();
  auto cutting = cut_while_held(coordinators);
  const Result<void> was_cut = co_await cutting;
  // A transaction may have written to a partition that the restore point lacks.
  const bool has_new_partitions = context_.catalog.next_creation() != point_.next_creation ||
                                  context_.catalog.topics().size() > topics;
  time_ms_ = context_.turn.wall_ms;
  auto releasing = ask_all(Step::kRelease, coordinators);
  const Result<Items> released = co_await releasing;
  CO_TRY(was_cut);
  CO_TRY(released);
  if (has_new_partitions) co_return Error{Code::kStale, "a partition was created meanwhile"};
  AWAIT_TRY(collect_offsets(std::move(coordinators)));
  co_return {};
}

// Positions come before ends, so whatever a consumer wrote before its commit is included.
Async<> PointWriter::cut_while_held(Items& coordinators) {
  AWAIT_TRY(ask_all(Step::kHold, coordinators));
  auto queues =
      ask_all(Step::kPositions,
              partition_items([](const auto& one) { return !one.subscriptions.empty(); }));
  AWAIT_ASSIGN(coordinators, ask_all(Step::kPositions, coordinators));
  AWAIT_TRY(std::move(queues));
  AWAIT_TRY(ask_all(Step::kEnds, partition_items([](const auto&) { return true; })));
  co_return {};
}

Async<> PointWriter::collect_offsets(Items coordinators) {
  const bool has_jumps = std::ranges::any_of(
      point_.topics, [](const store::TopicPoint& topic) { return topic.min_offset != Offset{}; });
  for (const wire::BackupItem& coordinator : coordinators) {
    Items page(1, {coordinator.where});
    for (; page.front().number < coordinator.number; ++page.front().number) {
      AWAIT_ASSIGN(const Items read, ask_all(Step::kOffsets, page));
      store::FieldReader reader(view_of(read.front().data));
      while (reader.ok() && reader.left() > 0) {
        std::string& commit = point_.requests.emplace_back(text_of(reader.blob()));
        if (!has_jumps) continue;
        CO_ASSIGN(commit, with_offsets_past_jumps(commit, context_.catalog, partitions_));
      }
    }
  }
  co_return {};
}

Async<> PointWriter::await_uploads(std::string url) {
  const Time deadline = context_.turn.now.plus_ms(kMaxUploadWaitMs);
  const uint64_t catalog_index = context_.catalog.applied().value;
  std::map<wire::TopicPartition, Time> failing_since;
  while (context_.turn.now < deadline) {
    Items waiting = partition_items(
        [](const auto& one) { return one.needs_objects() && one.head.index == Index{}; });
    partitions_to_upload_ = waiting.size();
    if (waiting.empty()) co_return {};
    AWAIT_ASSIGN(waiting, context_.ask_leaders(
                              {Step::kUpload, attempt_, url, catalog_index, std::move(waiting)}));
    for (const wire::BackupItem& item : waiting) {
      const Result<void> taken = take(item);
      if (taken.ok() || taken.error().code == Code::kBusy) {
        failing_since.erase(item.where);
        continue;
      }
      const Time since = failing_since.try_emplace(item.where, context_.turn.now).first->second;
      if (taken.error().code == Code::kExpired ||
          context_.turn.now > since.plus_ms(kUploadErrorsMs))
        co_return taken;
    }
    AWAIT_TRY(context_.pause(kUploadPollMs));
  }
  co_return Error{Code::kTimeout, "the uploads took more than an hour"};
}

Async<PointWriter::Items> PointWriter::ask_all(Step step, Items items) {
  AWAIT_ASSIGN(items, context_.ask_leaders({step, attempt_, "", 0, std::move(items)}));
  for (const wire::BackupItem& item : items) CO_TRY(take(item));
  co_return items;
}

Result<void> PointWriter::take(const wire::BackupItem& item) {
  if (item.error)
    return Error{item.error->code, name_of(context_.catalog, item.where) + ": " + item.error->text};
  if (const auto found = partitions_.find(item.where); found != partitions_.end()) {
    ASSIGN(*found->second, store::PartitionPoint::decode(item.data));
  }
  return {};
}

}  // namespace strandlog::broker
