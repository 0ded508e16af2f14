// Error conversion: the project's errors as the public API shows them.
#pragma once

#include <string>

#include "base/result.h"
#include "strandlog/client.h"
#include "strandlog/result.h"
#include "wire/messages.h"

namespace strandlog::client {

/// The same number; every code of one enum exists in the other.
Code public_code(strandlog::Code code);
strandlog::Code base_code(Code code);

/// An error of the public API; retry follows from the code. Control characters in the text, of a
/// topic's name or a broker's words, are shown as \xNN: error texts go to terminals.
Error public_error(strandlog::Code code, std::string text, Written written = Written::kNo);
Error public_error(const strandlog::Error& error, Written written = Written::kNo);
/// `where` says who answered, in the text.
Error public_error(const wire::WireError& error, const std::string& where);

/// Whether another broker may answer what this one refused: also one that belongs to another
/// cluster by now, where metadata still names a leader.
inline bool may_be_asked_again(const Error& error) {
  return error.retry == Retry::kSafe || error.code == Code::kWrongIdentity;
}

/// "orders/0"
inline std::string partition_text(const TopicPartition& where) {
  return where.topic + "/" + std::to_string(where.partition);
}

/// kNotFound.
Error no_topic(const std::string& name);
/// The same, unless the response has the topic with kDenied.
Error no_topic(const std::string& name, const wire::MetadataAnswer& answer);
/// The same: another topic has its name by now.
Error topic_replaced(const std::string& name);
/// The same: the topic has `partitions`, none with this number.
Error no_partition(const std::string& name, size_t partitions, int64_t number);

/// kDenied, for a user who may not see the topic of the groups.
Error no_key_index(const std::string& topic);
Error no_group_permission();

/// True when a broker that answers a produce request with `code` has certainly not appended it.
/// A broker that appended and then stepped down answers stale, one without a majority timeout.
bool certainly_not_written(strandlog::Code code);

/// Why a broker gives nothing of the partition.
Error no_copy(const TopicPartition& where, const std::string& address);

}  // namespace strandlog::client
