#include "broker/view/task_context.h"

namespace strandlog::broker {

Replica* TaskContext::led(Uid uid, Term term) const {
  Replica* replica = replicas.find(uid);
  const bool leads = replica && replica->leads() && replica->group->term() == term;
  return leads && !replica->stored->fault ? replica : nullptr;
}

Async<> TaskContext::until(std::function<bool()> condition, Time deadline) {
  Scheduler::Until wait(scheduler, [&] { return turn.now >= deadline || condition(); });
  co_await wait;
  if (!condition()) co_return Error{Code::kTimeout, "a step took too long"};
  co_return {};
}

Async<> TaskContext::pause(int64_t ms) {
  Scheduler::Pending<bool> timer(scheduler, Time{turn.now.plus_ms(ms).us + 1});
  co_await timer;
  co_return {};
}

const Replica* TaskContext::led_catalog() const {
  const CatalogPartition* own = catalog.partition(kCatalogPartition);
  const Replica* replica = own ? replicas.find(own->group) : nullptr;
  const bool is_ready = replica && replica->leads() && replica->group->committed_in_term() &&
                        catalog.applied() >= replica->commit;
  return is_ready ? replica : nullptr;
}

Result<void> TaskContext::room_to_append(const Replica& leader, uint64_t bytes) const {
  TRY(store.room_for(bytes));
  TRY(health.majority_has_room(leader, bytes));
  if (store.full()) return Error{Code::kBusy, {}};
  return replicas.room_for_more(leader);
}

Async<InternalClient::Response> TaskContext::exchange(InternalClient::Call request) {
  auto calling = router.call_broker(std::move(request));
  InternalClient::Response response = co_await calling;
  if (response.error) co_return to_error(*response.error);
  co_return response;
}

Async<wire::AnswerBody> TaskContext::call(wire::RequestBody body, BrokerId broker) {
  AWAIT_ASSIGN(InternalClient::Response response, exchange({broker, std::move(body)}));
  co_return std::move(response.answer);
}

Async<> TaskContext::confirm_leaderships(std::vector<wire::TopicPartition> partitions) {
  wire::ListOffsetsRequest request;
  for (const wire::TopicPartition& where : partitions) request.items.push_back({where});
  AWAIT_ASSIGN(const wire::AnswerBody answer, call(std::move(request)));
  for (const auto& item : std::get<wire::ListOffsetsAnswer>(answer).items) {
    if (item.error) co_return to_error(*item.error);
  }
  co_return {};
}

Async<wire::AnswerBody> TaskContext::call_coordinator(std::string name, wire::RequestBody body) {
  auto calling = router.call_coordinator(name, std::move(body));
  InternalClient::Response response = co_await calling;
  if (response.error) co_return to_error(*response.error);
  co_return std::move(response.answer);
}

void Serving::respond(std::list<Serving>& all) {
  for (Serving& one : all) {
    if (!one.task.is_done()) continue;
    if (auto answer = one.task.take(); answer.ok()) {
      one.to.answer(std::move(*answer));
    } else {
      one.to.fail(answer.error().code, answer.error().text);
    }
  }
  all.remove_if([](const Serving& one) { return one.task.is_done(); });
}

}  // namespace strandlog::broker
