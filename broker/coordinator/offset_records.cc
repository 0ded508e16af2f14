#include "broker/coordinator/offset_records.h"

#include "base/record_batch.h"
#include "broker/common/kafka_names.h"
#include "wire/codec.h"
#include "wire/kafka/writer.h"

namespace strandlog::broker {
namespace {

constexpr int16_t kOffsetKeyVersion = 1, kGroupKeyVersion = 2, kOffsetValueVersion = 3;

struct OffsetRecord {
  const std::string& group;
  const wire::CommittedOffset* offset;  ///< null: the record is about the whole group
  bool is_tombstone;
  bool is_from_snapshot = false;
  const std::string* deleted_topic = nullptr;  ///< its name, which the catalog no longer has
};

template <class Visit>
void for_each_record(const wire::groups::Command& command, const Visit& visit) {
  if (const auto* commit = std::get_if<wire::groups::Commit>(&command)) {
    if (!commit->transactional_id.empty()) return;
    for (const auto& item : commit->items)
      visit(OffsetRecord{commit->group, &item, commit->removes});
  } else if (const auto* marker = std::get_if<wire::WriteMarkersRequest>(&command)) {
    for (const auto& item : marker->offsets) visit(OffsetRecord{marker->group, &item, false});
  } else if (const auto* forget = std::get_if<wire::groups::Forget>(&command)) {
    visit(OffsetRecord{forget->group, nullptr, true});
  } else if (const auto* drop = std::get_if<wire::groups::DropTopic>(&command)) {
    if (drop->name.empty()) return;
    for (const wire::TopicPartition& where : drop->partitions) {
      const wire::CommittedOffset item{where, {}};
      visit(OffsetRecord{drop->group, &item, true, false, &drop->name});
    }
  } else if (const auto* part = std::get_if<wire::SnapshotPart>(&command)) {
    for (const std::string& row : part->rows) {
      const auto group = wire::decode_group(view_of(row));  // the other rows are transactions
      if (!group.ok()) continue;
      for (const auto& item : group->offsets) visit(OffsetRecord{group->name, &item, false, true});
    }
  }
}

template <class... Fields>
std::string encode_fields(const Fields&... fields) {
  kafka::Writer writer(0, false);
  (writer.field(fields), ...);
  return std::move(writer).unframed();
}

}  // namespace

uint32_t offset_record_count(const wire::groups::Command& command) {
  uint32_t count = 0;
  for_each_record(command, [&](const OffsetRecord&) { ++count; });
  return count;
}

std::vector<uint8_t> offset_records(const Catalog& catalog, const EntryHeader& header,
                                    ByteView body) {
  BatchBuilder builder;
  uint32_t offsets = 0;
  const auto add = [&](const OffsetRecord& record) {
    if (offsets == header.record_count) return;
    ++offsets;
    const wire::CommittedOffset* one = record.offset;
    const CatalogTopic* topic = one ? catalog.topic(one->where.topic) : nullptr;
    const std::string* name = topic ? &topic->name : record.deleted_topic;
    if (one && !name) return builder.skip(1);
    const std::string key = one ? encode_fields(kOffsetKeyVersion, record.group,
                                                translate_topic_name(*name), one->where.partition)
                                : encode_fields(kGroupKeyVersion, record.group);
    RecordView view{
        .timestamp_ms = one && record.is_from_snapshot ? one->time_ms : header.append_time_ms,
        .key = view_of(key)};
    std::string value;
    if (one && !record.is_tombstone) {
      value = encode_fields(kOffsetValueVersion, one->offset.value, std::max(one->leader_epoch, -1),
                            one->metadata, view.timestamp_ms);
      view.value = view_of(value);
    }
    if (!builder.add(view).ok()) builder.skip(1);
  };
  if (const auto command = wire::decode_group_command(body); command.ok())
    for_each_record(*command, add);
  builder.skip(static_cast<int32_t>(header.record_count - offsets));
  auto batch = builder.build(Codec::kNone);
  if (!batch.ok()) return {};
  stamp_batch(*batch, header.base_offset, header.term);
  return std::move(*batch);
}

}  // namespace strandlog::broker
