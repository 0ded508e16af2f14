#include "store/archive/verifier.h"

namespace strandlog::store {

Result<bool> ArchiveVerifier::verify(const PointName& name) {
  const auto stored = bucket_.execute(RestorePoint::download(name));
  if (!stored.ok()) {
    if (stored.error().code != Code::kCorruption) return stored.error();
    totals_.problems.insert(stored.error().text);
    return false;
  }
  ASSIGN(RestorePoint point, RestorePoint::decode(stored->body));
  point.resolve(name.archive.root);
  const OtherRoots roots{name.archive.root, point.restored_from};
  Problems all;
  for (const TopicPoint& topic : point.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      ASSIGN(Problems problems,
             verify(topic.partitions[i].remote, topic.partitions[i].deleted_below, roots));
      TRY(verify(name.archive.logs() + topic.partitions[i].folder(), topic.partitions[i],
                 problems));
      for (const std::string& problem : problems)
        all.push_back(topic.name + "/" + std::to_string(i) + ": " + problem);
    }
  }
  if (!all.empty()) TRY(bucket_.execute(RestorePoint::download(name)));  // it may have just expired
  totals_.problems.insert(all.begin(), all.end());
  return all.empty();
}

Result<void> ArchiveVerifier::verify(const std::string& folder, const PartitionPoint& partition,
                                     Problems& problems) {
  if (!partition.needs_objects()) return {};
  if (!listings_.contains(folder)) {
    ASSIGN(listings_[folder], bucket_.list(folder));
  }
  ArchivedLog log(partition.start);
  for (const std::string& url : listings_[folder]) log.add(url);
  const auto path = partition.objects(log, folder);
  if (!path.ok()) {
    problems.push_back(path.error().text);
    return {};
  }
  if (path->empty() || !partition.is_covered_by(path->back().last.index, path->back().end))
    problems.push_back(folder + ": the objects end before the restore point");
  for (const LogObject& object : *path) {
    ASSIGN(std::string problem, problem_of(object.download(folder, partition.group)));
    if (!problem.empty()) problems.push_back(std::move(problem));
  }
  return {};
}

Result<std::vector<std::string>> ArchiveVerifier::verify(const RemoteLog& log, Offset from,
                                                         const OtherRoots& roots) {
  Problems problems;
  from = std::max(from, log.start);
  const std::function<Result<void>(const RemoteNode&)> visit =
      [&](const RemoteNode& node) -> Result<void> {
    const ObjectRequest download = download_node(log, node, roots);
    if (node.end.offset <= from || intact_pages_.contains(download.url)) return {};
    ASSIGN(const std::string problem, problem_of(download));
    if (!problem.empty()) problems.push_back(problem);
    if (!problem.empty() || node.level == 0) return {};
    const size_t known = problems.size();
    for (const RemoteNode& child : pages_[download.url]) TRY(visit(child));
    if (problems.size() == known && node.begin.offset >= from) intact_pages_.insert(download.url);
    return {};
  };
  for (const RemoteNode& node : log.nodes) TRY(visit(node));
  return problems;
}

Result<std::string> ArchiveVerifier::problem_of(const ObjectRequest& download) {
  const std::string key = download.url + " " + std::to_string(download.range.offset);
  if (const auto known = checked_.find(key); known != checked_.end()) return known->second;
  const auto object = fetch(download);
  if (!object.ok() && object.error().code != Code::kCorruption &&
      object.error().code != Code::kNotFound)
    return object.error();
  if (object.ok() && download.range.size == 0 && !LogObject::parse(download.url)) {
    ASSIGN(pages_[download.url], decode_remote_nodes(object->body));
  }
  ++totals_.objects;
  totals_.bytes += object.ok() ? object->body.size() : 0;
  if (on_progress_) on_progress_(totals_);
  return checked_[key] = object.ok() ? "" : object.error().text;
}

Result<ObjectResponse> ArchiveVerifier::fetch(const ObjectRequest& download) {
  constexpr uint64_t kMaxPackBytes = 256u << 20;
  if (download.range.size == 0) return bucket_.execute(download);
  if (!packs_.contains(download.url)) {
    // Restore points are verified oldest first, so the oldest packs are done with.
    while (pack_bytes_ > kMaxPackBytes && packs_.begin()->first < download.url)
      pack_bytes_ -= packs_.extract(packs_.begin()).mapped().size();
    if (pack_bytes_ > kMaxPackBytes) return bucket_.execute(download);
    ASSIGN(const ObjectResponse pack, bucket_.execute({download.kind, download.url}));
    pack_bytes_ += (packs_[download.url] = Bytes::copy(pack.body.view())).size();
  }
  auto slice = part_of(packs_[download.url], download.range);
  if (slice.ok() && download.check(slice->body).ok()) return slice;
  return bucket_.execute(download);
}

}  // namespace strandlog::store
