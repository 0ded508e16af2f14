#include "broker/backup/archive_audit.h"

namespace strandlog::broker {

Async<ArchiveAudit::Findings> ArchiveAudit::run(Progress& progress, bool checks_remote_logs) {
  std::map<std::string, const store::PartitionPoint*> partitions;
  for (const store::TopicPoint& topic : point_.topics) {
    for (const auto& partition : topic.partitions) partitions[partition.folder()] = &partition;
  }
  while (!progress.lost.empty() && !findings_.lost) {
    const auto known = partitions.find(*progress.lost.begin());
    if (known != partitions.end()) AWAIT_TRY(check_partition(*known->second, checks_remote_logs));
    if (!findings_.lost) progress.lost.erase(progress.lost.begin());
  }
  auto next = partitions.lower_bound(progress.folder);
  for (; next != partitions.end() && progress.requests > 0; ++next) {
    progress.folder = next->first;
    const std::optional<Error> earlier = std::exchange(findings_.lost, std::nullopt);
    AWAIT_TRY(check_partition(*next->second, checks_remote_logs));
    if (findings_.lost) progress.lost.insert(next->first);
    if (earlier) findings_.lost = earlier;
    if (findings_.replaceable) break;
    progress.requests -= listing_.take_requests() + std::exchange(other_requests_, 0);
  }
  progress.folder = next == partitions.end() ? "" : next->first;
  AWAIT_TRY(check_packs());
  if (findings_.replaceable || findings_.lost) AWAIT_TRY(context_.identity.check_after());
  co_return findings_;
}

void ArchiveAudit::note_missing(const store::PartitionPoint& partition, const Error& error) {
  (partition.old_ms ? findings_.lost : findings_.replaceable) = error;
}

Async<> ArchiveAudit::check_packs() {
  const std::string folder = archive_.packs();
  AWAIT_ASSIGN(const auto packs, listing_.below(folder, point_.first_pack));
  for (const store::TopicPoint& topic : point_.topics) {
    for (const store::PartitionPoint& partition : topic.partitions) {
      for (const store::LogObject& slice : partition.tail) {
        const std::string url = folder + slice.pack.name();
        if (!std::ranges::binary_search(packs, url))
          note_missing(partition, {Code::kCorruption, url + ": the object is missing"});
      }
    }
  }
  co_return {};
}

Async<> ArchiveAudit::check_partition(const store::PartitionPoint& partition,
                                      bool checks_remote_log) {
  checks_remote_log &= !partition.remote.empty();
  if (partition.head.index <= partition.start && !checks_remote_log) co_return {};
  const std::string folder = archive_.logs() + partition.folder();
  AWAIT_ASSIGN(const auto urls,
               listing_.below(folder, checks_remote_log ? 0 : partition.start.value));
  store::ArchivedLog log(partition.start);
  for (const std::string& url : urls) log.add(url);
  if (const auto path = log.path_to(partition.head, folder); !path.ok())
    note_missing(partition, path.error());
  if (!checks_remote_log) co_return {};
  auto checking = check_remote_log(partition, std::set<std::string>(urls.begin(), urls.end()));
  const Result<void> checked = co_await checking;
  if (!checked.ok())
    findings_.lost =
        Error{checked.error().code, "tiered records cannot be read: " + checked.error().text};
  co_return {};
}

Async<> ArchiveAudit::check_remote_log(const store::PartitionPoint& partition,
                                       std::set<std::string> listed) {
  const store::RemoteLog& log = partition.remote;
  const store::OtherRoots roots{archive_.root, point_.restored_from};
  std::set<std::string> folders;
  for (const store::RemoteSource& source : log.needed()) {
    for (const std::string& folder : store::folders_of(source, roots)) folders.insert(folder);
  }
  folders.erase(archive_.logs() + partition.folder());
  for (const std::string& folder : folders) {
    auto listing = context_.list(folder, "", [&](const std::vector<std::string>& urls) {
      listed.insert(urls.begin(), urls.end());
      ++other_requests_;
    });
    (void)(co_await listing).ok();  // if it is needed, a download gives the error
  }
  const std::function<bool(const std::string&)> is_listed = [&](const std::string& url) {
    return listed.contains(url);
  };
  for (std::vector<store::RemoteNode> open = log.nodes; !open.empty();) {
    const store::RemoteNode node = open.back();
    open.pop_back();
    if (node.end.offset <= std::max(log.start, partition.deleted_below)) continue;
    const store::ObjectRequest download = store::download_node(log, node, roots);
    if (node.level == 0 &&
        (is_listed(download.url) || std::ranges::any_of(download.fallback_urls, is_listed)))
      continue;
    ++other_requests_;
    AWAIT_ASSIGN(const store::ObjectResponse content, context_.send(download));
    if (node.level == 0) continue;
    CO_ASSIGN(const auto children, store::decode_remote_nodes(content.body));
    open.insert(open.end(), children.begin(), children.end());
  }
  co_return {};
}

}  // namespace strandlog::broker
