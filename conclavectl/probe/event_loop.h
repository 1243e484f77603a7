// Drives libcurl's transfers with epoll, so that the cost of an event does not depend on the number of transfers.
#pragma once

#include <curl/curl.h>

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "serve/descriptor.h"

namespace probe {

using Clock = std::chrono::steady_clock;

// Only wake() is thread-safe.
class EventLoop {
 public:
  EventLoop();  // throws std::system_error without descriptors or memory
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // The caller owns the transfer, and removes it before destroying it or the loop.
  [[nodiscard]] bool add(CURL* transfer);
  void remove(CURL* transfer);
  // Waits for an event, wake() or `deadline`. Returns the transfers that have ended.
  std::vector<std::pair<CURL*, CURLcode>> poll(Clock::time_point deadline);
  void wake() const;

 private:
  static int on_socket(CURL*, curl_socket_t socket, int wanted, void* self, void*);

  const serve::Descriptor epoll_;
  const serve::Descriptor wakeup_;
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi_{nullptr, curl_multi_cleanup};
};

}  // namespace probe
