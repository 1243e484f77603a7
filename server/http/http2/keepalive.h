// The HTTP/2 ping rules of one connection (--grpc-keepalive-*), modelled on gRPC's.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "http/io/server_options.h"

namespace http {

class Keepalive {
 public:
  using Time = std::chrono::steady_clock::time_point;
  enum class Action : uint8_t { kNone, kPing, kClose };

  explicit Keepalive(const KeepaliveOptions& options) : options_(options) {}

  void on_activity() { active_ = true; }  // the client is known to be alive

  // Called periodically; the period limits the precision.
  Action check(Time now) {
    if (options_.interval.count() == 0 || options_.timeout.count() == 0) return Action::kNone;
    if (std::exchange(active_, false)) {
      pinged_ = false;
      since_ = now;
    }
    if (now - since_ < (pinged_ ? options_.timeout : options_.interval)) return Action::kNone;
    since_ = now;
    return std::exchange(pinged_, true) ? Action::kClose : Action::kPing;
  }

  // Clients ping after receiving data to estimate the bandwidth, so a response clears the count.
  void on_response_sent() {
    last_ping_.reset();
    early_pings_ = 0;
  }
  void on_client_ping(Time now) {
    if (last_ping_ && now - *last_ping_ < options_.client_interval_min && !too_many_pings()) ++early_pings_;
    last_ping_ = now;
  }
  bool too_many_pings() const { return early_pings_ > kEarlyPingsMax; }

 private:
  static constexpr uint8_t kEarlyPingsMax = 2;

  const KeepaliveOptions& options_;
  Time since_;  // the last activity, or the unanswered ping
  std::optional<Time> last_ping_;
  bool active_ = true;
  bool pinged_ = false;
  uint8_t early_pings_ = 0;
};

}  // namespace http
