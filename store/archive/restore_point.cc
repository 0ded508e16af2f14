#include "store/archive/restore_point.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/quantity_text.h"
#include "store/codec.h"
#include "store/deleted_times_codec.h"

namespace strandlog::store {
namespace {

constexpr uint32_t kFirstPointFormat = 1, kPackedPointFormat = 2, kPointFormat = 3,
                   kSecuredPointFormat = 4;

Error corrupt_point() { return {Code::kCorruption, "the restore point is corrupt"}; }

/// In the stored order.
template <class Partition>
auto numbers_of(Partition& one) {
  return std::array{&one.creation,
                    &one.start.value,
                    &one.start_offset.value,
                    &one.deleted_below.value,
                    &one.commit.term.value,
                    &one.commit.last.value,
                    &one.end.value,
                    &one.prefix_at.value,
                    &one.queues_from.value,
                    &one.queues_to.value,
                    &one.bytes,
                    &one.head.index.value,
                    &one.head.chain};
}

void put_settings(FieldWriter& writer, const TopicPoint::Settings& settings) {
  writer.varint(settings.size());
  for (const auto& [name, value] : settings) writer.blob(view_of(name)).blob(view_of(value));
}

TopicPoint::Settings get_settings(FieldReader& reader) {
  TopicPoint::Settings settings;
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const std::string name(text_of(reader.blob()));
    settings[name] = text_of(reader.blob());
  }
  return settings;
}

void put_old_time(FieldWriter& writer, std::optional<int64_t> ms) {
  writer.varint(ms ? static_cast<uint64_t>(*ms) + 1 : 0);
}

std::optional<int64_t> get_old_time(FieldReader& reader) {
  const uint64_t number = reader.varint();
  if (number > kMaxNumber) reader.fail();
  return number == 0 ? std::nullopt : std::optional(static_cast<int64_t>(number - 1));
}

void put_extension(FieldWriter& writer, const PartitionPoint& one) {
  writer.varint(one.start_term.value).number(one.start_chain);
  put_old_time(writer, one.old_ms);
  writer.varint(one.tail.size());
  if (!one.tail.empty())
    writer.varint(one.tail.front().previous.index.value).number(one.tail.front().previous.chain);
  for (const LogObject& part : one.tail) {
    writer.varint(part.last.index.value).number(part.last.chain).varint(part.end.value);
    writer.varint(part.pack.claim)
        .number(part.pack.random)
        .varint(part.slice.offset)
        .varint(part.slice.size);
  }
}

void get_extension(FieldReader& reader, PartitionPoint& one) {
  const auto link = [&] { return LogLink{{reader.varint()}, reader.number<uint64_t>()}; };
  one.start_term = {reader.varint()};
  one.start_chain = reader.number<uint64_t>();
  one.old_ms = get_old_time(reader);
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const LogObject part{one.tail.empty() ? link() : one.tail.back().last,
                         link(),
                         {reader.varint()},
                         false,
                         {reader.varint(), reader.number<uint64_t>()},
                         {reader.varint(), reader.varint()}};
    if (part.last.index <= part.previous.index || part.slice.size == 0 ||
        std::max(part.slice.offset, part.slice.size) > kMaxObjectBytes)
      reader.fail();
    one.tail.push_back(part);
  }
}

void put_extension(FieldWriter& writer, const RestorePoint& point) {
  writer.number(point.steady_ms).varint(point.first_pack).blob(view_of(point.origin));
  writer.varint(point.restored_from.size());
  for (const std::string& root : point.restored_from) writer.blob(view_of(root));
  put_old_time(writer, point.old_groups_ms);
  for (const TopicPoint& topic : point.topics) writer.number(topic.expiry_paused_until_ms);
}

void get_extension(FieldReader& reader, RestorePoint& point) {
  point.steady_ms = reader.number<int64_t>();
  if (point.steady_ms <= 0) reader.fail();
  point.first_pack = reader.varint();
  point.origin = text_of(reader.blob());
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    if (!normalize_archive_url(point.restored_from.emplace_back(text_of(reader.blob()))).ok())
      reader.fail();
  }
  point.old_groups_ms = get_old_time(reader);
  for (TopicPoint& topic : point.topics) topic.expiry_paused_until_ms = reader.number<int64_t>();
}

void put_position(FieldWriter& writer, const LogPosition& position) {
  writer.uuid(position.group).varint(position.end.term.value).varint(position.end.last.value);
}

LogPosition get_position(FieldReader& reader) {
  return {reader.uuid<GroupId>(), {{reader.varint()}, {reader.varint()}}};
}

void put_origins(FieldWriter& writer, const RestorePoint& point) {
  put_position(writer, *point.catalog);
  writer.varint(point.group_logs.size());
  for (const LogPosition& position : point.group_logs) put_position(writer, position);
  for (const TopicPoint& topic : point.topics) {
    writer.varint(topic.epoch_base).varint(topic.former_queues.size());
    for (const TopicPoint::FormerQueue& one : topic.former_queues)
      writer.blob(view_of(one.queue)).uuid(one.topic).varint(one.subscription.value);
  }
}

void get_origins(FieldReader& reader, RestorePoint& point) {
  point.catalog = get_position(reader);
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
    point.group_logs.push_back(get_position(reader));
  for (TopicPoint& topic : point.topics) {
    topic.epoch_base = reader.varint();
    if (topic.epoch_base > kMaxNumber) reader.fail();
    for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
      topic.former_queues.push_back(
          {std::string(text_of(reader.blob())), reader.uuid<TopicId>(), {reader.varint()}});
  }
}

uint32_t format_of(const RestorePoint& point) {
  if (point.steady_ms == 0) return kFirstPointFormat;
  if (!point.catalog) return kPackedPointFormat;
  return point.is_secured.has_value() ? kSecuredPointFormat : kPointFormat;
}

Result<TopicPoint> get_topic(FieldReader& reader) {
  TopicPoint topic{reader.uuid<TopicId>(),
                   std::string(text_of(reader.blob())),
                   static_cast<TopicPoint::State>(reader.number<uint8_t>()),
                   reader.number<uint32_t>(),
                   get_settings(reader),
                   get_settings(reader)};
  for (uint64_t left = reader.varint(); left > 0; --left) {
    ASSIGN(topic.partitions.emplace_back(), PartitionPoint::decode(text_of(reader.blob())));
  }
  topic.min_offset = {reader.varint()};
  if (!reader.ok() || topic.state > TopicPoint::State::kHidden) return corrupt_point();
  return topic;
}

}  // namespace

Result<std::vector<LogObject>> PartitionPoint::objects(const ArchivedLog& listed,
                                                       const std::string& url) const {
  ASSIGN(std::vector<LogObject> path, listed.path_to(head, url));
  path.insert(path.end(), tail.begin(), tail.end());
  return path;
}

std::string PartitionPoint::encode() const {
  FieldWriter writer;
  writer.uuid(group);
  for (const uint64_t* number : numbers_of(*this)) writer.varint(*number);
  writer.varint(subscriptions.size());
  for (const Index id : subscriptions) writer.varint(id.value);
  if (!remote.empty()) writer.blob(remote.encode());
  if (start_term != Term{} || start_chain != 0 || old_ms || !tail.empty() || deleted) {
    if (remote.empty()) writer.blob({});
    put_extension(writer, *this);
  }
  if (deleted) put_deleted_times(writer, *deleted);
  return std::string(text_of(writer.take()));
}

Result<PartitionPoint> PartitionPoint::decode(std::string_view bytes) {
  FieldReader reader(view_of(bytes));
  PartitionPoint one{reader.uuid<GroupId>()};
  for (uint64_t* number : numbers_of(one)) *number = reader.varint();
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
    one.subscriptions.push_back({reader.varint()});
  if (const ByteView root = reader.left() > 0 ? reader.blob() : ByteView(); !root.empty()) {
    ASSIGN(one.remote, RemoteLog::decode(root));
    if (one.remote.empty() || one.remote.end().offset < one.start_offset) return corrupt_point();
  }
  if (reader.left() > 0) get_extension(reader, one);
  if (reader.left() > 0) one.deleted = get_deleted_times(reader);
  if (!reader.finished() || one.end < one.start_offset || one.end.value > kMaxNumber)
    return corrupt_point();
  return one;
}

Bytes RestorePoint::encode() const {
  FieldWriter writer;
  writer.number<uint32_t>(0).number(format_of(*this));
  writer.uuid(cluster).varint(next_creation).varint(producer_range).varint(topics.size());
  for (const TopicPoint& topic : topics) {
    writer.uuid(topic.id).blob(view_of(topic.name));
    writer.number(static_cast<uint8_t>(topic.state)).number(topic.replication);
    put_settings(writer, topic.settings);
    put_settings(writer, topic.retention);
    writer.varint(topic.partitions.size());
    for (const PartitionPoint& partition : topic.partitions)
      writer.blob(view_of(partition.encode()));
    writer.varint(topic.min_offset.value);
  }
  writer.varint(requests.size());
  for (const std::string& request : requests) writer.blob(view_of(request));
  if (format_of(*this) >= kPackedPointFormat) put_extension(writer, *this);
  if (format_of(*this) >= kPointFormat) put_origins(writer, *this);
  if (format_of(*this) >= kSecuredPointFormat) writer.number<uint8_t>(is_secured == true ? 1 : 0);
  std::vector<uint8_t> bytes = writer.take();
  store_le<uint32_t>(bytes.data(), crc32c(ByteView(bytes).subspan(sizeof(uint32_t))));
  return Bytes::take(std::move(bytes));
}

Result<RestorePoint> RestorePoint::decode(ByteView bytes) {
  FieldReader reader(bytes);
  const auto crc = reader.number<uint32_t>();
  const auto format = reader.number<uint32_t>();
  if (!reader.ok() || crc != crc32c(bytes.subspan(sizeof crc))) return corrupt_point();
  if (format < kFirstPointFormat || format > kSecuredPointFormat)
    return Error{Code::kUnsupported, "a newer version of Strandlog wrote this restore point"};
  RestorePoint point{reader.uuid<ClusterId>(), reader.varint(), reader.varint()};
  for (uint64_t left = reader.varint(); left > 0; --left) {
    ASSIGN(point.topics.emplace_back(), get_topic(reader));
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
    point.requests.emplace_back(text_of(reader.blob()));
  if (format >= kPackedPointFormat) get_extension(reader, point);
  if (format >= kPointFormat) get_origins(reader, point);
  if (format >= kSecuredPointFormat) point.is_secured = reader.number<uint8_t>() != 0;
  if (!reader.finished()) return corrupt_point();
  return point;
}

ObjectRequest RestorePoint::download(const PointName& name) {
  const auto check = [](ByteView bytes) -> Result<void> {
    TRY(decode(bytes));
    return {};
  };
  return {.kind = ObjectRequest::Kind::kGet, .url = name.url(), .check = check};
}

void RestorePoint::resolve(const std::string& root) {
  for (TopicPoint& topic : topics) {
    for (PartitionPoint& partition : topic.partitions) {
      for (RemoteSource& source : partition.remote.sources) {
        if (source.root.empty()) source.root = root;
      }
    }
  }
}

const PartitionPoint* RestorePoint::find(const TopicId& topic, uint32_t partition,
                                         const GroupId& group) const {
  const auto found = std::ranges::find(topics, topic, &TopicPoint::id);
  const bool has_it = found != topics.end() && found->state == TopicPoint::State::kArchived &&
                      partition < found->partitions.size() &&
                      found->partitions[partition].group == group;
  return has_it ? &found->partitions[partition] : nullptr;
}

std::string RestorePoint::describe_old(int64_t time_ms) const {
  constexpr size_t kMaxLines = 20;
  std::string lines;
  size_t count = 0;
  const auto add = [&](const std::string& what, int64_t old_ms) {
    if (++count > kMaxLines) return;
    lines += what + " had no leader, so ";
    lines += old_ms == 0 ? "it is empty\n"
                         : "it is " + std::to_string((time_ms - old_ms) / 1000) + " s older\n";
  };
  if (old_groups_ms) add("a partition with groups' offsets", *old_groups_ms);
  for (const TopicPoint& topic : topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (const auto old_ms = topic.partitions[i].old_ms)
        add(topic.name + "/" + std::to_string(i), *old_ms);
    }
  }
  if (count > kMaxLines) lines += counted(count - kMaxLines, "more partition") + " had no leader\n";
  return lines;
}

}  // namespace strandlog::store
