// A server program for tests: started on free ports of 127.0.0.1 with a temporary data folder, killed, restarted on the
// same ports and data, paused. Any program with etcd's flags: CONCLAVE_TEST_SERVER, else the one that was built.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/client.h"
#include "sdk/cpp/testing/reserved_port.h"
#include "sdk/cpp/testing/server_process.h"

namespace conclave::testing {

std::string built_server();
// The program named by CONCLAVE_TEST_SERVER, or built_server().
std::string server_program();

// With CONCLAVE_TEST_FALLBACK set, all clients of the test program use only etcd's routes.
bool fallback_forced();
bool exactly_once();  // whether the clients of the usual server use their identity

// The same for the clients that are opened while this exists.
struct ForcedFallback {
  ForcedFallback();
  ~ForcedFallback();
  ForcedFallback(const ForcedFallback&) = delete;
  ForcedFallback& operator=(const ForcedFallback&) = delete;
};

// The same for all clients of a fixture. Its name must end in InFallback, which the second run of its file leaves out.
template <class Fixture>
class InFallback : private ForcedFallback, public Fixture {};

struct TestServerOptions {
  std::string program = {};                 // empty: the usual one
  std::string scheme = "http";              // of the clients' endpoint
  std::vector<std::string> arguments = {};  // besides those for addresses and data
};

class TestServer {
 public:
  explicit TestServer(
      TestServerOptions options = {});  // running and healthy; ends the test program with a clear message if that fails
  ~TestServer();                        // killed, its data removed
  TestServer(const TestServer&) = delete;
  TestServer& operator=(const TestServer&) = delete;

  const std::string& endpoint() const { return endpoint_; }
  std::uint16_t port() const { return port_; }
  ClientOptions options() const { return {.endpoints = {endpoint_}}; }
  Client client() const;

  void kill();                          // SIGKILL, and waits for its end
  void start();                         // again, with the data it had; waits until it is healthy
  void pause() { process_.pause(); }    // SIGSTOP
  void resume() { process_.resume(); }  // SIGCONT
  // While it is killed: keeps a copy of the data; puts that copy in their place; begins anew as another cluster.
  void back_up() const;
  void restore() const;
  void replace();

 private:
  void spawn();
  void wait_healthy() const;

  const ReservedPort reserved_client_;
  const ReservedPort reserved_health_;
  const ReservedPort reserved_peer_;
  TestServerOptions server_;
  std::string program_;
  std::string folder_;
  std::string endpoint_;
  std::string peer_;
  std::string token_ = "first";
  std::uint16_t port_ = 0;
  std::uint16_t health_port_ = 0;  // always plain HTTP
  ServerProcess process_;
};

// A port that refuses connections until the test program exits. Not thread-safe.
std::uint16_t reserve_port();

}  // namespace conclave::testing
