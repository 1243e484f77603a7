// Times unary calls: latency histograms, a warning for a slow call that says where the time went, and a debug line for
// every call. It must outlive all replies.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/log_limit.h"
#include "base/world.h"
#include "http/router/handler.h"
#include "member/runtime/activity.h"
#include "metrics/registry.h"

class RequestTimer final : public http::Interceptor {
 public:
  struct Options {
    std::chrono::nanoseconds slow_from{};
    bool extensive = false;  // a histogram for every method
  };
  RequestTimer(Clock& clock, const member::Activity& activity, metrics::Registry& registry, Options options)
      : clock_(clock), activity_(activity), registry_(registry), options_(options) {}

  http::UnaryHandler wrap(const std::string& method, http::UnaryHandler handler) override;
  http::StreamOpener wrap(const std::string& method, http::StreamOpener open) override;

 private:
  struct Method;
  class TimedReply;
  const Method* add_method(const std::string& method, const char* enclosed_write);

  Clock& clock_;
  const member::Activity& activity_;
  metrics::Registry& registry_;
  const Options options_;
  LogLimit log_limit_{10, std::chrono::seconds(1)};
  std::vector<std::shared_ptr<const Method>> methods_;
};
