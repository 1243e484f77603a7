// Readiness notification for systemd units of Type=notify.
#pragma once

#include <string_view>

// Sends `state`, such as "READY=1", to the socket named by NOTIFY_SOCKET. Does nothing if that is not set; logs a
// failure.
void notify_service_manager(std::string_view state);
