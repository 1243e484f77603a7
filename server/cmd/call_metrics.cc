#include "cmd/call_metrics.h"

#include <string>

#include "base/code_name.h"

namespace {

static_assert(std::size(kCodeNames) == http::kCallCodes);

std::vector<metrics::Label> labels_of(const http::Router::Endpoint& method) {
  const std::string& name = method.unary != nullptr ? method.unary->name : method.stream->name;
  const size_t slash = name.rfind('/');
  const char* type = method.unary != nullptr         ? "unary"
                     : method.stream->single_request ? "server_stream"
                                                     : "bidi_stream";
  return {{"grpc_method", name.substr(slash + 1)}, {"grpc_service", name.substr(1, slash - 1)}, {"grpc_type", type}};
}

}  // namespace

void add_call_metrics(metrics::Registry& registry, const http::Router& router, const http::Server& server) {
  for (const http::Router::Endpoint* method : router.methods()) {
    const auto add = [&](const char* metric, const char* help, size_t event, std::vector<metrics::Label> labels) {
      registry.counter_from(
          metric, help, [&server, method, event] { return static_cast<double>(server.calls(*method, event)); },
          std::move(labels));
    };
    const auto labels = labels_of(*method);
    add("grpc_server_started_total", "Total number of RPCs started on the server.", http::kCallStarted, labels);
    add("grpc_server_msg_received_total", "Total number of RPC stream messages received on the server.",
        http::kCallReceived, labels);
    add("grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server.", http::kCallSent,
        labels);
    for (size_t code = 0; code < http::kCallCodes; ++code) {
      std::vector<metrics::Label> with_code = {{"grpc_code", kCodeNames[code]}};
      with_code.insert(with_code.end(), labels.begin(), labels.end());
      add("grpc_server_handled_total",
          "Total number of RPCs completed on the server, regardless of success or failure.", http::kCallHandled + code,
          std::move(with_code));
    }
  }
  for (const bool unary : {true, false}) {
    const auto started = [&server, unary, methods = router.methods()] {
      uint64_t calls = 0;
      for (const auto* method : methods)
        calls += (method->unary != nullptr) == unary ? server.calls(*method, http::kCallStarted) : 0;
      return static_cast<double>(calls);
    };
    registry.counter_from("etcd_server_client_requests_total", "Unary requests and streams that clients have started.",
                          started, {{"type", unary ? "unary" : "stream"}});
  }
  const clients::Ledger& ledger = server.ledger();
  for (const auto& [resource, pool] : {std::pair{"connections", &ledger.connections()},
                                       {"streams", &ledger.streams(clients::kOrdinaryStream)},
                                       {"keepalive_streams", &ledger.streams(clients::kKeepaliveStream)}}) {
    registry.counter_from("conclave_client_refusals_total",
                          "Connections and streams that were refused near their limit.",
                          [pool = pool] { return static_cast<double>(pool->refusals()); }, {{"resource", resource}});
  }
  registry.counter_from("etcd_network_client_grpc_received_bytes_total",
                        "The total number of bytes received from grpc clients.",
                        [&server] { return static_cast<double>(server.counters().bytes_received); });
  registry.counter_from("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.",
                        [&server] { return static_cast<double>(server.counters().bytes_sent); });
}
