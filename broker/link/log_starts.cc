#include "broker/link/log_starts.h"

#include "broker/link/image_apply.h"
#include "broker/link/unread_holds.h"

namespace strandlog::broker {

Async<> follow_source_starts(SyncRound& round, const SourceOffsets& starts) {
  const Catalog& catalog = round.context.catalog;
  PartitionOffsets wanted;
  for (const auto& [name, start] : starts) {
    const CatalogTopic* copy = round.copy_of(name.topic);
    const auto end = round.copied_ends.find(name);
    if (copy != nullptr && end != round.copied_ends.end() &&
        std::cmp_less(name.index, copy->partitions.size()) &&
        start > copy->partitions[name.index].deleted_below)
      wanted[{copy->id, static_cast<uint32_t>(name.index)}] = std::min(start, end->second);
  }
  auto lowering = lower_to_queue_starts(round.context, wanted);
  const std::set<std::string> queues = co_await lowering;
  add_link_names(round.findings.notes,
                 "the unfinished jobs of these queues keep records that the source has deleted",
                 queues);
  StateImage image;
  for (const auto& [where, start] : wanted) {
    const CatalogTopic* copy = catalog.topic(where.topic);
    if (copy == nullptr) continue;
    if (image.topics.empty() || image.topics.back().name != copy->name)
      image.topics.push_back({{}, copy->name});
    image.topics.back().partitions.resize(where.partition + 1);
    image.topics.back().partitions.back().deleted_below = start;
  }
  AWAIT_TRY(apply_image(round, image, {}, StateKind::Id::kLogStarts));
  co_return {};
}

}  // namespace strandlog::broker
