// The pages and objects of a RemoteLog, and the pins that keep them. Pure.
#pragma once

#include "store/archive/layout.h"
#include "store/remote_log.h"

namespace strandlog::store {

std::string folder_url(const RemoteSource& source);

/// Where an archive may have been copied to, after a remote log has recorded its root.
struct OtherRoots {
  std::string own = {};  ///< the reader's archive.url, or that of the restore point
  std::vector<std::string> restored_from = {};
};
/// The one rule by which reads, restores and checks find an object: they try these in order.
std::vector<std::string> folders_of(RemoteSource source, const OtherRoots& roots);
/// Downloads and checks it.
ObjectRequest download_node(const RemoteLog& log, const RemoteNode& node, const OtherRoots& roots);
bool is_page_name(std::string_view name);
/// Whether it is an object, a page or a pack in the archive's logs, rather than somebody's file.
bool is_in_logs(const Archive& archive, const std::string& url);

/// Describes the offsets [begin, end) of a checked object, with bytes and records counted from 0.
/// kCorruption if it lacks any of them.
Result<RemoteNode> describe_object(const LogObject& object, ByteView content, const GroupId& group,
                                   Offset begin, Offset end);

struct RemotePage {
  RemoteNode node;
  Bytes content;
};
/// Appends results of describe_object() that continue the log. The changed log is valid once the
/// returned pages are uploaded. kTooLarge if it would have too many sources.
Result<std::vector<RemotePage>> append_objects(RemoteLog& log, RemoteSource source,
                                               std::vector<RemoteNode> objects);

using NodeFilter = std::function<bool(const RemoteNode&)>;
using PageLoader = std::function<Result<const std::vector<RemoteNode>*>(const RemoteNode&)>;
/// The first object that ends after `from` and that `wants` accepts, as it does the pages above it.
/// Null if there is none. An error of `load` ends the search.
Result<const RemoteNode*> find_object(const std::vector<RemoteNode>& nodes, Offset from,
                                      const NodeFilter& wants, const PageLoader& load);

struct PinName {
  Archive archive;
  std::string holder;     ///< the archive ID of the cluster that needs the objects
  uint64_t creation = 0;  ///< of the first partition of its topic

  std::string url() const { return archive.pins() + holder + "-" + std::to_string(creation); }
  static std::optional<PinName> parse(const std::string& url);
};

Bytes encode_pin(const std::vector<RemoteSource>& ranges);
Result<std::vector<RemoteSource>> decode_pin(ByteView bytes);

}  // namespace strandlog::store
