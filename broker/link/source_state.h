// Reads the state of a Strandlog source through the private request LinkState.
#pragma once

#include "broker/link/source_client.h"
#include "broker/state/state_image.h"

namespace strandlog::broker {

struct SourceState {
  struct Queue {
    std::optional<std::string> problem;  ///< why it has no deliveries
    bool has_configs = false;
    std::map<SourcePartition, std::string> deliveries = {};  ///< see import_delivery()
  };

  StateImage image;
  std::map<std::string, Queue> queues = {};
  std::optional<std::string> users_refusal = {}, quotas_refusal = {};
};

enum class ServedState { kNothing, kState, kCuts };
/// What the source's LinkState offers. It asks about one of `topics`, or else about any topic.
Async<ServedState> probe_link_state(SourceClient& client, SharedView view,
                                    const std::set<std::string>& topics);

/// All pages. A request for users is sent only over TLS with a verified host name.
Async<SourceState> read_source_state(SourceClient& client, kafka::LinkStateRequest request);

}  // namespace strandlog::broker
