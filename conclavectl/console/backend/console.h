// The web console: serves the embedded application and its JSON routes over the SDK.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/client.h"
#include "console/backend/api.h"
#include "console/backend/sessions.h"
#include "serve/http_server.h"

namespace console {

struct ConsoleOptions {
  serve::ListenOptions listen = {};
  conclave::ClientOptions client = {};  // without a user
  std::vector<std::string> allowed_hosts = {};
  std::vector<std::string> lock_prefixes = {};
  std::string registry_prefix = "/services/";  // with its final slash
  bool read_only = false;
  std::string version = {};
  OverviewFactory open_overview = nullptr;
  UsageScanner scan_usage = nullptr;
  std::function<Json()> outage = nullptr;  // returns null while the cluster has a leader; must not block
  std::function<void(const std::string& line)> log = nullptr;  // logins and changes; called from any thread
};

// False if the program was built without the web application.
bool is_available();

// Serves requests from construction to destruction.
class Console {
 public:
  explicit Console(ConsoleOptions options);  // throws std::runtime_error if it cannot listen

  const serve::HttpServer& server() const { return server_; }

 private:
  bool uses_tls() const { return options_.listen.tls.has_value(); }
  void admit_large_body(const HttpRequest& request);
  HttpResponse handle(const HttpRequest& request);
  HttpResponse handle_api(const HttpRequest& request);
  HttpResponse run_route(const HttpRequest& request, const Route& route, const Parameters& parameters);
  HttpResponse log_in(const HttpRequest& request, const Parameters& parameters);
  HttpResponse describe_session(const std::string& user, bool login_required) const;

  const ConsoleOptions options_;
  const std::vector<Route> routes_;
  Sessions sessions_;
  serve::HttpServer server_;  // last, because its threads use the other members
};

}  // namespace console
