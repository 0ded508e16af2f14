#include "broker/kafka/admin/link_cut.h"

#include "broker/catalog/feature_level.h"
#include "store/codec.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr RouteLimits kCutStep{.timeout_ms = 2000};
constexpr size_t kMaxCutOffsetBytes = 16u << 20;
constexpr uint64_t kLinkAttempt = uint64_t{1} << 63;

}  // namespace

/// It takes the steps of a restore point (docs/design/backups.md), and stores nothing.
class CutTaker {
 public:
  CutTaker(const KafkaCall& call, const std::set<std::string>& topics) : call_(call) {
    for (const std::string& name : topics) {
      const CatalogTopic* topic = catalog_.topic_named(name);
      for (uint32_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
        ends_.partitions.push_back({topic->id, i});
        topics_.insert(topic->id);
      }
    }
    const CatalogTopic* groups = catalog_.topic_named(wire::kGroupsTopic);
    for (uint32_t i = 0; groups != nullptr && i < groups->partitions.size(); ++i)
      coordinators_.push_back({{groups->id, i}});
  }

  // If no partition has a transaction below its end, any such ends are a cut, and nothing pauses.
  Async<> add_to(kafka::LinkStateResponse& response) {
    const auto before = changing_state();
    AWAIT_TRY(read_ends());
    if (std::ranges::any_of(reports_, &wire::CopyReport::has_transactions)) {
      auto cutting = cut_while_held();
      const Result<void> was_cut = co_await cutting;
      auto releasing = ask_coordinators(Step::kRelease, coordinators_);
      const auto released = co_await releasing;
      CO_TRY(was_cut);
      CO_TRY(released);
      AWAIT_ASSIGN(const Index index, router_.read_catalog_index());
      AWAIT_TRY(router_.wait_for_catalog(index, kCutStep.timeout_ms));
      if (changing_state() != before) co_return Error{Code::kBusy, "its topics have just changed"};
      AWAIT_TRY(add_offsets(response));
    }
    for (const wire::CopyReport& one : reports_) {
      response.cut.push_back(
          {one.where.topic.bytes, static_cast<int32_t>(one.where.partition), one.end});
      for (const auto& [producer, first] : one.open)
        response.cut.back().open.push_back({producer, static_cast<int64_t>(first.value)});
    }
    co_return {};
  }

 private:
  using Step = wire::BackupStepRequest::Step;
  using Items = std::vector<wire::BackupItem>;

  /// The pause stops neither new partitions nor this cluster's own links, which commit their
  /// copies.
  std::pair<uint64_t, std::vector<std::optional<wire::LinkCut>>> changing_state() const {
    std::vector<std::optional<wire::LinkCut>> cuts;
    for (const auto& [name, progress] : catalog_.links().progress) cuts.push_back(progress.cut);
    return {catalog_.next_creation(), std::move(cuts)};
  }

  Async<> read_ends() {
    auto asking = router_.ask_leaders<wire::LinkStepAnswer>(ends_, kCutStep);
    reports_ = co_await asking;
    for (const wire::CopyReport& one : reports_) {
      if (one.end < 0 || one.is_pending)
        co_return Error{Code::kBusy, name_of(catalog_, one.where) + ": " + one.problem};
    }
    co_return {};
  }

  Async<> cut_while_held() {
    AWAIT_TRY(ask_coordinators(Step::kHoldForLink, coordinators_));
    AWAIT_ASSIGN(positions_, ask_coordinators(Step::kPositions, coordinators_));
    AWAIT_TRY(read_ends());
    co_return {};
  }

  Async<Items> ask_coordinators(Step step, Items items) {
    auto asking = router_.ask_leaders<wire::BackupStepAnswer>(
        wire::BackupStepRequest{step, attempt_, "", 0, std::move(items)}, kCutStep);
    items = co_await asking;
    for (const wire::BackupItem& item : items) {
      if (item.error) co_return to_error(*item.error);
    }
    co_return items;
  }

  // Beyond the limit, the link uses the offsets that it has read a moment earlier.
  Async<> add_offsets(kafka::LinkStateResponse& response) {
    for (uint64_t page = 0; offset_bytes_ < kMaxCutOffsetBytes; ++page) {
      Items pages;
      for (const wire::BackupItem& log : positions_) {
        if (page < log.number) pages.push_back({log.where, "", page});
      }
      if (pages.empty()) break;
      AWAIT_ASSIGN(pages, ask_coordinators(Step::kOffsets, std::move(pages)));
      for (const wire::BackupItem& one : pages) CO_TRY(add_page(one.data, response));
    }
    co_return {};
  }

  Result<void> add_page(const std::string& page, kafka::LinkStateResponse& response) {
    const Backend& user = call_.backend;
    for (store::FieldReader reader(view_of(page)); reader.ok() && reader.left() > 0;) {
      ASSIGN(wire::Request request, wire::decode_request(reader.blob()));
      wire::groups::Commit& commit = std::get<wire::CommitOffsetsRequest>(request.body).commit;
      std::erase_if(commit.items,
                    [&](const auto& one) { return !topics_.contains(one.where.topic); });
      if (commit.items.empty() ||
          !user.security().authorizer.allows(
              user.principal(), Access::group(security::Operation::kDescribe, commit.group)))
        continue;
      response.groups.push_back({commit.group});
      for (wire::CommittedOffset& one : commit.items) {
        offset_bytes_ += sizeof one + one.metadata.size();
        response.groups.back().offsets.push_back(
            {one.where.topic.bytes, static_cast<int32_t>(one.where.partition),
             static_cast<int64_t>(one.offset.value), std::move(one.metadata)});
      }
    }
    return {};
  }

  const KafkaCall& call_;
  const Router router_ = call_.broker.router();
  const Catalog& catalog_ = router_.catalog();
  const uint64_t attempt_ =
      kLinkAttempt |
      wire::queue_hash(std::to_string(call_.backend.config().id.value) + " " +
                       std::to_string(call_.connection) + " " + std::to_string(router_.now().us));
  wire::LinkStepRequest ends_{wire::LinkStepRequest::Step::kCut, catalog_.applied().value};
  std::set<TopicId> topics_;
  Items coordinators_, positions_;
  std::vector<wire::CopyReport> reports_;
  size_t offset_bytes_ = 0;
};

Result<void> check_serves_cuts(const Backend& backend) {
  TRY(require_feature_level(backend.catalog(), kLevelTypedLinks, "a cut for a link"));
  if (backend.security().authorizer.allows(backend.principal(),
                                           Access::cluster(security::Operation::kDescribe)))
    return {};
  return Error{Code::kDenied, "the source's user needs Describe on the cluster"};
}

Async<> add_cut(const KafkaCall& call, std::set<std::string> topics,
                kafka::LinkStateResponse& response) {
  CO_TRY(check_serves_cuts(call.backend));
  CutTaker cut(call, topics);
  AWAIT_TRY(cut.add_to(response));
  co_return {};
}

}  // namespace strandlog::broker
