// What Client::state() says and on_state is told. Members that failed are asked again every few seconds until they
// answer, and a silent member is pinged, so that the state is true also while nobody calls. Safe from all threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "client/probes.h"
#include "conclave/client.h"
#include "runtime/callbacks.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

class Core;

inline constexpr const char* kStoppedResponding = "the member stopped responding";

class Connection {
 public:
  using OnState = std::function<void(ConnectionState, const std::string& why)>;

  Connection(Core& core, OnState on_state, std::unique_ptr<CallbackQueue> queue)
      : core_(core), on_state_(std::move(on_state)), queue_(std::move(queue)) {}

  void start();  // with a listener the members are asked at once
  // Probes the members in the background, once, unless a member has responded to the client before.
  void connect();
  ConnectionState state() const;
  void changed();  // something that state() looks at
  // An attempt that began at `sent_at` was abandoned without a response, at a time that its caller chose. That is no
  // failure, so the member is probed unless it responds to another call. Does not block.
  void unanswered(std::size_t member, TimePoint sent_at);
  // An attempt that began at `since` is silent. Probes its member, marks it as failed if it is, and passes the finding
  // on. A probe would need a new connection too, so the handshake of an attempt that is not `sent` takes its place.
  void suspect(std::size_t member, TimePoint since, bool sent, BootClock::duration timeout, const Probes::Then& then);
  // While a view hands out a copy from disk it holds one of these.
  std::shared_ptr<void> serving_from_cache();
  void end();  // nobody is told any more

 private:
  void tell();
  std::string why(ConnectionState state) const;
  void look_later();
  void look_at(std::size_t member, bool again = false);
  void probe_if_silent(std::size_t member, TimePoint since);
  void monitor();  // timer thread
  void on_ping(std::size_t member, Probes::Finding pinged);
  void log_dns_problem(std::size_t member);

  Core& core_;
  const OnState on_state_;
  const std::unique_ptr<CallbackQueue> queue_;
  ConnectionState told_ = ConnectionState::kConnecting;  // by the queue only
  std::atomic<int> cached_views_{0};
  std::atomic<bool> connect_called_{false};
  std::atomic<bool> looking_{false};             // a timer is set
  std::atomic<std::uint64_t> probe_planned_{0};  // endpoints
  TimePoint next_dns_warning_{};                 // timer thread only
};

}  // namespace conclave::inline v1::internal
