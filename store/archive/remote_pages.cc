#include "store/archive/remote_pages.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/decimal.h"
#include "base/record_batch.h"
#include "store/codec.h"

namespace strandlog::store {
namespace {

constexpr size_t kPagesPerPage = 16;
constexpr const char* kPageInfix = "-page-";

// The name has the number of its last object, so both expire together.
RemotePage page_of(const std::vector<RemoteNode>& children) {
  const RemoteNode& last = children.back();
  const Bytes content = Bytes::take(encode_remote_nodes(children));
  const RemoteNode::Position& begin = children.front().begin;
  const std::string name = sortable(last_index_in(last.name).value) + kPageInfix +
                           std::to_string(begin.offset.value) + "-" +
                           std::to_string(crc32c(content));
  RemoteNode node{static_cast<uint8_t>(last.level + 1),
                  last.source,
                  name,
                  content.size(),
                  begin,
                  last.end,
                  -1,
                  last.appended_ms};
  for (const RemoteNode& child : children)
    node.max_timestamp_ms = std::max(node.max_timestamp_ms, child.max_timestamp_ms);
  return {node, content};
}

Result<void> check_node(const RemoteNode& node, const GroupId& group, ByteView content) {
  if (const auto object = LogObject::parse(node.name); object && node.level == 0)
    return object->check(content, group);
  ASSIGN(const std::vector<RemoteNode> children, decode_remote_nodes(content));
  const auto is_below = [&](const RemoteNode& child) { return child.level + 1 == node.level; };
  if (!children.empty() && std::ranges::all_of(children, is_below) &&
      page_of(children).node == node)
    return {};
  return Error{Code::kCorruption, "the page is corrupt"};
}

}  // namespace

std::string folder_url(const RemoteSource& source) {
  return Archive{source.root, source.archive}.logs() + log_folder(source.creation, source.group);
}

std::vector<std::string> folders_of(RemoteSource source, const OtherRoots& roots) {
  std::vector<std::string> folders{folder_url(source)};
  if (source.root == roots.own) return folders;
  std::vector<std::string> others = roots.restored_from;
  if (!roots.own.empty()) others.insert(others.begin(), roots.own);
  for (const std::string& root : others) {
    source.root = root;
    if (std::ranges::count(folders, folder_url(source)) == 0) folders.push_back(folder_url(source));
  }
  return folders;
}

ObjectRequest download_node(const RemoteLog& log, const RemoteNode& node, const OtherRoots& roots) {
  const RemoteSource& source = log.sources.at(node.source);
  const std::vector<std::string> folders = folders_of(source, roots);
  ObjectRequest request{ObjectRequest::Kind::kGet, folders.front() + node.name};
  request.check = [node, group = source.group](ByteView content) {
    return check_node(node, group, content);
  };
  for (size_t i = 1; i < folders.size(); ++i)
    request.fallback_urls.push_back(folders[i] + node.name);
  return request;
}

bool is_page_name(std::string_view name) {
  return name.starts_with(sortable(last_index_in(name).value) + kPageInfix);
}

bool is_in_logs(const Archive& archive, const std::string& url) {
  const size_t slash = url.rfind('/');
  return url.starts_with(archive.logs()) && slash > archive.logs().size() &&
         (LogObject::parse(url) || PackName::parse(url) || is_page_name(url.substr(slash + 1)));
}

Result<RemoteNode> describe_object(const LogObject& object, ByteView content, const GroupId& group,
                                   Offset begin, Offset end) {
  RemoteNode node{0, 0, object.name(), content.size(), {begin}, {begin}};
  for (const auto& [header, body, whole] : entries_in(content, group)) {
    if (header.next_offset() <= node.end.offset) continue;
    if (header.base_offset > node.end.offset || header.base_offset >= end) break;
    node.end.records += std::min<uint64_t>(records_in(header, body),
                                           header.next_offset().value - node.end.offset.value);
    node.end.offset = header.next_offset();
    node.end.bytes += whole.size();
    node.appended_ms = header.append_time_ms;
    if (header.kind != EntryKind::kData || object.is_lost) continue;
    ASSIGN(const BatchHeader batch, decode_batch_header(body));
    node.max_timestamp_ms = std::max(node.max_timestamp_ms, batch.max_timestamp_ms);
  }
  if (node.end.offset == end) return node;
  return Error{Code::kCorruption,
               "the object lacks offset " + std::to_string(node.end.offset.value)};
}

Result<std::vector<RemotePage>> append_objects(RemoteLog& log, RemoteSource source,
                                               std::vector<RemoteNode> objects) {
  source.first = last_index_in(objects.front().name);
  // After a forced recovery, later records can have lower indexes.
  if (log.empty() || folder_url(log.sources.back()) != folder_url(source) ||
      source.first < log.sources.back().last) {
    if (log.sources.size() == RemoteLog::kMaxSources)
      return Error{Code::kTooLarge, "a partition can have records in at most 64 archives"};
    log.sources.push_back(source);
  }
  log.sources.back().last = last_index_in(objects.back().name);
  RemoteNode::Position at = log.end();
  int64_t appended_ms = log.empty() ? 0 : log.nodes.back().appended_ms;
  for (RemoteNode& object : objects) {
    appended_ms = object.appended_ms = std::max(appended_ms, object.appended_ms);
    CHECK(object.begin.offset == at.offset);
    object.source = static_cast<uint8_t>(log.sources.size() - 1);
    object.begin = at;
    at = object.end = {object.end.offset, at.bytes + object.end.bytes,
                       at.records + object.end.records};
  }
  if (log.empty()) log.first = objects.front();
  log.first.aborted.clear();
  std::vector<RemotePage> pages{page_of(objects)};
  for (;;) {
    log.nodes.push_back(pages.back().node);
    if (log.nodes.size() < kPagesPerPage) return pages;
    const auto siblings = log.nodes.end() - kPagesPerPage;
    if (siblings->level != log.nodes.back().level) return pages;
    pages.push_back(page_of({siblings, log.nodes.end()}));
    log.nodes.erase(siblings, log.nodes.end());
  }
}

Result<const RemoteNode*> find_object(const std::vector<RemoteNode>& nodes, Offset from,
                                      const NodeFilter& wants, const PageLoader& load) {
  for (const RemoteNode& node : nodes) {
    if (node.end.offset <= from || (wants && !wants(node))) continue;
    if (node.level == 0) return &node;
    ASSIGN(const auto* children, load(node));
    ASSIGN(const RemoteNode* found, find_object(*children, from, wants, load));
    if (found) return found;
  }
  return static_cast<const RemoteNode*>(nullptr);
}

std::optional<PinName> PinName::parse(const std::string& url) {
  constexpr std::string_view kFolder = "/pins/";
  const size_t root_end = url.rfind(kFolder), slash = url.rfind('/'), dash = url.rfind('-');
  if (root_end == std::string::npos || dash == std::string::npos) return std::nullopt;
  const size_t id = root_end + kFolder.size();
  const PinName pin{{url.substr(0, root_end), url.substr(id, slash - id)},
                    url.substr(slash + 1, dash - slash - 1),
                    parse_decimal<uint64_t>(url.substr(dash + 1)).value_or(0)};
  return pin.url() == url ? std::optional(pin) : std::nullopt;
}

Bytes encode_pin(const std::vector<RemoteSource>& ranges) {
  const std::vector<uint8_t> list = encode_remote_sources(ranges);
  return Bytes::take(FieldWriter().number(crc32c(list)).blob(list).take());
}

Result<std::vector<RemoteSource>> decode_pin(ByteView bytes) {
  FieldReader reader(bytes);
  const auto crc = reader.number<uint32_t>();
  const ByteView list = reader.blob();
  if (!reader.finished() || crc != crc32c(list))
    return Error{Code::kCorruption, "the pin is corrupt"};
  return decode_remote_sources(list);
}

}  // namespace strandlog::store
