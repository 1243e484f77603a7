// Takes an HTTP request through its checks, login, wait and route, without blocking the thread of the HTTP server.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/worker_pool.h"
#include "gateway/http/body_cache.h"
#include "gateway/http/route.h"
#include "gateway/http/waiters.h"

namespace gateway {

inline constexpr std::size_t kBodyBytesMax = std::size_t{64} << 10U;

class Dispatcher {
 public:
  Dispatcher(Backend backend, std::vector<Route> routes, Waiters& waiters, std::vector<std::string> allowed_hosts,
             Log log);

  void handle(serve::Exchange exchange);
  void stop();  // all open requests get a response, and later ones do not wait
  std::map<std::string, std::uint64_t> responses() const;  // by status

 private:
  struct Request;
  using SharedRequest = std::shared_ptr<Request>;

  // Each step responds, passes the request on, or throws.
  void admit(const SharedRequest& request);
  void identify(const SharedRequest& request);
  void log_in(const SharedRequest& request);
  void dispatch(const SharedRequest& request);
  void read(const SharedRequest& request);
  void sync(const SharedRequest& request);
  void run(const SharedRequest& request);
  using Step = void (Dispatcher::*)(const SharedRequest&);

  void attempt(Step step, const SharedRequest& request);
  void defer(WorkerPool& queue, Step step, const SharedRequest& request);
  void block(const SharedRequest& request, const Resource& resource);
  void respond(const Request& request, serve::HttpResponse response);

  const Backend backend_;
  const std::vector<Route> routes_;
  Waiters& waiters_;
  const std::vector<std::string> allowed_hosts_;
  const Log log_;
  std::array<std::atomic<std::uint64_t>, 600> responses_ = {};
  std::atomic<Clock::time_point> last_logged_{};
  std::stop_source stopping_;
  BodyCache bodies_;
  // Separate, so that neither wrong passwords nor long lists delay heartbeats. The connections bound the queues.
  WorkerPool logins_{"logins", 4, SIZE_MAX};
  WorkerPool writes_{"writes", 16, SIZE_MAX};
  WorkerPool large_reads_{"large-reads", 1, SIZE_MAX};
  WorkerPool listings_{"listings", 2, SIZE_MAX};
  WorkerPool syncs_{"syncs", 2, SIZE_MAX};
};

}  // namespace gateway
