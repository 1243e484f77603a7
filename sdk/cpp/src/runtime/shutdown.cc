#include "conclave/shutdown.h"

#include <semaphore.h>
#include <signal.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <thread>
#include <utility>

#include "runtime/fork.h"
#include "runtime/signal_mask.h"
#include "runtime/thread.h"
#include "runtime/wait_for_stop.h"

// The signals are caught, not blocked: exec resets a handler, but it keeps a signal mask.

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::array kShutdownSignals{SIGINT, SIGTERM};

// What the handler uses. It is static, because a handler may still run while its ShutdownSignal is destroyed.
struct SignalState {
  std::atomic<pid_t> owner{0};  // the process that has a ShutdownSignal
  std::atomic<int> received{0};
  sem_t wake{};
  pid_t wake_initialized_in = 0;
  std::array<struct sigaction, kShutdownSignals.size()> previous{};
};
SignalState signal_state;

std::mutex shutdown_mutex;  // serializes creation and destruction; free_after_fork needs a std::mutex
[[maybe_unused]] const int shutdown_mutex_kept = internal::free_after_fork<shutdown_mutex>();

void restore_signal_actions() {
  for (std::size_t i = 0; i < kShutdownSignals.size(); ++i)
    ::sigaction(kShutdownSignals[i], &signal_state.previous[i], nullptr);
}

void on_shutdown_signal(int number) {
  const int saved_errno = errno;
  if (signal_state.owner == ::getpid()) {
    signal_state.received = number;
    ::sem_post(&signal_state.wake);
  } else {  // a forked child reacts as if there were no ShutdownSignal
    restore_signal_actions();
    ::raise(number);
  }
  errno = saved_errno;
}

void install_signal_actions() {
  if (std::exchange(signal_state.wake_initialized_in, ::getpid()) != ::getpid()) ::sem_init(&signal_state.wake, 0, 0);
  signal_state.received = 0;
  signal_state.owner = ::getpid();
  struct sigaction action {};
  action.sa_handler = on_shutdown_signal;
  action.sa_flags = SA_RESTART;
  for (std::size_t i = 0; i < kShutdownSignals.size(); ++i) {
    struct sigaction before {};
    ::sigaction(kShutdownSignals[i], &action, &before);
    if (before.sa_handler != on_shutdown_signal) signal_state.previous[i] = before;  // else inherited across fork
  }
}

void unblock_shutdown_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : kShutdownSignals) sigaddset(&signals, number);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

}  // namespace

// Shared by all ShutdownSignal objects that exist at the same time.
class ShutdownSignal::Impl {
 public:
  Impl() {
    install_signal_actions();
    try {
      thread_ = internal::start_thread("conclave-signal", [shared = shared_] { run(*shared); });
    } catch (...) {
      restore_signal_actions();
      signal_state.owner = 0;
      throw;
    }
  }
  ~Impl() {
    restore_signal_actions();
    shared_->ending = true;
    ::sem_post(&signal_state.wake);
    internal::join_or_detach(thread_);
    signal_state.owner = 0;
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  bool inherited() const { return birthplace_.left(); }
  std::stop_token token() const { return shared_->source.get_token(); }
  int signal() const { return shared_->signal; }

 private:
  // Outlives this object if a stop callback destroys it.
  struct Shared {
    std::stop_source source;
    std::atomic<int> signal{0};
    std::atomic<bool> ending{false};
  };

  static void run(Shared& shared) {
    unblock_shutdown_signals();  // the application may block them in all its threads
    while (!shared.ending) {
      ::sem_wait(&signal_state.wake);
      const int number = signal_state.received.exchange(0);
      if (number == 0) continue;
      shared.signal = number;
      const internal::ApplicationSignals signals;
      shared.source.request_stop();
    }
  }

  const internal::Birthplace birthplace_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  std::thread thread_;
};

ShutdownSignal::ShutdownSignal() {
  const std::scoped_lock lock(shutdown_mutex);
  static auto& active = *new std::weak_ptr<Impl>;  // outlives static destruction
  impl_ = active.lock();
  if (!impl_ || impl_->inherited()) active = impl_ = internal::make_homebound<Impl>();
}

ShutdownSignal::~ShutdownSignal() {
  const std::scoped_lock lock(shutdown_mutex);
  impl_ = nullptr;
}

std::stop_token ShutdownSignal::token() const { return impl_->token(); }

void ShutdownSignal::wait() const {
  if (!impl_->inherited()) internal::wait_for_stop(impl_->token());
}

int ShutdownSignal::signal() const { return impl_->signal(); }

}  // namespace v1
}  // namespace conclave
