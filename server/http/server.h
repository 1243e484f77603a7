// The client port: listening sockets, io threads, limits, orderly end. Start order: fill the Router, construct,
// listen(), start(); then stop(). All from one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "clients/ledger.h"
#include "http/io/server_options.h"
#include "http/router/call_counts.h"
#include "http/router/handler.h"
#include "tls/tls_session.h"

namespace http {

class Server {
 public:
  // `router` must outlive the server and not change any more.
  Server(const Router& router, ServerOptions options);
  ~Server();  // stop() with no patience, if it was not called

  // Binds every URL: http://host:port, http://[::1]:port, unix://path, and the same with TLS: https, unixs. Port 0
  // takes a free one. An error names the URL or the certificate's file; then nothing is bound. Connections wait in the
  // backlog until start(). May be called again, for ports that serve something else.
  Status listen(const std::vector<std::string>& urls, Serves serves = Serves::kAll);
  // The bound URLs in the order given, port 0 replaced by the real one.
  std::vector<std::string> urls() const;
  void start();
  // A connection accepted by the caller (nonblocking, close-on-exec); no request bytes were read from it. `tls` is
  // its established session, if it has one. Any thread, after start(); after stop() it is closed.
  void adopt(int socket, std::unique_ptr<TlsSession> tls = nullptr);
  std::shared_ptr<Tls> tls() const;  // after listen(); null if no URL uses TLS

  // Stops accepting, cancels open streams (they end with etcd's Unavailable message), lets calls in flight finish
  // until `patience` is over, closes the rest, joins the threads. Handlers must stay usable until it returns; Replies
  // and ServerStreams may be used after it, to no effect. If calls still wait when the patience is over, `refuse` is to
  // answer them, so that their clients hear why: that gets kRefusalPatience to go out.
  static constexpr std::chrono::milliseconds kRefusalPatience{100};
  void stop(std::chrono::milliseconds patience, const std::function<void()>& refuse = {});

  struct Counters {
    uint64_t connections_accepted = 0;
    uint64_t connections_refused = 0;  // over limits.connections_max
    uint64_t connections_open = 0;
    uint64_t streams_open = 0;
    uint64_t requests = 0;
    uint64_t requests_refused = 0;  // over limits.requests_bytes_max
    uint64_t requests_bytes = 0;    // kept of requests that are not answered yet
    uint64_t bytes_received = 0;
    uint64_t bytes_sent = 0;
  };
  Counters counters() const;  // any thread
  const clients::Ledger& ledger() const;
  // Of one method, which the router had at start(); `event`: call_counts.h. Any thread.
  uint64_t calls(const Router::Endpoint& method, size_t event) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace http
