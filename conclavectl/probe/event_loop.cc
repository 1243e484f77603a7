#include "probe/event_loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace probe {

namespace {

serve::Descriptor opened_or_throw(int number) {
  if (number < 0) throw std::system_error(errno, std::generic_category(), "cannot start health checks");
  return serve::Descriptor(number);
}

}  // namespace

EventLoop::EventLoop()
    : epoll_(opened_or_throw(::epoll_create1(EPOLL_CLOEXEC))),
      wakeup_(opened_or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK))) {
  if (curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK) multi_.reset(curl_multi_init());
  if (!multi_) throw std::system_error(ENOMEM, std::generic_category(), "cannot initialize libcurl");
  curl_multi_setopt(multi_.get(), CURLMOPT_PIPELINING, CURLPIPE_NOTHING);
  curl_multi_setopt(multi_.get(), CURLMOPT_SOCKETFUNCTION, &on_socket);
  curl_multi_setopt(multi_.get(), CURLMOPT_SOCKETDATA, this);
  on_socket(nullptr, wakeup_.get(), CURL_POLL_IN, this, nullptr);
}

bool EventLoop::add(CURL* transfer) { return curl_multi_add_handle(multi_.get(), transfer) == CURLM_OK; }

void EventLoop::remove(CURL* transfer) { curl_multi_remove_handle(multi_.get(), transfer); }

void EventLoop::wake() const { ::eventfd_write(wakeup_.get(), 1); }

int EventLoop::on_socket(CURL*, curl_socket_t socket, int wanted, void* self, void*) {
  const int epoll = static_cast<EventLoop*>(self)->epoll_.get();
  epoll_event event{.events = 0, .data = {.fd = socket}};
  if ((wanted & CURL_POLL_IN) != 0) event.events |= EPOLLIN;
  if ((wanted & CURL_POLL_OUT) != 0) event.events |= EPOLLOUT;
  if (wanted == CURL_POLL_REMOVE) {
    ::epoll_ctl(epoll, EPOLL_CTL_DEL, socket, nullptr);
  } else if (::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event) != 0) {
    ::epoll_ctl(epoll, EPOLL_CTL_MOD, socket, &event);
  }
  return 0;
}

std::vector<std::pair<CURL*, CURLcode>> EventLoop::poll(Clock::time_point deadline) {
  long wait_ms = std::max<long>(std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now()).count(), 0);
  if (long timer_ms = -1; curl_multi_timeout(multi_.get(), &timer_ms) == CURLM_OK && timer_ms >= 0)
    wait_ms = std::min(wait_ms, timer_ms);
  std::array<epoll_event, 1024> events;
  const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), static_cast<int>(wait_ms));
  int remaining = 0;
  for (int i = 0; i < count; ++i) {
    if (eventfd_t wakeups = 0; events[i].data.fd == wakeup_.get()) {
      ::eventfd_read(wakeup_.get(), &wakeups);
    } else {
      curl_multi_socket_action(multi_.get(), events[i].data.fd, 0, &remaining);
    }
  }
  curl_multi_socket_action(multi_.get(), CURL_SOCKET_TIMEOUT, 0, &remaining);
  std::vector<std::pair<CURL*, CURLcode>> ended;
  while (const CURLMsg* message = curl_multi_info_read(multi_.get(), &remaining))
    ended.emplace_back(message->easy_handle, message->data.result);
  return ended;
}

}  // namespace probe
