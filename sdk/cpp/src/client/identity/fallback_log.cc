#include "client/identity/fallback_log.h"

#include <atomic>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "client/batch/messages.h"
#include "client/calls/waits.h"
#include "client/core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr int kStatusOfUnknownRoute = 404;

// etcd 3.4 responds in plain text, which the error quotes.
bool may_come_from_etcd(const Error& refusal) {
  if (refusal.detail.http_status == 0) return refusal.code == Code::kUnimplemented;
  return refusal.detail.http_status == kStatusOfUnknownRoute && refusal.message.ends_with("\"Not Found \"");
}

void write_fallback_line(Core& core, LogLevel level, const Error& refusal) {
  core.log(level, refusal.endpoint + " does not offer exactly-once writes (" + refusal.message +
                      "); using the fallback, in which a write whose response is lost has an unknown outcome");
}

// Conclave reports one of etcd's versions, but only Conclave accepts a batch.
Task<void> identify_server_and_log(Core& core, Error refusal) {
  const auto is_conclave = std::make_shared<std::atomic<bool>>(false);
  std::stop_source responded;
  HttpDone done = [is_conclave, responded](const HttpReply& reply) mutable {
    *is_conclave = batch_responses(reply, 0).has_value();
    responded.request_stop();
  };
  Endpoints& endpoints = core.endpoints();
  const auto batch = endpoints.member(endpoints.choose(0))->post(method::kBatch, "{}", false, std::move(done));
  (void)co_await wait_for(core, responded.get_token(), Limit(after(core.step_timeout())));
  batch->cancel();
  write_fallback_line(core, *is_conclave ? LogLevel::kWarning : LogLevel::kInfo, refusal);
}

}  // namespace

// Any other refusal comes from Conclave, or from a proxy that may hide it.
void log_fallback(Core& core, const Error& refusal) {
  if (!may_come_from_etcd(refusal)) return write_fallback_line(core, LogLevel::kWarning, refusal);
  core.spawn(identify_server_and_log(core, refusal));
}

}  // namespace conclave::inline v1::internal
