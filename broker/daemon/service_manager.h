// Notifications to systemd, for a unit with Type=notify.
#pragma once

#include <string_view>

namespace strandlog::broker {

/// Sends lines such as "READY=1" to $NOTIFY_SOCKET. Does nothing if that is not set. Never blocks.
void notify_service_manager(std::string_view message);

}  // namespace strandlog::broker
