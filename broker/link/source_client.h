// SourceClient: the Kafka requests of a link. None of them changes the source.
#pragma once

#include "broker/common/kafka_names.h"
#include "broker/link/fetched_batch.h"
#include "broker/link/link_context.h"
#include "wire/kafka/codec.h"

namespace strandlog::broker {

/// Follows every message about missing rights at the source.
constexpr const char* kSourceRightsAdvice =
    "; a new ACL can lock out the source's clients, so follow docs/LINKS.md#rights-at-the-source";

struct SourcePartition {
  std::string topic;
  int32_t index = 0;
  auto operator<=>(const SourcePartition&) const = default;  // NOLINT(modernize-use-nullptr)
  std::string text() const { return topic + "/" + std::to_string(index); }
};
/// The topic must exist.
SourcePartition source_partition(const Catalog& catalog, const wire::TopicPartition& where);

std::string source_address(const std::string& host, int32_t port);

/// kStale if the partition's leader may have changed. kDenied, kNotFound, kOutOfRange or kIo.
Result<void> check_source(kafka::ErrorCode code);

/// Only Strandlog's cluster IDs have this length.
inline bool is_strandlog_cluster(const std::string& id) {
  return id.size() == 2 * sizeof(ClusterId);
}

/// Whether the source's log begins where a forced recovery has jumped to, after the copy's `end`.
/// The copy's last records may then be lost at the source, and not expired.
inline bool starts_after_recovery(const std::string& cluster, Offset start, Offset end) {
  return is_strandlog_cluster(cluster) && looks_like_jump(end, start);
}

/// A source's metadata.
struct SourceView {
  struct Leader {
    std::string address;  ///< empty: there is none
    int32_t epoch = -1;
    TopicId topic;
  };
  struct Topic {
    TopicId id;  ///< nil before Kafka 2.8
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
    bool is_internal = false;
    std::vector<Leader> partitions;
  };

  static SourceView of(const kafka::MetadataResponse& metadata, bool has_epochs = true);
  Result<Leader> leader_of(const SourcePartition& partition) const;
  /// kWrongIdentity if the source no longer has the topic that this is a copy of.
  Result<void> check_original(const CatalogTopic& copy) const;

  std::string cluster;
  std::vector<std::string> brokers;
  std::map<std::string, Topic> topics;
};
using SharedView = std::shared_ptr<const SourceView>;

class SourceClient {
 public:
  static constexpr int64_t kLatest = -1, kEarliest = -2;
  /// For a fetch that must find records. Kafka 3.6 and 3.7 cancel a tiered read after its wait.
  static constexpr int32_t kSlowReadMs = 10'000;
  /// It lacks the partitions that have failed.
  struct Offsets {
    std::map<SourcePartition, Offset> found;
    std::optional<Error> error;  ///< of one of those
  };
  struct Wanted {
    SourcePartition partition;
    SourceView::Leader leader;
    Offset from;
  };
  struct Fetched {
    std::vector<kafka::FetchResponse::Partition> partitions;  ///< in the order of the request
    uint64_t connection = 0;
    uint64_t bytes = 0;
    bool is_throttled = false;
  };

  /// `cluster` is the ID that the source must have; empty: any. Fetches use the `lane`.
  SourceClient(LinkContext& context, std::string source, std::string cluster, std::string lane = {})
      : context_(context),
        source_(std::move(source)),
        cluster_(std::move(cluster)),
        lane_(std::move(lane)) {}

  /// In the highest common version from `lowest` to `highest`.
  template <class Request>
  Async<typename Request::Response> call(std::string address, Request request, int16_t lowest = 0,
                                         int16_t highest = INT16_MAX) {
    AWAIT_ASSIGN(const int16_t version, negotiate(address, Request::kApi, lowest, highest));
    const int32_t id = next_id();
    AWAIT_ASSIGN(
        const auto response,
        send({source_, address}, kafka::encode_request(request, version, id, kLinkClientId)));
    co_return kafka::decode_response<Request>(response.frame, version, id);
  }
  /// To any_broker(), which must be one that probe_link_state() has accepted.
  Async<kafka::LinkStateResponse> call_private(kafka::LinkStateRequest request);
  /// The broker that has responded to the last describe().
  const std::string& any_broker() const { return any_broker_; }

  /// Without `topics`, all of them. kWrongIdentity for another cluster.
  Async<SharedView> describe(std::optional<std::set<std::string>> topics);
  Task<Offsets> list_offsets(SharedView view, std::vector<SourcePartition> partitions,
                             int64_t which);
  /// Committed records, from one leader. Each partition may take its share of `max_bytes`, and at
  /// least `partition_bytes`.
  Async<Fetched> fetch(std::vector<Wanted> wanted, uint32_t max_bytes, int32_t max_wait_ms,
                       uint32_t partition_bytes = 1u << 20);

  int16_t state_version = 0;  ///< of LinkState, which ApiVersions omits

 private:
  int32_t next_id() { return static_cast<int32_t>(++context_.last_correlation_id & INT32_MAX); }
  Async<int16_t> negotiate(std::string address, kafka::Api api, int16_t lowest, int16_t highest);
  Async<SourceNetwork::Response> send(SourceNetwork::Route route, std::vector<Bytes> request);

  LinkContext& context_;
  const std::string source_, cluster_, lane_;
  std::map<std::string, std::vector<kafka::ApiVersionsResponse::Range>> versions_;  ///< by address
  std::vector<std::string> brokers_;
  std::string any_broker_;
  size_t turn_ = 0;
};

}  // namespace strandlog::broker
