#include "broker/coordinator/group_rows.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/endian.h"
#include "broker/common/config.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr ptrdiff_t kOffsetValueBytes = 16;  // before the metadata
// In the commit time: a leader epoch comes before the metadata.
constexpr uint64_t kHasLeaderEpoch = uint64_t{1} << 63;

// The length keeps one name from being the prefix of another. A name has at most 255 bytes.
std::string sized_name(const std::string& name) { return static_cast<char>(name.size()) + name; }

std::string sortable_number(uint32_t number) {
  std::array<uint8_t, sizeof number> bytes{};
  store_be(bytes.data(), number);
  return std::string(text_of(bytes));
}

template <class List>
List part_of(const List& list, size_t from, size_t count) {
  const auto at = [&](size_t index) {
    return list.begin() + static_cast<ptrdiff_t>(std::min(index, list.size()));
  };
  return {at(from), at(from + count)};
}

// A row of the state store has at most 1 MiB. A member that could exceed that is repeated, each
// time with the next `step` elements of its two long fields. GroupTable::add() joins them.
template <class Member, class List>
std::vector<Member> in_pieces(std::vector<Member> members, List Member::*first,
                              List Member::*second, size_t limit, size_t step) {
  std::vector<Member> pieces;
  for (Member& member : members) {
    if ((member.*first).size() + (member.*second).size() <= limit) {
      pieces.push_back(std::move(member));
      continue;
    }
    const List one = std::exchange(member.*first, {}), other = std::exchange(member.*second, {});
    for (size_t from = 0; from < std::max(one.size(), other.size()); from += step) {
      pieces.push_back(member);
      pieces.back().*first = part_of(one, from, step);
      pieces.back().*second = part_of(other, from, step);
    }
  }
  return pieces;
}
}  // namespace

std::string group_prefix(const std::string& group) { return kGroupRows + sized_name(group); }

std::string group_key(const std::string& group, uint32_t part) {
  return group_prefix(group) + sortable_number(part);
}

std::vector<Bytes> in_rows(wire::GroupState group) {
  constexpr size_t kRowBytes = 256u << 10;
  constexpr size_t kOverhead = 64;
  wire::GroupState empty{group.name, group.generation, {}, {}, {}, group.used_ms};
  std::vector<wire::ClassicMember> classic_members;
  if (group.classic) classic_members = std::exchange(group.classic->members, {});
  empty.classic = group.classic;
  constexpr size_t kTopics = GroupLimits::kTopicsPerRow;
  group.members = in_pieces(std::move(group.members), &wire::GroupMember::topics,
                            &wire::GroupMember::named_topics, 2 * kTopics, kTopics);
  classic_members = in_pieces(std::move(classic_members), &wire::ClassicMember::metadata,
                              &wire::ClassicMember::assignment, 4 * kRowBytes - 2048, kRowBytes);
  std::vector<Bytes> rows;
  wire::GroupState row = empty;
  size_t bytes = 0;
  const auto make_room = [&](size_t size) {
    if (bytes > 0 && bytes + size > kRowBytes) {
      rows.push_back(wire::encode(std::exchange(row, empty)));
      bytes = 0;
    }
    bytes += kOverhead + size;
  };
  for (auto& member : group.members) {
    size_t size =
        member.id.size() + member.instance.size() + member.client.size() + member.pattern.size();
    for (const std::string& topic : member.topics) size += topic.size() + kOverhead;
    make_room(member.named_topics.empty() ? size : 2 * size);
    row.members.push_back(std::move(member));
  }
  for (auto& member : classic_members) {
    make_room(member.id.size() + member.instance.size() + member.client.size() +
              member.metadata.size() + member.assignment.size() + kOverhead);
    row.classic->members.push_back(std::move(member));
  }
  for (auto& owned : group.owners) {
    make_room(owned.member.size());
    row.owners.push_back(std::move(owned));
  }
  for (auto& offset : group.offsets) {
    make_room(offset.metadata.size());
    row.offsets.push_back(std::move(offset));
  }
  rows.push_back(wire::encode(row));
  return rows;
}

std::string offsets_prefix(const std::string& group) { return "o" + sized_name(group); }

std::string offset_key(const std::string& group, const wire::TopicPartition& where) {
  return offsets_prefix(group).append(text_of(where.topic.bytes)) +
         sortable_number(where.partition);
}

Bytes encode_offset(const wire::CommittedOffset& offset) {
  const bool has_epoch =
      offset.leader_epoch >= 0 || offset.leader_epoch == wire::CommittedOffset::kCopied;
  std::vector<uint8_t> value(kOffsetValueBytes + (has_epoch ? sizeof(int32_t) : 0));
  store_le(value.data(), offset.offset.value);
  store_le(value.data() + 8, static_cast<uint64_t>(std::max<int64_t>(offset.time_ms, 0)) |
                                 (has_epoch ? kHasLeaderEpoch : 0));
  if (has_epoch) store_le(value.data() + kOffsetValueBytes, offset.leader_epoch);
  value.insert(value.end(), offset.metadata.begin(), offset.metadata.end());
  return Bytes::take(std::move(value));
}

wire::CommittedOffset decode_offset(const std::string& key, ByteView value) {
  wire::CommittedOffset offset;
  const ByteView where = view_of(key).last(offset.where.topic.bytes.size() + sizeof(uint32_t));
  std::ranges::copy(where.first(offset.where.topic.bytes.size()), offset.where.topic.bytes.begin());
  offset.where.partition = load_be<uint32_t>(where.last(sizeof(uint32_t)).data());
  offset.offset = {load_le<uint64_t>(value.data())};
  const auto time = load_le<uint64_t>(value.data() + 8);
  offset.time_ms = static_cast<int64_t>(time & ~kHasLeaderEpoch);
  value = value.subspan(kOffsetValueBytes);
  if ((time & kHasLeaderEpoch) != 0 && value.size() >= sizeof(int32_t)) {
    offset.leader_epoch = load_le<int32_t>(value.data());
    value = value.subspan(sizeof(int32_t));
  }
  offset.metadata = text_of(value);
  return offset;
}

}  // namespace strandlog::broker
