// Frames around messages, and the structs that several roots share.
#include "wire/codec_common.h"

namespace strandlog::wire {

Bytes FrameBuilder::finish() {
  auto segments = message_.getSegmentsForOutput();
  size_t table = (segments.size() / 2 + 1) * sizeof(capnp::word);
  size_t size = kFrameHeader + table;
  for (auto segment : segments) size += segment.asBytes().size();

  auto memory = std::make_shared_for_overwrite<uint8_t[]>(size);
  uint8_t* out = memory.get() + kFrameHeader;
  std::memset(out, 0, table);
  store_le(out, static_cast<uint32_t>(segments.size() - 1));
  uint8_t* length = out + 4;
  out += table;
  for (auto segment : segments) {
    store_le(length, static_cast<uint32_t>(segment.size()));
    length += 4;
    std::memcpy(out, segment.asBytes().begin(), segment.asBytes().size());
    out += segment.asBytes().size();
  }
  MutableByteView frame(memory.get(), size);
  seal_frame(frame);
  return Bytes(std::shared_ptr<const void>(std::move(memory)), frame);
}

FrameReader::FrameReader(ByteView flat) : words_(flat.size() / sizeof(capnp::word)) {
  uint64_t* aligned = scratch_;
  if (words_ > kScratchWords) {
    large_.resize(words_);
    aligned = large_.data();
  }
  std::memcpy(aligned, flat.data(), flat.size());
  capnp::ReaderOptions options;
  options.traversalLimitInWords = std::max<uint64_t>(4 * words_, 64);
  options.nestingLimit = 16;
  reader_.emplace(kj::arrayPtr(reinterpret_cast<const capnp::word*>(aligned), words_), options);
}

std::string Reading::text(capnp::Text::Reader text) {
  if (text.size() > kMaxText) {
    fail(Code::kInvalidArgument,
         "text of " + std::to_string(text.size()) + " bytes, at most " + std::to_string(kMaxText));
    return {};
  }
  return {text.begin(), text.size()};
}

bool Reading::admit(size_t count) {
  if (error_) return false;
  if (count > kMaxListItems || count > items_left_) {
    fail(Code::kInvalidArgument, "list of " + std::to_string(count) + " items, at most " +
                                     std::to_string(std::min(kMaxListItems, items_left_)));
    return false;
  }
  items_left_ -= count;
  return true;
}

// ------------------------------------------------------------------------------ shared structs

void put(const LogStartOffset& start, schema::LogStartOffset::Builder builder) {
  put(start.where, builder.initWhere());
  builder.setOffset(start.offset.value);
}
LogStartOffset get(schema::LogStartOffset::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), {reader.getOffset()}};
}

void put(const Software& software, schema::Software::Builder builder) {
  builder.setVersion(text_ptr(software.version));
  builder.setSupportedLevel(software.supported_level);
  builder.setAllowedLevel(software.allowed_level);
  if (!software.kafka_address.empty()) builder.setKafkaAddress(text_ptr(software.kafka_address));
  if (!software.rack.empty()) builder.setRack(text_ptr(software.rack));
  if (const auto& listeners = software.kafka_listeners; !listeners.empty())
    put(listeners, builder.initKafkaListeners(count_of(listeners)));
}
Software get(schema::Software::Reader reader, Reading& reading) {
  constexpr size_t kMaxVersion = 64;
  constexpr size_t kMaxAddress = 255;
  if (reader.getSupportedLevel() == 0) return {};
  auto listeners = get(reader.getKafkaListeners(), reading);
  size_t kept = 0;
  std::erase_if(listeners, [&](const auto& one) {
    return one.first.size() > kMaxAddress || one.second.size() > kMaxAddress ||
           ++kept > kMaxKafkaListeners;
  });
  return {reading.text(reader.getVersion()).substr(0, kMaxVersion),
          reader.getSupportedLevel(),
          reader.getAllowedLevel(),
          reading.text(reader.getKafkaAddress()).substr(0, kMaxAddress),
          reading.text(reader.getRack()).substr(0, kMaxRackBytes),
          std::move(listeners)};
}

void put(const BrokerAddress& address, schema::BrokerAddress::Builder builder) {
  builder.setBroker(address.broker.value);
  put_uuid(address.store, builder.getStore());
  builder.setClientAddress(text_ptr(address.client_address));
  builder.setPeerAddress(text_ptr(address.peer_address));
}
BrokerAddress get(schema::BrokerAddress::Reader reader, Reading& reading) {
  BrokerAddress address;
  address.broker = {reader.getBroker()};
  address.store = get_uuid<StoreId>(reader.getStore());
  address.client_address = reading.text(reader.getClientAddress());
  address.peer_address = reading.text(reader.getPeerAddress());
  return address;
}

static void put(const FoundingDocument::Founder& founder, schema::Founder::Builder builder) {
  put(founder.address, builder.initAddress());
  builder.setCatalogUid(founder.catalog_uid.value);
}
static FoundingDocument::Founder get(schema::Founder::Reader reader, Reading& reading) {
  return {get(reader.getAddress(), reading), {reader.getCatalogUid()}};
}

void put(const FoundingDocument& document, schema::FoundingDocument::Builder builder) {
  put_uuid(document.cluster, builder.getCluster());
  put_uuid(document.catalog_group, builder.getCatalogGroup());
  put_all(document.founders, builder.initFounders(count_of(document.founders)));
  builder.setGroupPartitions(document.group_partitions);
  builder.setCreatedMs(document.created_ms);
}
FoundingDocument get(schema::FoundingDocument::Reader reader, Reading& reading) {
  FoundingDocument document;
  document.cluster = get_uuid<ClusterId>(reader.getCluster());
  document.catalog_group = get_uuid<GroupId>(reader.getCatalogGroup());
  document.founders = reading.all(reader.getFounders());
  document.group_partitions = reader.getGroupPartitions();
  document.created_ms = reader.getCreatedMs();
  return document;
}

void put(const CatalogReplica& replica, schema::CatalogReplica::Builder builder) {
  builder.setUid(replica.uid.value);
  builder.setBroker(replica.broker.value);
  put_uuid(replica.store, builder.getStore());
}
CatalogReplica get(schema::CatalogReplica::Reader reader, Reading&) {
  return {{reader.getUid()}, {reader.getBroker()}, get_uuid<StoreId>(reader.getStore())};
}

void put(const GroupMembers& members, schema::GroupMembers::Builder builder) {
  put(members.where, builder.initWhere());
  builder.setCreation(members.creation);
  builder.setConfiguration(members.configuration.value);
  put_all(members.voters, builder.initVoters(count_of(members.voters)));
  builder.setWithout(members.without.value);
}

GroupMembers get(schema::GroupMembers::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          reader.getCreation(),
          {reader.getConfiguration()},
          reading.all(reader.getVoters()),
          {reader.getWithout()}};
}

void put(const std::map<std::string, std::string>& settings,
         capnp::List<schema::Setting>::Builder builder) {
  unsigned i = 0;
  for (const auto& [key, value] : settings) {
    builder[i].setKey(text_ptr(key));
    builder[i++].setValue(text_ptr(value));
  }
}
void put(const std::vector<std::string>& texts, capnp::List<capnp::Text>::Builder builder) {
  for (unsigned i = 0; i < builder.size(); ++i) builder.set(i, text_ptr(texts[i]));
}
std::map<std::string, std::string> get(capnp::List<schema::Setting>::Reader settings,
                                       Reading& reading) {
  return reading.named<std::string>(
      settings, [](auto item) { return item.getKey(); },
      [&](auto item) { return reading.text(item.getValue()); });
}

TopicPartition get(schema::TopicPartition::Reader reader, Reading&) { return get_where(reader); }
std::string get(capnp::Text::Reader reader, Reading& reading) { return reading.text(reader); }
FoundingState get(schema::FoundingState state, Reading& reading) {
  return reading.choice(state, FoundingState::kBlank, FoundingState::kFounded,
                        "initialization state");
}

Wanted get(schema::Wanted wanted, Reading& reading) {
  return reading.choice(wanted, Wanted::kActive, Wanted::kLeaving, "target state");
}

void put(const ConfigEntity& entity, schema::ConfigEntity::Builder builder) {
  builder.setKind(static_cast<schema::ConfigEntity::Kind>(entity.kind));
  builder.setName(text_ptr(entity.name));
  builder.setUser(text_ptr(entity.user));
}

ConfigEntity get(schema::ConfigEntity::Reader reader, Reading& reading) {
  using Kind = ConfigEntity::Kind;
  return {reading.choice(reader.getKind(), Kind::kBroker, Kind::kLink, "entity kind"),
          reading.text(reader.getName()), reading.text(reader.getUser())};
}

void put(const ChangeConfigs& change, schema::ChangeConfigs::Builder builder) {
  put(change.entity, builder.initEntity());
  put(change.set, builder.initSet(count_of(change.set)));
  put(change.unset, builder.initUnset(count_of(change.unset)));
  builder.setReplacesAll(change.replaces_all);
}

ChangeConfigs get(schema::ChangeConfigs::Reader reader, Reading& reading) {
  return {get(reader.getEntity(), reading), get(reader.getSet(), reading),
          reading.all(reader.getUnset()), reader.getReplacesAll()};
}

}  // namespace strandlog::wire
