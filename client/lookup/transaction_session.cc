#include "client/lookup/transaction_session.h"

#include "client/lookup/coordinator.h"
#include "client/rpc/error.h"

namespace strandlog::client {

Result<wire::TransactionAnswer> TransactionSession::ask(Port& port,
                                                        wire::TransactionRequest::Action action,
                                                        int64_t timeout_ms) {
  const wire::TransactionRequest request{
      action,    config_.transactional_id,
      producer_, epoch_,
      number_,   static_cast<uint32_t>(config_.transaction_timeout.count())};
  auto answer =
      ask_coordinator(port, config_.transactional_id, request, timeout_ms, true, &coordinator_);
  if (!answer.ok()) return answer.error();
  if (const auto* body = std::get_if<wire::TransactionAnswer>(&*answer)) return *body;
  return public_error(strandlog::Code::kInternal, "the response does not match the request");
}

Result<void> TransactionSession::raise_epoch(Port& port, int64_t timeout_ms) {
  const auto answer = ask(port, wire::TransactionRequest::Action::kInit, timeout_ms);
  if (!answer.ok()) return answer.error();
  producer_ = answer->producer;
  epoch_ = answer->epoch;
  number_ = 0;
  return {};
}

Result<void> TransactionSession::send_offsets(Port& port,
                                              std::vector<wire::CommittedOffset> offsets,
                                              const GroupMetadata& group, int64_t timeout_ms) {
  if (offsets.size() > max_pending_offsets(group.offset_metadata))
    return public_error(strandlog::Code::kTooLarge,
                        "a transaction can commit at most " +
                            std::to_string(max_pending_offsets(group.offset_metadata)) +
                            " offsets with this metadata for one group, not " +
                            std::to_string(offsets.size()));
  const wire::CommitOffsetsRequest request{{.group = group.group,
                                            .member = group.member,
                                            .items = std::move(offsets),
                                            .generation = group.generation,
                                            .transactional_id = config_.transactional_id,
                                            .producer = producer_,
                                            .epoch = epoch_,
                                            .transaction = number_}};
  const auto answer =
      ask_coordinator(port, group.group, request, timeout_ms, true, &group_coordinator_);
  if (!answer.ok()) {
    Error why = answer.error();
    if (why.code == Code::kUnknownProducer) why.code = Code::kFenced;
    return why;
  }
  const auto* committed = std::get_if<wire::CommitOffsetsAnswer>(&*answer);
  if (committed != nullptr && committed->refused.empty()) return {};
  return public_error(strandlog::Code::kFenced,
                      "some partitions now belong to another member of group \"" + group.group +
                          "\", or the transaction has ended: abort it");
}

Result<void> TransactionSession::commit(Port& port, int64_t timeout_ms) {
  const auto answer = ask(port, wire::TransactionRequest::Action::kCommit, timeout_ms);
  if (answer.ok()) return {};
  return answer.error();
}

}  // namespace strandlog::client
