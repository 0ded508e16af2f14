#include "store/archive/inventory.h"

#include "store/archive/verifier.h"

namespace strandlog::store {
namespace {

class WithoutFolder final : public Bucket {
 public:
  WithoutFolder(Bucket& bucket, std::string folder) : bucket_(bucket), folder_(std::move(folder)) {}

 private:
  Result<ObjectResponse> perform(const ObjectRequest& request) override {
    if (request.url.starts_with(folder_)) return Error{Code::kNotFound, "it was not copied"};
    return bucket_.execute({.kind = request.kind,
                            .url = request.url,
                            .after = request.after,
                            .page = request.page,
                            .range = request.range});
  }

  Bucket& bucket_;
  const std::string folder_;
};

Result<void> check_unpinned(Bucket& bucket, const Archive& archive) {
  ASSIGN(const auto pins, bucket.list(archive.pins()));
  for (const std::string& url : pins) {
    const auto pin = PinName::parse(url);
    if (!pin || pin->holder == archive.id) continue;
    return Error{Code::kConflict, "the cluster with archive " + pin->holder +
                                      " reads tiered records there: run `strandlog backup adopt` "
                                      "on it, or `strandlog backup release-pins` if it is gone"};
  }
  return {};
}

Result<void> for_each_object(Bucket& bucket, const std::string& folder,
                             const std::function<Result<void>(const std::string&)>& visit) {
  ObjectRequest request{ObjectRequest::Kind::kList, folder};
  do {
    ASSIGN(const ObjectResponse page, bucket.execute(request));
    for (const std::string& url : page.urls) TRY(visit(url));
    request.page = page.next_page;
  } while (!request.page.empty());
  return {};
}

}  // namespace

void describe_newest(Bucket& bucket, const PointName& name, ArchiveSummary& summary) {
  summary.newest = name;
  const auto stored = bucket.execute(RestorePoint::download(name));
  if (!stored.ok()) return;
  const RestorePoint point = RestorePoint::decode(stored->body).value();
  summary.cluster = point.cluster.text();
  summary.origin = point.origin;
  for (const TopicPoint& topic : point.topics) {
    if (topic.state == TopicPoint::State::kArchived) summary.topics.push_back(topic.name);
  }
}

Result<std::map<std::string, ArchiveSummary>> list_archives(Bucket& bucket,
                                                            const std::string& root) {
  std::map<std::string, ArchiveSummary> all;
  const auto summary_of = [&](const std::string& id) -> ArchiveSummary& {
    return all.try_emplace(id, ArchiveSummary{{root, id}}).first->second;
  };
  const std::string folder = root + "/owners/";
  ASSIGN(const auto owners, bucket.list(folder));
  for (const std::string& url : owners) {
    ArchiveSummary& one = summary_of(url.substr(folder.size(), url.rfind('/') - folder.size()));
    one.has_claims = true;
    one.is_fenced |= url == one.archive.fence();
  }
  ASSIGN(const auto points, bucket.list(root + "/points/"));
  for (const PointName& name : parse_point_names(points)) {
    ++summary_of(name.archive.id).points;
    summary_of(name.archive.id).newest = name;
  }
  ASSIGN(const auto pins, bucket.list(root + "/pins/"));
  for (const std::string& url : pins) {
    const auto pin = PinName::parse(url);
    if (!pin) continue;
    summary_of(pin->holder).pins.push_back(url);
    if (pin->holder != pin->archive.id) summary_of(pin->archive.id).pinned_by.insert(pin->holder);
  }
  std::erase_if(
      all, [&](const auto& one) { return one.first.empty() || !points_url(root, one.first).ok(); });
  for (auto& [id, one] : all) {
    if (const auto newest = one.newest) describe_newest(bucket, *newest, one);
  }
  return all;
}

Result<void> check_moved(Bucket& bucket, const Archive& former, const std::string& root) {
  ASSIGN(const auto urls, bucket.list(Archive{root, former.id}.points()));
  const std::vector<PointName> names = parse_point_names(urls);
  ASSIGN(const auto old_urls, bucket.list(former.points()));
  const std::vector<PointName> old_names = parse_point_names(old_urls);
  // Two URLs may lead to the same storage.
  if (names.empty() || (!old_names.empty() && old_names.back().number >= names.back().number))
    return Error{Code::kConflict,
                 "that is this cluster's own archive, and " + root + " has no later restore point"};
  ASSIGN(const auto pins, bucket.list(former.root + "/pins/"));
  for (const std::string& url : pins) {
    if (const auto pin = PinName::parse(url);
        pin && pin->holder == former.id && pin->archive.id != former.id)
      return Error{Code::kConflict,
                   "this cluster still has pins in archive " + pin->archive.id + " there"};
  }
  WithoutFolder rest(bucket, former.logs());
  ArchiveVerifier verifier(rest);
  ASSIGN(const bool is_intact, verifier.verify(names.back()));
  if (is_intact) return {};
  return Error{Code::kConflict,
               "the copy at " + root + " is incomplete: " + *verifier.totals().problems.begin()};
}

// A restore writes its pins and then rereads its restore point. So either it fails, or the second
// look sees its pins.
Result<uint64_t> retire_archive(Bucket& bucket, const ArchiveSummary& summary, bool dry_run,
                                const std::function<Result<void>(uint64_t)>& on_progress) {
  const Archive& archive = summary.archive;
  uint64_t count = 0;
  const auto remove = [&](const std::string& url) -> Result<void> {
    const bool is_foreign = (url.starts_with(archive.logs()) && !is_in_logs(archive, url)) ||
                            (url.starts_with(archive.points()) && !PointName::parse(url));
    if (is_foreign || url == archive.fence()) return {};
    if (!dry_run) TRY(bucket.execute({ObjectRequest::Kind::kDelete, url}));
    return on_progress(++count);
  };
  TRY(check_unpinned(bucket, archive));
  if (!dry_run && !summary.is_fenced)
    TRY(bucket.execute({ObjectRequest::Kind::kPut, archive.fence()}));
  TRY(for_each_object(bucket, archive.points(), remove));
  TRY(check_unpinned(bucket, archive));
  TRY(for_each_object(bucket, archive.logs(), remove));
  for (const std::string& pin : summary.pins) TRY(remove(pin));
  TRY(for_each_object(bucket, archive.owners(), remove));
  if (!dry_run) TRY(bucket.execute({ObjectRequest::Kind::kDelete, archive.fence()}));
  return count;
}

}  // namespace strandlog::store
