// What all commands that write users' records have in common.
#pragma once

#include "base/option_types.h"
#include "base/record_batch.h"
#include "strandlog/producer.h"

namespace strandlog::tools {

/// It takes the largest record that any topic allows, and leaves the decision to the leader.
inline client::ProducerConfig config_for_any_record() {
  client::ProducerConfig config;
  config.buffer_memory = config.max_message_bytes = kMaxBatchBytes;
  return config;
}

/// "1000/s" or "1000".
inline Result<double> parse_rate(std::string text) {
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  const auto rate = parse_bytes(text);
  if (!rate || *rate < 1)
    return Error{Code::kInvalidArgument, "--rate is \"" + text + "\", expected N/s, at least 1/s"};
  return static_cast<double>(*rate);
}

}  // namespace strandlog::tools
