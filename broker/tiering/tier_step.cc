#include "broker/tiering/tier_step.h"

#include "base/mutant.h"
#include "broker/backup/archive_claim.h"
#include "broker/backup/remote_objects.h"
#include "broker/common/task_group.h"
#include "broker/partition/retention.h"

namespace strandlog::broker {
namespace {
constexpr size_t kObjectsPerStep = 64;
}  // namespace

TierStep::TierStep(BackupContext& context, Uploader& uploader, Replica& replica, Index& indexed_to,
                   bool may_expire)
    : context_(context),
      uploader_(uploader),
      replica_(replica),
      indexed_to_(indexed_to),
      settings_(context.catalog.settings_of(*context.catalog.topic(replica.spec.topic),
                                            context.config.id)),
      plan_(plan_tier_step(input(may_expire))) {}

TierInput TierStep::input(bool may_expire) const {
  const ExpiryRule rule = context_.replicas.trim_gate().expiry_rule(replica_);
  return {.log = *replica_.stored,
          .pieces = pieces_,
          .stable = stable_.last,
          .settings = TierSettings::of(settings_),
          .retention_ms = rule.ms,
          .retention_bytes = rule.bytes,
          .ages_below = rule.ages_below,
          .may_expire = may_expire,
          .is_over_budget = longest_for_voters(replica_, context_.health).has_value(),
          .catalog_applied = context_.catalog.applied(),
          .now_ms = context_.turn.expiry_ms()};
}

bool TierStep::prepare() {
  if (plan_.copy) {
    const auto uploaded = uploader_.upload_to(replica_, plan_.copy->awaited);
    if (uploaded) uploaded_ = uploaded->last;
    const bool must_report = replica_.stored->prefix || context_.config.archive.url.empty();
    copies_ = must_report || (uploaded && uploaded->end >= plan_.copy->min_end);
  }
  return plan_.drops_remote || plan_.expiry || copies_ || eviction();
}

std::optional<store::LogStart> TierStep::eviction() const {
  Offset remote_end = remote_.end().offset;
  if (is_mutant(Mutant::kEvictsBeforeUpload)) remote_end = stable_.end;
  return plan_eviction(*replica_.stored, pieces_, plan_.evicts_to, remote_end,
                       2 * kObjectsPerStep * context_.config.archive.object_bytes);
}

Async<> TierStep::run() {
  if (plan_.drops_remote) {
    remote_ = {remote_.version, {}, std::max(remote_.start, old_.offset)};
    copied_to_ = {};
    co_return propose();
  }
  const Result<void> expired = co_await expire();
  const Result<void> copied = co_await copy();
  const Result<void> evicted = co_await evict();
  if (has_changed_) CO_TRY(propose());
  CO_TRY(expired);
  CO_TRY(copied);
  co_return evicted;
}

Async<> TierStep::expire() {
  if (!plan_.expiry) co_return {};
  AWAIT_ASSIGN(const auto kept,
               find_objects(context_, remote_, [this](const store::RemoteNode& node) {
                 return plan_.expiry->retains(node);
               }));
  if (!kept.empty()) remote_.first = kept.front();
  remote_.first.aborted.clear();
  const store::RemoteNode::Position start = kept.empty() ? remote_.end() : remote_.first.begin;
  if (start.bytes > plan_.expiry->to_bytes) aged_to_ = start.offset;
  remote_.drop_below(start.offset);
  has_changed_ = true;
  co_return {};
}

Async<> TierStep::copy() {
  if (!copies_) co_return {};
  const store::Archive archive = context_.archive();
  if (archive.root.empty()) co_return Error{Code::kConflict, "this broker has no archive.url"};
  if (replica_.stored->prefix)
    co_return Error{Code::kUnsupported,
                    "it begins with compacted records, so it stays local until those are deleted"};
  AWAIT_TRY(check_owner(context_));
  const store::RemoteSource source{archive.root, archive.id, replica_.spec.creation,
                                   replica_.spec.group};
  AWAIT_ASSIGN(auto objects, describe_uploads(store::folder_url(source)));
  if (objects.empty()) co_return {};
  store::RemoteLog longer = remote_;
  CO_ASSIGN(const auto pages, store::append_objects(longer, source, std::move(objects)));
  for (const store::RemotePage& page : pages) {
    const store::ObjectRequest download = store::download_node(longer, page.node, {});
    AWAIT_TRY(context_.put(download.url, std::vector<Bytes>(1, page.content)));
    AWAIT_TRY(context_.send(download));
  }
  AWAIT_TRY(confirm_with_voters(store::folder_url(source) + pages.back().node.name));
  remote_ = std::move(longer);
  remote_.catalog_index = std::max(remote_.catalog_index, context_.catalog.applied());
  copied_to_ = described_to_;
  has_changed_ = true;
  co_return {};
}

// The chain leads back from an entry of this log, so a clone's objects are left out.
Async<std::vector<store::RemoteNode>> TierStep::describe_uploads(std::string folder) {
  AWAIT_ASSIGN(const store::ArchivedLog archived,
               context_.list_log(folder, std::max(old_.index, indexed_to_)));
  const auto path = archived.path_to(uploaded_, folder);
  if (!path.ok()) uploader_.forget_position(replica_);
  CO_TRY(path);
  TaskGroup<store::RemoteNode> downloads(kDownloadsAtOnce);
  Offset at = remote_.end().offset;
  for (const store::LogObject& object : *path) {
    if (downloads.size() == kObjectsPerStep) break;
    if (const Offset end = std::min(object.end, stable_.end); end > at) {
      downloads.add([&, at, end] { return describe(folder, object, at, end); });
      at = end;
    }
    if (object.end <= at) described_to_ = object.last.index;
  }
  std::vector<store::RemoteNode> objects;
  while (!downloads.empty()) {
    AWAIT_ASSIGN(objects.emplace_back(), downloads.next());
  }
  co_return objects;
}

Async<store::RemoteNode> TierStep::describe(std::string folder, store::LogObject object,
                                            Offset begin, Offset end) {
  const auto described = std::make_shared<store::RemoteNode>();
  store::ObjectRequest download{store::ObjectRequest::Kind::kGet, folder + object.name()};
  download.check = [object, begin, end, described,
                    group = replica_.spec.group](ByteView content) -> Result<void> {
    TRY(object.check(content, group));
    ASSIGN(*described, store::describe_object(object, content, group, begin, end));
    return {};
  };
  AWAIT_TRY(verify_object(context_, replica_, download));
  store::RemoteNode node = *described;
  if (is_mutant(Mutant::kRemoteLogForgetsAborts)) co_return node;
  for (const auto& one : replica_.stored->producers.transactions().aborted_in(begin, end))
    node.aborted.push_back({one.producer, one.epoch, one.first_offset, one.marker_offset});
  co_return node;
}

// A directory that only this machine has would pass every other check.
Async<> TierStep::confirm_with_voters(std::string url) {
  const std::vector<raft::Member> voters = replica_.group->membership().voters;
  const wire::BackupStepRequest request{wire::BackupStepRequest::Step::kProbe, 0, std::move(url)};
  std::list<Async<wire::AnswerBody>> probes;
  for (const raft::Member& voter : voters) {
    if (voter.uid != replica_.spec.uid) probes.push_back(context_.call(request, voter.broker));
  }
  for (size_t missing = voters.size() / 2; missing > 0;) {
    AWAIT_TRY(context_.until(
        [&] { return std::ranges::any_of(probes, &Async<wire::AnswerBody>::is_done); }));
    const auto done = std::ranges::find_if(probes, &Async<wire::AnswerBody>::is_done);
    const Result<wire::AnswerBody> answer = done->take();
    probes.erase(done);
    if (answer.ok()) --missing;
    if (probes.size() < missing)
      co_return Error{Code::kConflict,
                      "the other replicas cannot read its uploads: " + answer.error().text};
  }
  co_return {};
}

// An object may have been added days ago, so it is verified again while the local copy can replace
// it.
Async<> TierStep::evict() {
  const std::optional<store::LogStart> start = eviction();
  if (!start) co_return {};
  AWAIT_TRY(context_.identity.check_before());
  if (is_mutant(Mutant::kEvictsUnverified)) verified_from_ = {};
  const Offset until = std::min(start->offset, verified_from_);
  TaskGroup<> checks(kDownloadsAtOnce);
  for (Offset at = std::max(old_.offset, remote_.start); at < until;) {
    AWAIT_ASSIGN(const auto objects,
                 find_objects(context_, remote_, [at](const store::RemoteNode& node) {
                   return node.end.offset > at;
                 }));
    CHECK(!objects.empty());
    for (const store::RemoteNode& object : objects) {
      if (at >= until) break;
      checks.add([this, object] {
        return verify_object(context_, replica_,
                             store::download_node(remote_, object, context_.other_roots()));
      });
      at = object.end.offset;
    }
  }
  while (!checks.empty()) AWAIT_TRY(checks.next());
  AWAIT_TRY(context_.identity.check_after());
  next_ = *start;
  has_changed_ = true;
  co_return {};
}

Result<void> TierStep::propose() {
  const CatalogTopic* topic = context_.catalog.topic(replica_.spec.topic);
  if (!topic || context_.catalog.settings_of(*topic, context_.config.id) != settings_)
    return Error{Code::kBusy, "the topic's settings have changed"};
  ++remote_.version;
  next_.remote = std::make_shared<const store::RemoteLog>(remote_);
  const TrimReason reason =
      plan_.drops_remote ? TrimReason::kTieringDisabled : TrimReason::kTiering;
  TRY(context_.replicas.trim_gate().propose(replica_, {reason, old_, next_, {}, aged_to_}));
  indexed_to_ = copied_to_;
  return {};
}

}  // namespace strandlog::broker
