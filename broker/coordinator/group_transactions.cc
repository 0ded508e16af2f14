// Groups: what transactions need from the logs of __groups.
#include "broker/coordinator/groups.h"

namespace strandlog::broker {

void Groups::handle(const ReplyTo& to, const wire::WriteMarkersRequest& request) {
  const Led led = locate(to, request.group);
  if (!led.partition) return;
  const auto proposed = propose(*led.replica, request);
  if (!proposed.ok()) return to.fail(proposed.error().code, proposed.error().text);
  led.partition->pending[*proposed] = to;
}

std::optional<Groups::LedLog> Groups::led_log(const std::variant<std::string, uint32_t>& which,
                                              wire::WireError& error) {
  const Led led = std::visit([&](const auto& key) { return find(key, error); }, which);
  if (!led.partition) return std::nullopt;
  return LedLog{led.replica->spec.uid, led.replica->group->term(),
                &led.partition->log.table().transactions()};
}

std::vector<Groups::LedLog> Groups::led_logs() {
  std::vector<LedLog> logs;
  for (const auto& [uid, partition] : partitions_) {
    const Replica* replica = replicas_.find(uid);
    if (replica != nullptr && replica->leads() && partition->log.is_loaded(*replica))
      logs.push_back({uid, replica->group->term(), &partition->log.table().transactions()});
  }
  return logs;
}

Result<void> Groups::append(const LedLog& log, const wire::TransactionState& state,
                            std::function<void(bool)> done) {
  ASSIGN(const Index index, propose(*replicas_.find(log.uid), state));
  partitions_.at(log.uid)->appended[index] = std::move(done);
  return {};
}

}  // namespace strandlog::broker
