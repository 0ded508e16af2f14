#include "broker/backup/point_writer.h"

#include "base/decimal.h"
#include "broker/backup/archive_audit.h"
#include "broker/backup/archive_claim.h"
#include "broker/backup/point_contents.h"
#include "broker/backup/recovery_steps.h"
#include "store/codec.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kUploadPollMs = 20;
constexpr int64_t kUploadErrorsMs = 5000;
constexpr int64_t kMaxUploadWaitMs = 3'600'000;
}  // namespace

bool have_all_leaders(const BackupContext& context) {
  for (const auto& [id, topic] : context.catalog.topics()) {
    for (uint32_t i = 0; i < topic.partitions.size(); ++i) {
      const CatalogPartition& partition = topic.partitions[i];
      const wire::LeaderNotice* notice = context.locator.serving_leader_of(partition.group);
      const wire::CatalogReplica* leader = notice ? partition.find(notice->leader) : nullptr;
      if (!leader || context.catalog.is_lost(*leader) || context.health.is_faulty(*leader))
        return false;
    }
  }
  return true;
}

Async<store::PointName> PointWriter::run() {
  AWAIT_TRY(confirm_claim(context_));  // a dead bucket pauses no transaction
  AWAIT_TRY(cut());
  AWAIT_TRY(add_starts_of_excluded_topics());
  AWAIT_TRY(renew_claim(context_));  // its commit also shows that the catalog was current

  const store::PointName name{context_.archive(), context_.row().claim, time_ms_,
                              context_.config.lifetimes.restore_point_ms};
  AWAIT_TRY(await_uploads(name.archive.logs()));
  if (options_.checks) AWAIT_TRY(check_objects());
  AWAIT_TRY(confirm_claim(context_));
  AWAIT_TRY(publish(name));
  co_return name;
}

Async<> PointWriter::check_objects() {
  ArchiveAudit audit(context_, context_.archive(), point_);
  ArchiveAudit::Progress all{"", INT64_MAX};
  AWAIT_ASSIGN(const ArchiveAudit::Findings findings, audit.run(all, false));
  if (!findings.replaceable) co_return {};
  context_.reporter.tell(events::kArchiveObjectMissing, {kv("why", findings.replaceable->text)});
  ArchiveRow row = context_.row();
  ++row.resyncs;
  AWAIT_TRY(context_.call(row.change()));
  co_return *findings.replaceable;
}

Async<> PointWriter::publish(store::PointName name) {
  ArchiveRow row = context_.row();
  const int64_t before_ms = row.steady_ms == 0 ? std::max<int64_t>(row.point_ms, 1) : row.steady_ms;
  const int64_t elapsed_ms =
      row.point == 0 ? 0 : (context_.turn.now.us - context_.point_seen_at.us) / 1000;
  point_.steady_ms = row.steady_ms = before_ms + elapsed_ms;
  const uint64_t first_pack = first_pack_of(point_, name.number);
  point_.first_pack = std::min(point_.first_pack, first_pack);
  row.first_pack = std::max(row.first_pack, first_pack);
  const std::vector<Bytes> body(1, point_.encode());
  if (total_bytes(body) > store::kMaxObjectBytes)
    co_return Error{Code::kTooLarge,
                    "a restore point can have at most 256 MiB of offsets and settings"};
  AWAIT_TRY(context_.put(name.url(), body));
  row.point = name.number;
  row.point_ms = name.time_ms;
  row.old = point_.describe_old(name.time_ms);
  row.sources = describe_sources(point_, name.archive);
  AWAIT_TRY(context_.call(row.change()));
  co_return {};
}

PointWriter::Items PointWriter::coordinator_items() const {
  Items items;
  const CatalogTopic* groups = context_.catalog.topic_named(wire::kGroupsTopic);
  for (uint32_t i = 0; groups && i < groups->partitions.size(); ++i) {
    if (!old_coordinators_.contains(i)) items.push_back({{groups->id, i}, "", has_old_ ? 1U : 0U});
  }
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

Result<void> PointWriter::outline(const std::optional<BackupContext::TimedPoint>& previous) {
  const Catalog& catalog = context_.catalog;

  const CatalogTopic* groups = catalog.topic_named(wire::kGroupsTopic);
  point_ = point_of(catalog, context_.config);
  const Replica* own = context_.replicas.find(catalog.partition(kCatalogPartition)->group);
  if (own == nullptr) return Error{Code::kNoLeader, "the controller has changed"};
  point_.catalog = {own->spec.group, {term_in(*own->stored, catalog.applied()), catalog.applied()}};
  point_.group_logs.resize(groups ? groups->partitions.size() : 0);
  for (store::TopicPoint& topic : point_.topics) {
    using enum store::TopicPoint::State;
    for (uint32_t i = 0; topic.state != kHidden && i < topic.partitions.size(); ++i) {
      store::PartitionPoint& partition = topic.partitions[i];
      const bool has_leader = is_led({topic.id, i});
      if (has_leader && topic.state == kArchived) partitions_[{topic.id, i}] = &partition;
      // One that is not archived matters only if a transaction is stuck on it.
      if (has_leader || (!previous && topic.state == kOptedOut)) continue;
      if (!previous)
        return Error{Code::kNoLeader, name_of(catalog, {topic.id, i}) + " has no leader"};
      carry_partition(previous->point.find(topic.id, i, partition.group), previous->time_ms,
                      context_.archive().root, partition);
      has_old_ = true;
    }
  }
  for (uint32_t i = 0; previous && groups && i < groups->partitions.size(); ++i) {
    if (!is_led({groups->id, i})) old_coordinators_.insert(i);
  }
  if (old_coordinators_.empty()) return {};
  has_old_ = true;
  return carry_offsets(previous->point, previous->time_ms, old_coordinators_,
                       static_cast<uint32_t>(groups->partitions.size()), point_);
}

// The last known leader may have restarted or lost its disk since, so its broker is asked.
Async<> PointWriter::find_leaderless() {
  Items items;
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (uint32_t i = 0; i < topic.partitions.size(); ++i) items.push_back({{id, i}});
  }
  AWAIT_ASSIGN(items, context_.ask_leaders({Step::kLocate, attempt_, context_.config.archive.url, 0,
                                            std::move(items)}));
  for (const wire::BackupItem& item : items) {
    if (item.error ? item.error->code == Code::kNoLeader : item.number == 0)
      leaderless_.insert(item.where);
  }
  co_return {};
}

// The objects from before a topic's exclusion then expire with its records. A partition that does
// not respond keeps all of them.
Async<> PointWriter::add_starts_of_excluded_topics() {
  Items items;
  std::vector<Index*> starts;
  for (store::TopicPoint& topic : point_.topics) {
    if (topic.state != store::TopicPoint::State::kOptedOut) continue;
    for (uint32_t i = 0; i < topic.partitions.size(); ++i) {
      if (!is_led({topic.id, i})) continue;
      items.push_back({{topic.id, i}});
      starts.push_back(&topic.partitions[i].start);
    }
  }
  AWAIT_ASSIGN(items, context_.ask_leaders({Step::kLocate, attempt_, context_.config.archive.url, 0,
                                            std::move(items)}));
  for (size_t i = 0; i < items.size(); ++i)
    *starts[i] = {parse_decimal<uint64_t>(items[i].data).value_or(0)};
  co_return {};
}

bool PointWriter::is_led(const wire::TopicPartition& where) const {
  return !leaderless_.contains(where) && context_.locator.broker_leading(where);
}

Async<> PointWriter::cut() {
  std::optional<BackupContext::TimedPoint> previous;
  if (options_.allows_old) AWAIT_TRY(find_leaderless());
  if (!leaderless_.empty()) {
    AWAIT_ASSIGN(previous, context_.load_newest(context_.archive(), context_.row().point));
  }
  CO_TRY(outline(previous));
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
    if (coordinator.question && coordinator.where.partition < point_.group_logs.size())
      point_.group_logs[coordinator.where.partition] = {
          coordinator.question->group, {coordinator.question->term, coordinator.question->index}};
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
    Items waiting = partition_items([](const auto& one) {
      return one.needs_objects() && one.head.index == Index{} && one.tail.empty();
    });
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
