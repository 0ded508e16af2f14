// Writes every native request with each of its lists and texts at its largest, for
// request_costs.py.
//   largest_requests TOPIC_ID PARTITIONS SEED
// Each request is a line with its name, its size and its number of items, and then its control
// frame. The requests come from the schema, so a new one is covered without a change here.
#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>

#include <array>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/ids.h"
#include "wire/schema/client.capnp.h"

namespace {

using capnp::DynamicList;
using capnp::DynamicStruct;
using Field = capnp::StructSchema::Field;

constexpr size_t kMaxFrameBytes = 4u << 20;
constexpr uint32_t kMaxTextBytes = 65'535;

struct Shape {
  std::string target;  ///< the path of the field that is large
  uint32_t count = 0;
  bool repeats = false;
};

struct Filler {
  strandlog::TopicId topic;
  uint32_t partitions = 1;
  uint64_t seed = 0;
  Shape shape;
  std::vector<std::string> paths = {};  ///< of the lists and texts that it has met
  std::set<std::string> lists = {};

  std::string text(const std::string& path, uint32_t item) const {
    if (path == shape.target && shape.count == 0) return std::string(kMaxTextBytes, 'x');
    if (item != 0) return std::to_string(seed + item);
    if (path.ends_with("ransactionalId") || path.ends_with("deleteTopic")) return "";
    return path.ends_with("roup") || path.ends_with("names") ? "g" : "t";
  }

  void fill_list(DynamicList::Builder list, const std::string& path, uint32_t item) {
    const auto kind = list.getSchema().getElementType();
    for (uint32_t i = 0; i < list.size(); ++i) {
      const uint32_t number = path != shape.target || shape.repeats ? item : i;
      if (kind.isStruct()) fill(list[i].as<DynamicStruct>(), path, number);
      if (kind.isText()) list.set(i, capnp::Text::Reader(text(path, number).c_str()));
    }
  }

  void fill_field(DynamicStruct::Builder parent, const Field& field, const std::string& parent_path,
                  uint32_t item) {
    const std::string name = field.getProto().getName();
    const std::string path = parent_path + "." + name;
    const capnp::Type type = field.getType();
    if (shape.target.empty() && (type.isList() || type.isText())) paths.push_back(path);
    if (shape.target.empty() && type.isList()) lists.insert(path);
    if (type.isStruct()) {
      fill(parent.init(field).as<DynamicStruct>(), path, item);
    } else if (type.isList()) {
      fill_list(parent.init(field, path == shape.target ? shape.count : 1).as<DynamicList>(), path,
                item);
    } else if (type.isText()) {
      parent.set(field, capnp::Text::Reader(text(path, item).c_str()));
    } else if (name == "a" || name == "b") {
      parent.set(field, strandlog::load_le<uint64_t>(topic.bytes.data() + (name == "a" ? 0 : 8)));
    } else if (name == "partition") {
      parent.set(field, item % partitions);
    } else if (name == "frames" || name == "appendedMs" || name == "timestampMs") {
      parent.set(field, 1);
    } else if (name == "acks") {
      parent.set(field, 2);
    } else if (name == "maxBytes" || name == "sessionMs") {
      parent.set(field, name == "maxBytes" ? UINT32_MAX : 1000);
    } else if (name == "dryRun" || name.starts_with("reads")) {
      parent.set(field, true);
    }
  }

  void fill(DynamicStruct::Builder value, const std::string& path, uint32_t item) {
    const auto fields = value.getSchema().getNonUnionFields();
    for (const Field& field : fields) fill_field(value, field, path, item);
  }

  void write(const Field& type) {
    capnp::MallocMessageBuilder message(kMaxFrameBytes / sizeof(capnp::word));
    auto request = message.initRoot<strandlog::wire::schema::Request>();
    request.setKind(strandlog::wire::schema::RootKind::REQUEST);
    request.setVersion(1);
    request.setId(1);
    request.setDeadlineMs(2000);
    const DynamicStruct::Builder body = capnp::toDynamic(request.getBody());
    DynamicStruct::Builder(body).clear(type);
    fill_field(body, type, "", 0);
    const auto words = capnp::messageToFlatArray(message);
    const strandlog::ByteView bytes(words.asBytes().begin(), words.asBytes().size());
    std::array<uint8_t, 8> head{'S', 'L', 'W', '1'};
    if (head.size() + bytes.size() > kMaxFrameBytes) return;
    strandlog::store_le(head.data() + 4, strandlog::crc32c(bytes));
    std::printf("%s%s %zu %u\n",
                shape.target.empty() ? type.getProto().getName().cStr() : shape.target.c_str() + 1,
                shape.repeats ? "/repeated" : "", head.size() + bytes.size(), shape.count);
    std::fwrite(head.data(), 1, head.size(), stdout);
    std::fwrite(bytes.data(), 1, bytes.size(), stdout);
  }
};

strandlog::TopicId topic_id_of(const std::string& text) {
  strandlog::TopicId id;
  for (size_t i = 0; i < id.bytes.size(); ++i)
    id.bytes.at(i) = static_cast<uint8_t>(std::stoul(text.substr(2 * i, 2), nullptr, 16));
  return id;
}

}  // namespace

int main(int count, char** words) {
  if (count != 4) return 2;
  const Filler plain{topic_id_of(words[1]),
                     static_cast<uint32_t>(std::stoul(words[2])),
                     std::stoull(words[3]),
                     {}};
  const auto types = capnp::Schema::from<strandlog::wire::schema::Request::Body>().getUnionFields();
  for (const Field& type : types) {
    Filler small = plain;
    small.write(type);
    for (const std::string& path : small.paths) {
      // Just within the limits that handlers have, and within that of the codec.
      for (const uint32_t size : {0u, 1000u, 4096u, 10'000u, 16'384u, 65'536u}) {
        for (const bool repeats : {false, true}) {
          Filler large = plain;
          large.shape = {path, size, repeats};
          if (size == 0 ? !repeats : small.lists.contains(path)) large.write(type);
        }
      }
    }
  }
  return 0;
}
