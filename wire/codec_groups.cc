// The log of groups, and what requests and answers share with it.
#include "wire/codec_groups.h"

#include "base/compression.h"
#include "base/crc32c.h"
#include "wire/packing/group_slices.h"
#include "wire/transaction/codec.h"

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

// ------------------------------------------------------------------------------------ building

void put(const GroupMember& member, schema::GroupMember::Builder builder) {
  builder.setId(text_ptr(member.id));
  builder.setInstance(text_ptr(member.instance));
  builder.setClient(text_ptr(member.client));
  put(member.topics, builder.initTopics(count_of(member.topics)));
  builder.setSessionMs(member.session_ms);
  if (!member.host.empty()) builder.setHost(text_ptr(member.host));
  if (!member.assignor.empty()) builder.setAssignor(text_ptr(member.assignor));
  if (!member.pattern.empty()) builder.setPattern(text_ptr(member.pattern));
  put(member.named_topics, builder.initNamedTopics(count_of(member.named_topics)));
}

static void put(const ClassicMember& member, schema::ClassicGeneration::Member::Builder builder) {
  builder.setId(text_ptr(member.id));
  builder.setInstance(text_ptr(member.instance));
  builder.setClient(text_ptr(member.client));
  builder.setHost(text_ptr(member.host));
  builder.setSessionMs(member.session_ms);
  builder.setRebalanceMs(member.rebalance_ms);
  builder.setMetadata(data_ptr(member.metadata));
  builder.setAssignment(data_ptr(member.assignment));
}

static void put(const ClassicGeneration& generation, schema::ClassicGeneration::Builder builder) {
  builder.setNumber(generation.number);
  builder.setProtocolType(text_ptr(generation.protocol_type));
  builder.setProtocol(text_ptr(generation.protocol));
  builder.setLeader(text_ptr(generation.leader));
  put_all(generation.members, builder.initMembers(count_of(generation.members)));
}

void put(const OwnedPartition& owned, schema::OwnedPartition::Builder builder) {
  put(owned.where, builder.initWhere());
  builder.setMember(text_ptr(owned.member));
  builder.setSince(owned.since);
  builder.setCommits(owned.commits);
}

void put(const CommittedOffset& committed, schema::CommittedOffset::Builder builder) {
  put(committed.where, builder.initWhere());
  builder.setOffset(committed.offset.value);
  builder.setMetadata(text_ptr(committed.metadata));
  builder.setTimeMs(committed.time_ms);
  builder.setLeaderEpoch(committed.leader_epoch);
}

void put(const GroupState& group, schema::GroupState::Builder builder) {
  builder.setName(text_ptr(group.name));
  builder.setGeneration(group.generation);
  put_all(group.members, builder.initMembers(count_of(group.members)));
  put_all(group.owners, builder.initOwners(count_of(group.owners)));
  put_all(group.offsets, builder.initOffsets(count_of(group.offsets)));
  builder.setUsedMs(group.used_ms);
  put_all(group.expired, builder.initExpired(count_of(group.expired)));
  if (group.classic) put(*group.classic, builder.initClassic());
  builder.setPhase(static_cast<uint8_t>(group.phase));
  if (!group.topics_as.empty())
    builder.setTopicsAs(kj::arrayPtr(group.topics_as.data(), group.topics_as.size()));
  if (!group.unstable.empty())
    put_all(group.unstable, builder.initUnstable(count_of(group.unstable)));
}

void put(const groups::Commit& commit, schema::GroupCommit::Builder builder) {
  builder.setGroup(text_ptr(commit.group));
  builder.setMember(text_ptr(commit.member));
  put_all(commit.items, builder.initItems(count_of(commit.items)));
  builder.setGeneration(commit.generation);
  builder.setNumber(commit.number);
  builder.setChecked(commit.is_checked);
  builder.setRemoves(commit.removes);
  if (!commit.transactional_id.empty())
    builder.setTransactionalId(text_ptr(commit.transactional_id));
  builder.setProducer(commit.producer);
  builder.setEpoch(commit.epoch);
  builder.setTransaction(commit.transaction);
  builder.setSerial(commit.serial);
}

namespace {
/// Puts the body of a command, by its type.
struct PutGroupCommand {
  schema::GroupCommand::Body::Builder body;

  void operator()(const groups::Join& command) {
    auto builder = body.initJoin();
    builder.setGroup(text_ptr(command.group));
    put(command.member, builder.initMember());
  }
  void operator()(const groups::Leave& command) {
    auto builder = body.initLeave();
    builder.setGroup(text_ptr(command.group));
    builder.setMember(text_ptr(command.member));
  }
  void operator()(const groups::Give& command) {
    auto builder = body.initGive();
    builder.setGroup(text_ptr(command.group));
    auto items = builder.initItems(count_of(command.items));
    for (unsigned i = 0; i < items.size(); ++i) {
      put(command.items[i].where, items[i].initWhere());
      items[i].setFrom(text_ptr(command.items[i].from));
      items[i].setTo(text_ptr(command.items[i].to));
    }
  }
  void operator()(const groups::Commit& command) { put(command, body.initCommit()); }
  void operator()(const groups::Forget& command) {
    auto builder = body.initForget();
    builder.setGroup(text_ptr(command.group));
    builder.setUsedMs(command.used_ms);
  }
  void operator()(const groups::SetGeneration& command) {
    auto builder = body.initSetGeneration();
    builder.setGroup(text_ptr(command.group));
    put(command.generation, builder.initGeneration());
  }
  void operator()(const groups::DropTopic& command) {
    auto builder = body.initDropTopic();
    builder.setGroup(text_ptr(command.group));
    builder.setName(text_ptr(command.name));
    put_all(command.partitions, builder.initPartitions(count_of(command.partitions)));
    builder.setPurged(command.is_purged);
  }
  void operator()(const TransactionState& state) { put(state, body.initSetTransaction()); }
  void operator()(const WriteMarkersRequest& marker) { put(marker, body.initEndOffsets()); }
  void operator()(const SnapshotPart& part) { put(part, body.initSnapshotPart()); }
};
}  // namespace

// ------------------------------------------------------------------------------------- reading

GroupMember get(schema::GroupMember::Reader reader, Reading& reading) {
  return {reading.text(reader.getId()),
          reading.text(reader.getInstance()),
          reading.text(reader.getClient()),
          reading.all(reader.getTopics()),
          reader.getSessionMs(),
          reading.text(reader.getHost()),
          reading.text(reader.getAssignor()),
          reading.text(reader.getPattern()),
          reading.all(reader.getNamedTopics())};
}

static ClassicMember get(schema::ClassicGeneration::Member::Reader reader, Reading& reading) {
  return {reading.text(reader.getId()),
          reading.text(reader.getInstance()),
          reading.text(reader.getClient()),
          reading.text(reader.getHost()),
          reader.getSessionMs(),
          reader.getRebalanceMs(),
          Reading::data(reader.getMetadata()),
          Reading::data(reader.getAssignment())};
}

static ClassicGeneration get(schema::ClassicGeneration::Reader reader, Reading& reading) {
  return {reader.getNumber(), reading.text(reader.getProtocolType()),
          reading.text(reader.getProtocol()), reading.text(reader.getLeader()),
          reading.all(reader.getMembers())};
}

OwnedPartition get(schema::OwnedPartition::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), reading.text(reader.getMember()), reader.getSince(),
          reader.getCommits()};
}

CommittedOffset get(schema::CommittedOffset::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          {reader.getOffset()},
          reading.text(reader.getMetadata()),
          reader.getTimeMs(),
          reader.getLeaderEpoch()};
}

GroupState get(schema::GroupState::Reader reader, Reading& reading) {
  GroupState group;
  group.name = reading.text(reader.getName());
  group.generation = reader.getGeneration();
  group.members = reading.all(reader.getMembers());
  group.owners = reading.all(reader.getOwners());
  group.offsets = reading.all(reader.getOffsets());
  group.used_ms = reader.getUsedMs();
  group.expired = reading.all(reader.getExpired());
  group.unstable = reading.all(reader.getUnstable());
  if (reading.admit(reader.getTopicsAs().size())) {
    for (const uint64_t member : reader.getTopicsAs()) group.topics_as.push_back(member);
  }
  if (reader.hasClassic()) group.classic = get(reader.getClassic(), reading);
  group.phase =
      reading.choice(reader.getPhase(), GroupPhase::kStable, GroupPhase::kAssigning, "group phase");
  return group;
}

groups::Commit get(schema::GroupCommit::Reader reader, Reading& reading) {
  return {reading.text(reader.getGroup()),
          reading.text(reader.getMember()),
          reading.all(reader.getItems()),
          reader.getGeneration(),
          reader.getNumber(),
          reader.getChecked(),
          reader.getRemoves(),
          reading.text(reader.getTransactionalId()),
          reader.getProducer(),
          reader.getEpoch(),
          reader.getTransaction(),
          reader.getSerial()};
}

static groups::Give::Item get(schema::GroupGive::Item::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), reading.text(reader.getFrom()),
          reading.text(reader.getTo())};
}

static groups::Command get_body(schema::GroupCommand::Body::Reader body, Reading& reading) {
  using Which = schema::GroupCommand::Body::Which;
  switch (body.which()) {
    case Which::JOIN:
      return groups::Join{reading.text(body.getJoin().getGroup()),
                          get(body.getJoin().getMember(), reading)};
    case Which::LEAVE:
      return groups::Leave{reading.text(body.getLeave().getGroup()),
                           reading.text(body.getLeave().getMember())};
    case Which::GIVE:
      return groups::Give{reading.text(body.getGive().getGroup()),
                          reading.all(body.getGive().getItems())};
    case Which::COMMIT:
      return get(body.getCommit(), reading);
    case Which::FORGET:
      return groups::Forget{reading.text(body.getForget().getGroup()),
                            body.getForget().getUsedMs()};
    case Which::SET_GENERATION:
      return groups::SetGeneration{reading.text(body.getSetGeneration().getGroup()),
                                   get(body.getSetGeneration().getGeneration(), reading)};
    case Which::DROP_TOPIC: {
      const auto drop = body.getDropTopic();
      return groups::DropTopic{reading.text(drop.getGroup()), reading.text(drop.getName()),
                               reading.all(drop.getPartitions()), drop.getPurged()};
    }
    case Which::SET_TRANSACTION:
      return get(body.getSetTransaction(), reading);
    case Which::END_OFFSETS:
      return get(body.getEndOffsets(), reading);
    case Which::SNAPSHOT_PART:
      return get(body.getSnapshotPart(), reading);
    case Which::PACKED:  // not inside a slice
    case Which::NONE:
      break;
  }
  reading.fail(Code::kUnsupported,
               "unknown command of groups " + std::to_string(static_cast<unsigned>(body.which())));
  return {};
}

// -------------------------------------------------------------------------------------- frames

Bytes encode(const groups::Command& command) {
  FrameBuilder frame;
  auto root = frame.root<schema::GroupCommand>(schema::RootKind::GROUP_COMMAND);
  std::visit(PutGroupCommand{root.getBody()}, command);
  return frame.finish();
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
  const auto read = [](auto root, Reading& reading) { return get_body(root.getBody(), reading); };
  std::optional<groups::Command> whole;
  size_t left = kMaxUnpackedCommand;
  for (const auto packed : slices) {
    ASSIGN(const auto frame, decompress(Codec::kZstd, {packed.begin(), packed.size()},
                                        std::min(left, kMaxControlFrame)));
    left -= frame.size();
    ASSIGN(auto slice,
           decode_frame<schema::GroupCommand>(frame, schema::RootKind::GROUP_COMMAND, read));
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
  return decode_frame<schema::GroupCommand>(
      frame, schema::RootKind::GROUP_COMMAND, [](auto root, Reading& reading) -> groups::Command {
        if (!root.getBody().isPacked()) return get_body(root.getBody(), reading);
        auto command = unpack_command(root.getBody().getPacked());
        if (command.ok()) return std::move(*command);
        reading.fail(Code::kInvalidArgument, command.error().text);
        return {};
      });
}

Bytes encode(const GroupState& group) {
  FrameBuilder frame;
  auto root = frame.root<schema::GroupRow>(schema::RootKind::GROUP_ROW);
  put(group, root.initGroup());
  return frame.finish();
}

Result<GroupState> decode_group(ByteView frame) {
  return decode_frame<schema::GroupRow>(
      frame, schema::RootKind::GROUP_ROW,
      [](auto root, Reading& reading) { return get(root.getGroup(), reading); });
}

}  // namespace strandlog::wire
