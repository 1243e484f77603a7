// Whether a member that keeps a call waiting still answers at all, and whether it knows a leader. One question at a
// time for each member, whoever wants to know. Safe from all threads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "client/members/endpoints.h"
#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class Login;

class Probes : public std::enable_shared_from_this<Probes> {
 public:
  enum class Finding : std::uint8_t {
    kAnswers,
    kNoLeader,    // answers, but is cut off from the others or waits for an election
    kProxyReply,  // the response does not come from a member
    kSilent,      // no answer within `limit`, or no connection
  };
  using Then = std::function<void(Finding)>;
  static std::string_view describe(Finding finding);  // for the log

  // All must live until end() has returned. `login` may be null.
  Probes(Endpoints& endpoints, Loop& loop, Login* login)
      : endpoints_(endpoints), loop_(loop), login_(login), members_(2 * kEndpointsMax) {}

  // `then` runs once, on a transport or the timer thread; perhaps at once. Not after end().
  void ask(std::size_t member, std::chrono::milliseconds limit, Then then);
  // The same with a request that needs no login and is never audited. kNoLeader also stands for other ill health.
  void ping(std::size_t member, std::chrono::milliseconds limit, Then then);
  bool leads(std::size_t member) const { return (leaders_ & endpoint_bit(member)) != 0; }  // by its last status
  void end();

 private:
  struct Question {
    std::uint64_t number = 0;
    std::vector<Then> waiting;  // empty: there is no question
    std::shared_ptr<Exchange> exchange;
  };
  Finding finding_of(std::size_t member, const HttpReply& reply, TimePoint sent_at);
  void send(std::size_t member, bool ping, std::chrono::milliseconds limit, Then then);
  void answer(std::size_t slot, std::uint64_t number, Finding finding);
  void expire(std::size_t slot, std::uint64_t number, TimePoint latest);
  void bypass_login(std::size_t member, std::uint64_t number);
  void keep(std::size_t slot, std::uint64_t number, std::shared_ptr<Exchange> exchange);

  Endpoints& endpoints_;
  Loop& loop_;
  Login* const login_;
  std::atomic<std::uint64_t> leaders_{0};
  std::mutex mutex_;
  std::vector<Question> members_;  // status requests, then pings
  bool ended_ = false;
};

}  // namespace conclave::inline v1::internal
