// What all commands that write users' records have in common.
#pragma once

#include "base/record_batch.h"
#include "strandlog/producer.h"

namespace strandlog::tools {

/// It takes the largest record that any topic allows, and leaves the decision to the leader.
inline client::ProducerConfig config_for_any_record() {
  client::ProducerConfig config;
  config.buffer_memory = config.max_message_bytes = kMaxBatchBytes;
  return config;
}

}  // namespace strandlog::tools
