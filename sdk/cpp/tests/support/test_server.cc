#include "support/test_server.h"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <utility>
#include <vector>

#include "client/identity/identity.h"
#include "sdk/cpp/testing/member.h"
#include "support/test_paths.h"

namespace conclave::testing {

namespace {

constexpr std::chrono::seconds kStartMax{20};
constexpr int kPollMs = 10;

[[maybe_unused]] const bool kProtocolChosen = (internal::Identity::force_fallback(fallback_forced()), true);

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "test server: %s\n", why.c_str());
  std::exit(1);
}

}  // namespace

bool fallback_forced() { return std::getenv("CONCLAVE_TEST_FALLBACK") != nullptr; }

bool exactly_once() { return !fallback_forced() && server_program() == built_server(); }

ForcedFallback::ForcedFallback() { internal::Identity::force_fallback(true); }
ForcedFallback::~ForcedFallback() { internal::Identity::force_fallback(fallback_forced()); }

std::string built_server() { return build_path("bin/conclave"); }

std::string server_program() {
  const char* named = std::getenv("CONCLAVE_TEST_SERVER");
  std::string program = named != nullptr && *named != '\0' ? named : built_server();
  if (::access(program.c_str(), X_OK) != 0)
    give_up("no server program at " + program + " (build it, or set CONCLAVE_TEST_SERVER)");
  return program;
}

std::uint16_t reserve_port() {
  static std::deque<ReservedPort> reserved;
  return reserved.emplace_back().number();
}

TestServer::TestServer(TestServerOptions options)
    : server_(std::move(options)), program_(server_.program.empty() ? server_program() : server_.program) {
  char folder[] = "/tmp/conclave-sdk-test-XXXXXX";
  if (::mkdtemp(folder) == nullptr) give_up("no temporary folder");
  folder_ = folder;
  port_ = reserved_client_.number();
  endpoint_ = server_.scheme + "://127.0.0.1:" + std::to_string(port_);
  health_port_ = server_.scheme == "http" ? port_ : reserved_health_.number();
  peer_ = "http://127.0.0.1:" + std::to_string(reserved_peer_.number());
  start();
}

TestServer::~TestServer() {
  kill();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

Client TestServer::client() const { return Client::open(options()).or_throw(); }

void TestServer::start() {
  spawn();
  wait_healthy();
}

void TestServer::spawn() {
  std::vector<std::string> arguments = {program_,
                                        "--name=m",
                                        "--data-dir=" + folder_ + "/data",
                                        "--listen-client-urls=" + endpoint_,
                                        "--advertise-client-urls=" + endpoint_,
                                        "--listen-peer-urls=" + peer_,
                                        "--initial-advertise-peer-urls=" + peer_,
                                        "--initial-cluster=m=" + peer_,
                                        "--initial-cluster-token=" + token_};
  if (health_port_ != port_) {
    arguments.push_back("--listen-metrics-urls=http://127.0.0.1:" + std::to_string(health_port_));
  }
  arguments.insert(arguments.end(), server_.arguments.begin(), server_.arguments.end());
  process_.start(std::move(arguments), folder_ + "/log");
}

void TestServer::wait_healthy() const {
  const auto until = std::chrono::steady_clock::now() + kStartMax;
  while (std::chrono::steady_clock::now() < until) {
    const auto health = ask(health_port_, "/health", {}, std::chrono::steady_clock::now() + std::chrono::seconds(1));
    if (health && health->status == 200) return;
    if (process_.exited()) give_up(program_ + " ended; log in " + folder_ + "/log");
    ::poll(nullptr, 0, kPollMs);
  }
  give_up(program_ + " is not healthy in time; log in " + folder_ + "/log");
}

void TestServer::kill() { process_.end(SIGKILL); }

void TestServer::back_up() const {
  std::filesystem::remove_all(folder_ + "/copy");
  std::filesystem::copy(folder_ + "/data", folder_ + "/copy", std::filesystem::copy_options::recursive);
}

void TestServer::restore() const {
  std::filesystem::remove_all(folder_ + "/data");
  std::filesystem::copy(folder_ + "/copy", folder_ + "/data", std::filesystem::copy_options::recursive);
}

void TestServer::replace() {
  std::filesystem::remove_all(folder_ + "/data");
  token_ += "-next";
}

}  // namespace conclave::testing
