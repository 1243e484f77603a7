// Serves a client's metrics, for the commands that run beside a program.
#pragma once

#include <memory>

#include "conclave/client.h"
#include "ctl/commands/serving.h"

namespace ctl {

// Starts a server for GET /metrics at the address of --metrics-listen, or returns null without that option.
std::unique_ptr<serve::HttpServer> serve_client_metrics(const Arguments& arguments, const conclave::Client& client);

}  // namespace ctl
