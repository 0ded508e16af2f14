#include "broker/operations/catalog_changes.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kSpreadMs = 2000, kOwnApplyMs = 4000;

// The change is committed, so a broker that lags or does not respond is no error. Nor must the
// caller's router give up on it.
Async<> await_other_brokers(const Router& callers, Index index) {
  const Router router = callers.as(Principal::broker());
  const Time deadline = router.now().plus_ms(kSpreadMs);
  std::vector<BrokerId> brokers;
  for (const auto& [id, broker] : router.catalog().brokers()) brokers.push_back(id);
  for (bool may_retry = true; may_retry && !brokers.empty() && router.now() < deadline;) {
    Router::Call call{brokers.back(), wire::MetadataRequest{}};
    call.deadline_ms =
        static_cast<uint32_t>(std::max<int64_t>(deadline.us - router.now().us, 0) / 1000);
    auto asking = answer_of<wire::MetadataAnswer>(router.call_broker(std::move(call)));
    const auto known = co_await asking;
    if (!known.ok() || known->catalog_index >= index.value) {
      brokers.pop_back();
    } else {
      may_retry = co_await router.pause(deadline);
    }
  }
  co_return {};
}

}  // namespace

Async<Index> change_catalog(const Router& router, wire::RequestBody request, RouteLimits limits) {
  limits.is_repeatable = false;
  auto changing = router.call_leader(kCatalogPartition, {{}, std::move(request)}, limits);
  const Router::Response response = co_await changing;
  if (response.error) co_return to_error(*response.error);
  const auto* created = std::get_if<wire::CreateTopicAnswer>(&response.answer);
  const auto* done = std::get_if<wire::DoneAnswer>(&response.answer);
  if (!created && !done) co_return Error{Code::kInternal, "a response does not fit its request"};
  const Index index{created ? created->catalog_index : done->catalog_index};
  auto applying = router.wait_for_catalog(index, std::min(limits.timeout_ms, kOwnApplyMs));
  AWAIT_TRY(await_other_brokers(router, index));
  (void)(co_await applying).ok();
  co_return index;
}

}  // namespace strandlog::broker
