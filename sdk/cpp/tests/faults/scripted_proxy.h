// An HTTP server whose responses a test chooses.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "conclave/client.h"
#include "sdk/cpp/testing/reserved_port.h"

namespace conclave::testing::scripted {

constexpr int kCloseConnection = 444;  // as in nginx

struct Response {
  int status = 0;  // 0: the connection stays open without a response
  std::string body = {};
  std::size_t slow_bytes = 0;  // this many bytes at the end are sent 20 ms apart
  bool stalls = false;         // they are never sent
};

// Serves one request per connection.
class ScriptedProxy {
 public:
  using Script = std::function<Response(const std::string& request)>;

  ScriptedProxy(int status, const std::string& body)
      : ScriptedProxy([=](const std::string&) {
          return Response{status, body};
        }) {}
  explicit ScriptedProxy(Script script) : script_(std::move(script)) {
    sockaddr_in address = testing::loopback(0);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(listener_, 64), 0);
    EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    url_ = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    thread_ = std::thread([this] {
      for (int peer = 0; (peer = ::accept(listener_, nullptr, nullptr)) >= 0;) serve(peer);
    });
  }
  ~ScriptedProxy() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    for (const int peer : peers_) ::close(peer);
    ::close(listener_);
  }

  const std::string& url() const { return url_; }
  Client client() const { return Client::open({.endpoints = {url_}}).or_throw(); }
  int requests() const { return requests_; }

 private:
  static bool complete(const std::string& request) {
    const std::string name = "Content-Length:";
    const std::size_t end = request.find("\r\n\r\n");
    if (request.starts_with("GET ")) return end != std::string::npos;
    return end != std::string::npos &&
           request.size() >= end + 4 + std::stoul(request.substr(request.find(name) + name.size()));
  }

  void serve(int peer) {
    peers_.push_back(peer);
    const timeval timeout{.tv_sec = 5, .tv_usec = 0};
    ::setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    std::string request;
    while (!complete(request)) {
      char buffer[4096];
      const ssize_t size = ::recv(peer, buffer, sizeof buffer, 0);
      if (size < 0 && errno == EINTR) continue;  // with a timeout, recv() is not restarted after a stop
      if (size <= 0) return;
      request.append(buffer, static_cast<std::size_t>(size));
    }
    if (request.starts_with("POST")) ++requests_;  // not the pings
    const Response response = script_(request);
    if (response.status == kCloseConnection) ::shutdown(peer, SHUT_WR);
    if (response.status == 0 || response.status == kCloseConnection) return;
    const std::string text = "HTTP/1.1 " + std::to_string(response.status) + " Scripted\r\nConnection: close\r\n" +
                             "Content-Length: " + std::to_string(response.body.size()) + "\r\n\r\n" + response.body;
    const std::size_t at_once = text.size() - response.slow_bytes;
    (void)::send(peer, text.data(), at_once, MSG_NOSIGNAL);
    if (response.stalls) return;
    auto due = std::chrono::steady_clock::now();
    for (const char byte : text.substr(at_once)) {
      std::this_thread::sleep_until(due += std::chrono::milliseconds(20));
      if (::send(peer, &byte, 1, MSG_NOSIGNAL) < 0) break;
    }
    ::shutdown(peer, SHUT_WR);
  }

  const Script script_;
  const int listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::string url_;
  std::atomic<int> requests_{0};
  std::vector<int> peers_;
  std::thread thread_;
};

constexpr const char* kRegistered = R"({"header":{"revision":"5"},"client":"SUQ="})";

inline Response written(const std::string& request) {
  const std::string name = R"("sequence":)";
  const std::string sequence = std::to_string(std::stoi(request.substr(request.find(name) + name.size())));
  return {200, R"({"header":{"revision":"5"},"identity":{"client":"SUQ=","sequence":")" + sequence +
                   R"("},"response_put":{}})"};
}

}  // namespace conclave::testing::scripted
