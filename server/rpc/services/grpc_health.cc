// gRPC's health service. Only the server as a whole has a status, and it serves as long as it answers, as etcd's does:
// who wants to know whether there is a leader asks /readyz.
#include "api/health.pb.h"
#include "rpc/services/context.h"

namespace rpc {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

void check_health(http::UnaryCall call) {
  if (!call.take<HealthCheckRequest>()->service().empty()) return call.reply.fail(Code::kNotFound, "unknown service");
  HealthCheckResponse response;
  response.set_status(HealthCheckResponse::SERVING);
  call.reply.send_now(response);
}

// Says it once and goes on until one side ends: nothing changes before.
class HealthWatch final : public http::StreamHandler {
 public:
  void on_message(http::MessagePtr request) override {
    const bool known = static_cast<const HealthCheckRequest&>(*request).service().empty();
    response_.set_status(known ? HealthCheckResponse::SERVING : HealthCheckResponse::SERVICE_UNKNOWN);
    has_response_ = true;
  }
  void on_half_close() override {}
  void pull(http::Sink& sink) override {
    if (!std::exchange(has_response_, false)) return;
    sink.send(response_);
  }

 private:
  HealthCheckResponse response_;
  bool has_response_ = false;
};

}  // namespace

void add_grpc_health(http::Router& router) {
  router.unary({.name = "/grpc.health.v1.Health/Check",
                .paths = {},
                .request = &HealthCheckRequest::default_instance(),
                .handler = check_health});
  router.stream({.name = "/grpc.health.v1.Health/Watch",
                 .paths = {},
                 .request = &HealthCheckRequest::default_instance(),
                 .open = [](const http::StreamStart&) -> Result<std::unique_ptr<http::StreamHandler>> {
                   return std::make_unique<HealthWatch>();
                 },
                 .single_request = true});
}

}  // namespace rpc
