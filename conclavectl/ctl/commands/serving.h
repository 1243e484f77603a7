// The options and messages that the console and gateway commands share.
#pragma once

#include <string>
#include <vector>

#include "ctl/cli/arguments.h"
#include "serve/http_server.h"

namespace ctl {

serve::Address read_listen_address(const Arguments& arguments, const std::string& option);
serve::ListenOptions read_listen_options(const Arguments& arguments);     // --listen, --tls-cert and --tls-key
std::vector<std::string> read_allowed_hosts(const Arguments& arguments);  // --allow-host and the host of --listen

void warn_if_exposed(const serve::HttpServer& server, const std::string& name);
void log_with_time(const std::string& line);

}  // namespace ctl
