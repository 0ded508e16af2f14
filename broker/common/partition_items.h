// The list of partitions in a request or response, whatever the message calls it.
#pragma once

#include "wire/client_messages.h"

namespace strandlog::broker {

template <class Message>
auto items_of(Message& message) -> decltype((message.items)) {
  return message.items;
}
inline auto& items_of(wire::WriteMarkersRequest& request) { return request.partitions; }
inline auto& items_of(wire::LinkStepRequest& request) { return request.partitions; }
inline auto& items_of(wire::LinkStepAnswer& answer) { return answer.reports; }

template <class Message>
using ItemsOf = std::remove_cvref_t<decltype(items_of(std::declval<Message&>()))>;

inline const wire::TopicPartition& where_of_item(const wire::TopicPartition& item) { return item; }
const wire::TopicPartition& where_of_item(const auto& item) { return item.where; }

std::optional<wire::WireError> error_of_item(const auto& item) { return item.error; }
void set_item_error(auto& item, const std::optional<wire::WireError>& error) { item.error = error; }

// A report has only a text, and its own problems are no reason for a retry.
inline std::optional<wire::WireError> error_of_item(const wire::CopyReport& /*report*/) {
  return {};
}
inline void set_item_error(wire::CopyReport& report, const std::optional<wire::WireError>& error) {
  if (error) report.problem = error->text;
}

}  // namespace strandlog::broker
