// AdminCore: links.
#include "client/admin/admin_core.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr int64_t kSourceRequestMs = 60'000;

LinkDescription::Topic describe_linked(const wire::LinkedTopic& topic) {
  return {topic.name,
          topic.partitions,
          topic.lag < 0 ? std::nullopt : std::optional<uint64_t>(topic.lag),
          topic.lag_ms,
          topic.bytes,
          topic.is_size_partial};
}

}  // namespace

Result<std::vector<LinkDescription>> AdminCore::links(wire::LinkRequest request) {
  // The long wait is for the source, and not for a cluster that cannot be reached.
  if (const auto cluster = metadata({}); !cluster.ok()) return cluster.error();
  using enum wire::LinkRequest::Action;
  const bool asks_source =
      request.action == kCreate || request.action == kReverse || request.action == kPromote;
  const int64_t timeout_ms = std::max(timeouts_.request_ms, asks_source ? kSourceRequestMs : 0);
  const auto answer =
      body_of<wire::LinkAnswer>(port_.ask_any(std::move(request), timeout_ms, timeout_ms));
  if (!answer.ok()) return answer.error();
  std::vector<LinkDescription> all;
  for (const wire::LinkStatus& link : answer->links) {
    const wire::LinkVerification& check = link.verification;
    all.push_back(
        {link.name,
         link.source,
         link.state,
         describe_linked(link.total),
         {},
         link.groups,
         link.notes,
         link.problems,
         link.waits,
         {check.id, check.is_complete, check.partitions, check.records, check.differences}});
    if (link.progress_age_ms >= 0) all.back().progress_age_ms = link.progress_age_ms;
    for (const wire::LinkedTopic& topic : link.topics)
      all.back().topics.push_back(describe_linked(topic));
  }
  return all;
}

Result<LinkDescription> AdminCore::link(wire::LinkRequest request) {
  if (request.name.empty())
    return public_error(strandlog::Code::kInvalidArgument, "a link's name cannot be empty");
  auto all = links(std::move(request));
  if (!all.ok()) return all.error();
  if (all->size() != 1)
    return public_error(strandlog::Code::kInternal, "the response does not describe one link");
  return std::move(all->front());
}

}  // namespace strandlog::client
