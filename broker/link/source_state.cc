#include "broker/link/source_state.h"

#include "broker/catalog/queue_registry.h"
#include "broker/link/source_topics.h"
#include "broker/state/link_image.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxSourceStateBytes = 256u << 20;

/// Returns the bytes that it keeps.
Result<size_t> add_state_page(kafka::LinkStateResponse page, SourceState& state) {
  TRY(check_source(page.error));
  TRY(add_link_image(page.image, state.image));
  state.users_refusal = page.users_refusal;
  state.quotas_refusal = page.quotas_refusal;
  std::map<TopicId, std::string> names;
  for (const store::TopicPoint& topic : state.image.topics) names[topic.id] = topic.name;
  size_t bytes = page.image.size();
  for (auto& one : page.queues) {
    SourceState::Queue& queue = state.queues[one.name] = {one.problem, one.has_configs};
    for (auto& partition : one.partitions) {
      const auto name = names.find({partition.topic});
      if (name == names.end() || partition.index < 0)
        return Error{Code::kCorruption, "a queue of the source names an unknown partition"};
      bytes += sizeof partition + partition.delivery.size();
      queue.deliveries[{name->second, partition.index}] = std::move(partition.delivery);
    }
  }
  return bytes;
}

}  // namespace

Async<ServedState> probe_link_state(SourceClient& client, SharedView view,
                                    const std::set<std::string>& topics) {
  constexpr size_t kTopicsAsked = 10;  // its user may not describe the configs of some
  if (!is_strandlog_cluster(view->cluster)) co_return ServedState::kNothing;
  std::vector<std::string> names;
  for (const auto& [name, topic] : view->topics) {
    if (names.size() < kTopicsAsked && !topic.is_internal &&
        (topics.empty() || topics.contains(name)))
      names.push_back(name);
  }
  const std::vector<std::string> keys{kLinkServesState, kLinkServesCuts};
  AWAIT_ASSIGN(const SourceConfigs configs, describe_source_topics(client, names, keys));
  Result<void> failure;
  for (const auto& [name, topic] : configs) {
    failure = check_source(topic.error);
    if (!failure.ok()) continue;
    if (config_at_source(topic, kLinkServesState) != "true") co_return ServedState::kNothing;
    client.state_version = config_at_source(topic, kLinkServesCuts) == "true" ? 1 : 0;
    co_return client.state_version > 0 ? ServedState::kCuts : ServedState::kState;
  }
  CO_TRY(failure);
  co_return ServedState::kNothing;
}

Async<SourceState> read_source_state(SourceClient& client, kafka::LinkStateRequest request) {
  SourceState state;
  for (size_t bytes = 0; bytes <= kMaxSourceStateBytes && state.queues.size() <= kMaxQueues;) {
    AWAIT_ASSIGN(auto page, client.call_private(request));
    const bool has_more = page.has_more;
    if (has_more && (page.queues.empty() || page.queues.back().name <= request.after_queue))
      co_return Error{Code::kBusy, "the source has returned an empty page of its state"};
    if (has_more) request.after_queue = page.queues.back().name;
    CO_ASSIGN(const size_t added, add_state_page(std::move(page), state));
    if (!has_more) co_return state;
    bytes += added;
  }
  co_return Error{Code::kTooLarge,
                  "the source has more than 4000 queues, or 256 MiB of their state"};
}

}  // namespace strandlog::broker
