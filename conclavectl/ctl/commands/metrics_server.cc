#include "ctl/commands/metrics_server.h"

#include "ctl/output/text.h"

namespace ctl {

std::unique_ptr<serve::HttpServer> serve_client_metrics(const Arguments& arguments, const conclave::Client& client) {
  if (!arguments.given("metrics-listen")) return nullptr;
  const auto handle = [client](const serve::Exchange& exchange) {
    if (exchange.request().path != "/metrics") return exchange.respond({.status = 404, .body = "see /metrics\n"});
    exchange.respond(
        {.headers = {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}}, .body = client.metrics()});
  };
  auto server = std::make_unique<serve::HttpServer>(
      serve::ListenOptions{.address = read_listen_address(arguments, "metrics-listen")},
      serve::HttpServer::Handler{.connections_max = 64,
                                 .header_bytes_max = serve::kSmallBodyBytesMax,
                                 .idle_max = std::chrono::seconds(30),
                                 .handle = handle});
  print_diagnostic("conclavectl: the metrics are at " + server->url() + "/metrics");
  return server;
}

}  // namespace ctl
