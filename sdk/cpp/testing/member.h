// One member of a testing::Cluster: its program, its data, and its doors in the wires.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "codec/json.h"
#include "conclave/result.h"
#include "reserved_port.h"
#include "server_process.h"
#include "wires.h"

namespace conclave::testing {

using Deadline = std::chrono::steady_clock::time_point;

struct HttpAnswer {
  int status = 0;
  std::string body = {};
};
// One request to 127.0.0.1, on a connection of its own. An empty `body` is a GET. Nothing: no answer until then.
std::optional<HttpAnswer> ask(std::uint16_t port, const std::string& path, const std::string& body, Deadline until);

class Member {
 public:
  Member(Wires& wires, int number, std::string folder);
  ~Member();  // killed
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  int number() const { return number_; }
  const std::string& endpoint() const { return endpoint_; }
  const std::string& peer_url() const { return peer_url_; }
  std::string name() const { return "m" + std::to_string(number_); }
  std::string data() const { return folder_ + "/data"; }
  std::string log() const;

  bool running() const { return process_.id() > 0; }  // as far as we did not end it
  bool paused() const { return process_.paused(); }
  bool owns(std::uint16_t from, std::uint16_t to) const;  // the socket that is bound to `from` and connected to `to`

  // `command` without the flags for ports and data.
  void spawn(const std::vector<std::string>& command);
  enum class Look : std::uint8_t { kNotYet, kAnswers, kServes, kEnded };
  Look look();  // within a second
  void end(int signal);
  void pause() { process_.pause(); }
  void resume() { process_.resume(); }

  // The gateway's answer, asked past the wires; its error texts are the server's.
  Result<internal::Json> call(const std::string& path, const internal::Json& body, Deadline until) const;

 private:
  Wires& wires_;
  const int number_;
  const std::string folder_;
  const int client_door_;
  const int peer_door_;
  const std::string endpoint_;
  const std::string peer_url_;
  const ReservedPort port_;  // behind the proxies
  const ReservedPort peer_port_;
  ServerProcess process_;
  bool admitted_ = false;  // clients, in this life
};

}  // namespace conclave::testing
