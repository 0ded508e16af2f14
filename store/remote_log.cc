#include "store/remote_log.h"

#include <algorithm>

#include "base/decimal.h"
#include "store/codec.h"

namespace strandlog::store {
namespace {

Error corrupt_remote_log() { return {Code::kCorruption, "the index of the remote log is corrupt"}; }

bool is_plain_name(const std::string& name) {
  return name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

void put_node(FieldWriter& writer, const RemoteNode& node) {
  writer.number(node.level).number(node.source).blob(view_of(node.name)).varint(node.size);
  for (const RemoteNode::Position& at : {node.begin, node.end})
    writer.varint(at.offset.value).varint(at.bytes).varint(at.records);
  writer.number(node.max_timestamp_ms).number(node.appended_ms).varint(node.aborted.size());
  for (const RemoteNode::Aborted& one : node.aborted)
    writer.number(one.producer).number(one.epoch).varint(one.first.value).varint(one.marker.value);
}

RemoteNode get_node(FieldReader& reader) {
  RemoteNode node{reader.number<uint8_t>(), reader.number<uint8_t>(),
                  std::string(text_of(reader.blob())), reader.varint()};
  for (RemoteNode::Position* at : {&node.begin, &node.end})
    *at = {{reader.varint()}, reader.varint(), reader.varint()};
  node.max_timestamp_ms = reader.number<int64_t>();
  node.appended_ms = reader.number<int64_t>();
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
    node.aborted.push_back(
        {reader.number<int64_t>(), reader.number<int16_t>(), {reader.varint()}, {reader.varint()}});
  if (!is_plain_name(node.name)) reader.fail();
  return node;
}

}  // namespace

Index last_index_in(std::string_view name) {
  return {parse_decimal<uint64_t>(name.substr(0, name.find('-'))).value_or(0)};
}

std::vector<RemoteSource> RemoteLog::needed() const {
  if (empty()) return {};
  std::vector<RemoteSource> ranges(sources.begin() + first.source, sources.end());
  ranges.front().first = last_index_in(first.name);
  return ranges;
}

void RemoteLog::drop_below(Offset offset) {
  start = std::max(start, offset);
  std::erase_if(nodes, [this](const RemoteNode& node) { return node.end.offset <= start; });
  if (empty()) *this = {version, catalog_index, start};
}

std::vector<uint8_t> RemoteLog::encode() const {
  FieldWriter writer;
  writer.varint(version).varint(catalog_index.value).varint(start.value);
  put_node(writer, first);
  return writer.blob(encode_remote_sources(sources)).blob(encode_remote_nodes(nodes)).take();
}

Result<RemoteLog> RemoteLog::decode(ByteView bytes) {
  FieldReader reader(bytes);
  RemoteLog log{reader.varint(), {reader.varint()}, {reader.varint()}, {}, get_node(reader)};
  ASSIGN(log.sources, decode_remote_sources(reader.blob()));
  ASSIGN(log.nodes, decode_remote_nodes(reader.blob()));
  const bool fits =
      log.empty() || (std::max(log.first.source, log.nodes.back().source) < log.sources.size() &&
                      log.nodes.front().begin.offset <= log.start && log.start < log.end().offset);
  if (!reader.finished() || !fits) return corrupt_remote_log();
  return log;
}

std::vector<uint8_t> encode_remote_nodes(const std::vector<RemoteNode>& nodes) {
  FieldWriter writer;
  for (const RemoteNode& node : nodes) put_node(writer, node);
  return writer.take();
}

Result<std::vector<RemoteNode>> decode_remote_nodes(ByteView bytes) {
  std::vector<RemoteNode> nodes;
  for (FieldReader reader(bytes); !reader.finished();) {
    RemoteNode node = get_node(reader);
    const bool follows =
        nodes.empty() || (nodes.back().end == node.begin && nodes.back().source <= node.source);
    if (!reader.ok() || !follows || node.end.offset <= node.begin.offset)
      return corrupt_remote_log();
    nodes.push_back(std::move(node));
  }
  return nodes;
}

std::vector<uint8_t> encode_remote_sources(const std::vector<RemoteSource>& sources) {
  FieldWriter writer;
  for (const RemoteSource& one : sources) {
    writer.blob(view_of(one.root)).blob(view_of(one.archive)).varint(one.creation).uuid(one.group);
    writer.varint(one.first.value).varint(one.last.value);
  }
  return writer.take();
}

Result<std::vector<RemoteSource>> decode_remote_sources(ByteView bytes) {
  std::vector<RemoteSource> sources;
  for (FieldReader reader(bytes); !reader.finished();) {
    sources.push_back({std::string(text_of(reader.blob())),
                       std::string(text_of(reader.blob())),
                       reader.varint(),
                       reader.uuid<GroupId>(),
                       {reader.varint()},
                       {reader.varint()}});
    if (!reader.ok() || !is_plain_name(sources.back().archive)) return corrupt_remote_log();
  }
  return sources;
}

}  // namespace strandlog::store
