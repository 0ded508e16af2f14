// LinkState: the private request with which another Strandlog cluster's link reads the state that
// Kafka's requests do not show.
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/task_group.h"
#include "broker/kafka/admin/link_cut.h"
#include "broker/state/link_image.h"

namespace strandlog::broker {
namespace {

constexpr size_t kQueuesPerPage = 500, kQueuesExportedAtOnce = 16;
constexpr size_t kBytesPerPage = 4u << 20;  // and one more queue
constexpr int64_t kExportQueueMs = 3000, kExportPageMs = 3000;

bool may_export(const Backend& backend, const Access& access) {
  return backend.security().authorizer.allows(backend.principal(), access);
}

// Password verifiers allow offline guessing, so no ACL gives this right.
std::optional<std::string> refusal_of_users(const KafkaCall& call) {
  const Principal& principal = call.backend.principal();
  if (principal.kind != Principal::Kind::kUser || !call.login.is_encrypted())
    return "the link must log in at the source, over TLS";
  if (!call.backend.config().links.exports_users_to.contains(principal.name))
    return "set link.export.users.to = " + principal.name + " on all brokers of the source";
  return std::nullopt;
}

LinkImageScope scope_of_page(const KafkaCall& call, const kafka::LinkStateRequest& request,
                             kafka::LinkStateResponse& response) {
  using enum security::Operation;
  const Backend& backend = call.backend;
  LinkImageScope scope{.takes_typed_links = call.client.version >= 1};
  for (const std::string& topic : request.topics) {
    if (may_export(backend, Access::topic(kDescribe, topic))) scope.topics.insert(topic);
  }
  for (const std::string& queue : queue_names(backend.catalog())) {
    if (scope.topics.empty() || queue <= request.after_queue ||
        !may_export(backend, Access::group(kDescribe, queue)))
      continue;
    response.has_more = scope.queues.size() == kQueuesPerPage;
    if (response.has_more) break;
    scope.queues.insert(queue);
    if (may_export(backend, Access::group(kDescribeConfigs, queue)))
      scope.queue_configs.insert(queue);
  }
  if (request.wants_users) response.users_refusal = refusal_of_users(call);
  if (request.wants_quotas && !may_export(backend, Access::cluster(kDescribeConfigs)))
    response.quotas_refusal = "the source's user needs DescribeConfigs on the cluster";
  scope.has_users = request.wants_users && !response.users_refusal;
  scope.has_quotas = request.wants_quotas && !response.quotas_refusal;
  if (may_export(backend, Access::cluster(kDescribe)))
    scope.claims_of_cluster = request.claims_of_cluster;
  return scope;
}

Async<kafka::LinkStateResponse::Queue> export_queue(const Router& router, const StateImage& image,
                                                    wire::QueueOffsetsRequest request) {
  const std::string name = request.queue;
  const auto& queues = image.configs.tables().subscriptions;
  if (const auto topics = queues.find(name); topics != queues.end()) {
    for (const auto& [id, subscription] : topics->second) {
      const CatalogTopic* topic = router.catalog().topic(id);
      for (uint32_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
        request.items.push_back({{id, i}});
    }
  }
  const RouteLimits limits{kExportQueueMs, kExportQueueMs};
  auto asking = router.ask_leaders<wire::QueueOffsetsAnswer>(request, limits);
  auto items = co_await asking;
  kafka::LinkStateResponse::Queue queue{name};
  uint64_t bytes = 0;
  for (auto& item : items) {
    bytes += std::max<uint64_t>(item.delivery.size(), item.part.bytes);
    if (bytes > wire::kMaxDeliveryBytes)
      co_return kafka::LinkStateResponse::Queue{name,
                                                "it has more than the 64 MiB that a link copies"};
    while (!item.error && item.delivery.size() < item.part.bytes) {
      item.part.position = item.delivery.size();
      request.items = {{.where = item.where, .part = item.part}};
      auto continuing = router.ask_leaders<wire::QueueOffsetsAnswer>(request, {kExportQueueMs});
      const auto next = co_await continuing;
      item.error = next[0].error;
      item.delivery += next[0].delivery;
    }
    if (item.error) co_return kafka::LinkStateResponse::Queue{name, item.error->text};
    queue.partitions.push_back({item.where.topic.bytes, static_cast<int32_t>(item.where.partition),
                                std::move(item.delivery)});
  }
  co_return queue;
}

Async<kafka::LinkStateResponse> export_page(const KafkaCall& call,
                                            kafka::LinkStateRequest request) {
  const Router router = call.broker.router();
  AWAIT_ASSIGN(const Index index, router.read_catalog_index());
  AWAIT_TRY(router.wait_for_catalog(index, kExportQueueMs));
  const Time deadline = router.now().plus_ms(kExportPageMs);
  kafka::LinkStateResponse response;
  const LinkImageScope scope = scope_of_page(call, request, response);
  if (request.wants_cut) {
    auto cutting = add_cut(call, scope.topics, response);
    if (const auto added = co_await cutting; !added.ok())
      co_return kafka::LinkStateResponse{.cut_problem = added.error().text};
    response.has_more = false;
    co_return response;
  }
  const StateImage image = capture_for_link(router.catalog(), scope);
  response.image = encode_link_image(image);
  TaskGroup<kafka::LinkStateResponse::Queue> exports(kQueuesExportedAtOnce);
  for (const std::string& queue : scope.queues)
    exports.add([&] {
      return export_queue(router, image,
                          {.queue = queue,
                           .catalog_index = index.value,
                           .exports = true,
                           .exports_pages = scope.takes_typed_links});
    });
  for (size_t bytes = 0; !exports.empty() && bytes < kBytesPerPage && router.now() < deadline;) {
    AWAIT_ASSIGN(auto queue, exports.next());
    queue.has_configs = scope.queue_configs.contains(queue.name);
    for (const auto& one : queue.partitions) bytes += sizeof one + one.delivery.size();
    response.queues.push_back(std::move(queue));
  }
  response.has_more |= !exports.empty();
  co_return response;
}

}  // namespace

Task<kafka::LinkStateResponse> serve(const KafkaCall& call, kafka::LinkStateRequest request) {
  auto exporting = export_page(call, std::move(request));
  auto page = co_await exporting;
  if (!page.ok()) co_return kafka::LinkStateResponse{kafka::ErrorCode::kCoordinatorNotAvailable};
  co_return std::move(*page);
}

}  // namespace strandlog::broker
