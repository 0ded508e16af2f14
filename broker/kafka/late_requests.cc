#include "broker/kafka/late_requests.h"

#include <algorithm>

namespace strandlog::broker {

void LateRequests::on_elected(uint32_t coordinator_log) {
  unknown_in_log_[coordinator_log] = last_connection_;
  std::erase_if(senders_,
                [&](const auto& entry) { return entry.first.coordinator_log == coordinator_log; });
}

LateRequests::Connections& LateRequests::connections_of(const Sender& sender) {
  if (senders_.size() >= kMaxSenders && !senders_.contains(sender)) {
    senders_.clear();
    unknown_everywhere_ = last_connection_;
  }
  return senders_[sender];
}

void LateRequests::expect(const Sender& sender, uint64_t connection) {
  Connections& known = connections_of(sender);
  if (connection >= known.newest) known = {connection, connection};
}

bool LateRequests::admit(const Sender& sender, uint64_t connection) {
  Connections& known = connections_of(sender);
  const uint64_t newest =
      std::max({known.newest, unknown_in_log_[sender.coordinator_log], unknown_everywhere_});
  if (connection > newest || connection == known.trusted || connection == known.refused) {
    known = {std::max(known.newest, connection), connection};
    return true;
  }
  known.refused = connection;
  return false;
}

}  // namespace strandlog::broker
