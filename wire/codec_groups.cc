// The commands and rows of __groups.
#include "base/compression.h"
#include "base/crc32c.h"
#include "wire/codec_common.h"
#include "wire/packing/group_slices.h"

namespace strandlog::wire {

uint32_t partition_of_group(std::string_view group, uint32_t partitions) {
  return crc32c(view_of(group)) % partitions;
}

void GroupState::share_topics() {
  if (classic) classic->members.clear();
  if (!topics_as.empty()) return;
  std::map<std::vector<std::string>, uint64_t> first_with;
  for (GroupMember& member : members) {
    const auto [first, is_new] = first_with.try_emplace(member.topics, topics_as.size());
    topics_as.push_back(first->second);
    if (!is_new) member.topics.clear();
  }
}

Bytes encode(const groups::Command& command) {
  return encode_frame<schema::GroupCommand>(schema::RootKind::GROUP_COMMAND, command);
}

constexpr size_t kMaxUnpackedCommand = 64u << 20;

Result<Bytes> encode_packed(const groups::Command& command) {
  constexpr size_t kWorthPacking = 64u << 10;
  Bytes plain = encode(command);
  if (plain.size() < kWorthPacking) return plain;
  const std::vector<groups::Command> slices = slices_of(command);
  if (slices.empty()) return plain;
  FrameBuilder frame;
  auto list = frame.root<schema::GroupCommand>(schema::RootKind::GROUP_COMMAND)
                  .getBody()
                  .initPacked(count_of(slices));
  size_t total = 0;
  for (unsigned i = 0; i < list.size(); ++i) {
    const Bytes slice = encode(slices[i]);
    total += slice.size();
    if (slice.size() > kMaxControlFrame || total > kMaxUnpackedCommand)
      return Error{Code::kTooLarge,
                   "a group can have 64 MiB of subscriptions and assignments, and a member 4 MiB"};
    ASSIGN(const auto packed, compress(Codec::kZstd, slice));
    list.set(i, capnp::Data::Reader(packed.data(), packed.size()));
  }
  return frame.finish();
}

static Result<groups::Command> unpack_command(capnp::List<capnp::Data>::Reader slices) {
  std::optional<groups::Command> whole;
  size_t left = kMaxUnpackedCommand;
  for (const auto packed : slices) {
    ASSIGN(const auto frame, decompress(Codec::kZstd, {packed.begin(), packed.size()},
                                        std::min(left, kMaxControlFrame)));
    left -= frame.size();
    ASSIGN(auto slice, (decode_frame<schema::GroupCommand, groups::Command>(
                           frame, schema::RootKind::GROUP_COMMAND)));
    if (!whole) {
      whole = std::move(slice);
    } else if (!append_slice(*whole, std::move(slice))) {
      return Error{Code::kInvalidArgument, "the slices of a packed command do not fit together"};
    }
  }
  if (!whole) return Error{Code::kInvalidArgument, "a packed command has no slices"};
  return std::move(*whole);
}

Result<groups::Command> decode_group_command(ByteView frame) {
  return decode_frame<schema::GroupCommand, groups::Command>(
      frame, schema::RootKind::GROUP_COMMAND,
      [](auto root, groups::Command& value, Reading& reading) {
        if (!root.getBody().isPacked()) return read_fields(root, value, reading);
        auto command = unpack_command(root.getBody().getPacked());
        if (!command.ok()) return reading.fail(Code::kInvalidArgument, command.error().text);
        value = std::move(*command);
      });
}

Bytes encode(const GroupState& group) {
  return encode_frame<schema::GroupRow>(schema::RootKind::GROUP_ROW, group);
}
Result<GroupState> decode_group(ByteView frame) {
  return decode_frame<schema::GroupRow, GroupState>(frame, schema::RootKind::GROUP_ROW);
}

Bytes encode_transaction_row(const TransactionRow& row) {
  return encode_frame<schema::TransactionRow>(schema::RootKind::TRANSACTION_ROW, row);
}
Result<TransactionRow> decode_transaction_row(ByteView frame) {
  return decode_frame<schema::TransactionRow, TransactionRow>(frame,
                                                              schema::RootKind::TRANSACTION_ROW);
}

}  // namespace strandlog::wire
