#include "http/io/io_thread.h"

#include <algorithm>
#include <boost/asio/post.hpp>

#include "base/check.h"
#include "http/io/connection.h"
#include "http/io/stream.h"

namespace http {
namespace {

namespace asio = boost::asio;

// Handlers of one pass; a few more than calls, as timers and letters are among them.
constexpr size_t kHandlersMax = 2 * kBatchCallsMax;

// A pass stops reading at this many HTTP/2 calls. All calls in flight would otherwise move through the stages as one
// batch, with only one thread busy at a time.
constexpr size_t kMultiplexedCallsPerPass = 64;

// Connections that streams may give output to before sockets and responses are looked at again.
constexpr size_t kStreamConnectionsPerPass = 16;

// A method has an endpoint for each of its paths.
const void* key_of(const Router::Endpoint& method) {
  return method.unary != nullptr ? static_cast<const void*>(method.unary) : method.stream;
}

}  // namespace

thread_local IoThread* IoThread::current_ = nullptr;

// The hint says that only this thread runs handlers and touches sockets; posting from others stays safe.
IoThread::IoThread(Shared& shared, size_t index)
    : shared_(shared),
      index_(index),
      context_(BOOST_ASIO_CONCURRENCY_HINT_UNSAFE_IO),
      work_(context_.get_executor()),
      sweep_timer_(context_),
      inbox_(std::make_shared<Inbox>([this] { asio::post(context_, [this] { read_letters(); }); })),
      read_buffer_(std::make_unique<char[]>(kReadBytes)),
      now_(Clock::now()),
      last_leader_(now_) {}

IoThread::~IoThread() { CHECK(!thread_.joinable(), "join() first"); }

void IoThread::count_calls() {
  for (const Router::Endpoint* method : shared_.router.methods()) calls_[key_of(*method)];
}

void IoThread::count(const Router::Endpoint& method, size_t event) {
  if (last_counted_ == nullptr || last_counted_->first != key_of(method)) {
    const auto at = calls_.find(key_of(method));
    if (at == calls_.end()) return;
    last_counted_ = &*at;
  }
  last_counted_->second.add(event);
}

uint64_t IoThread::calls(const Router::Endpoint& method, size_t event) const {
  const auto at = calls_.find(key_of(method));
  return at == calls_.end() ? 0 : at->second.of(event);
}

void IoThread::start() {
  CHECK(!thread_.joinable());
  thread_ = std::thread([this] { run(); });
}

void IoThread::begin_stop() {
  asio::post(context_, [this] { drain_connections(); });
}

void IoThread::drain_connections() {
  if (std::exchange(stopping_, true)) return;
  const auto open = connections_;
  for (const auto& connection : open) connection->begin_stop();
}

void IoThread::join() {
  const auto close_all = [this] {
    inbox_->close();
    const auto open = connections_;
    for (const auto& connection : open) connection->abort();
    sweep_timer_.cancel();
    ended_ = true;
  };
  if (thread_.joinable()) {
    asio::post(context_, [this, close_all] {
      // Writes the responses that were queued before this call and ends the streams, however late the threads are.
      read_letters();
      drain_connections();
      for (size_t passes = woken_.size() / kStreamConnectionsPerPass + 1; passes > 0; --passes) settle();
      close_all();
    });
    thread_.join();
  } else {
    close_all();
  }
}

void IoThread::run() {
  begin_thread(("http-io-" + std::to_string(index_)).c_str());
  while (!ended_) run_pass(/*wait=*/true);
}

// Calls that are left from the pass before do not keep sockets from being looked at: all wait in one line.
bool IoThread::run_pass(bool wait) {
  IoThread* const outer = std::exchange(current_, this);
  multiplexed_calls_ = 0;
  const bool any = wait ? context_.run_one() > 0 : context_.poll_one() > 0;
  ++pass_;
  now_ = Clock::now();
  const size_t calls_max = ready_.size() + kBatchCallsMax;
  const auto has_room = [&] { return ready_.size() < calls_max && multiplexed_calls_ < kMultiplexedCallsPerPass; };
  for (size_t i = 1; i < kHandlersMax && has_room() && context_.poll_one() > 0; ++i) {
  }
  std::vector<std::shared_ptr<Connection>> again;
  again.swap(later_);
  for (const auto& connection : again) connection->begin_pass();
  settle();
  current_ = outer;
  return any;
}

void IoThread::read_letters() {
  inbox_->take(letters_);
  for (Letter& letter : letters_) {
    if (letter.stream != nullptr) {
      woken_.push_back(std::move(letter.stream));
    } else {
      letter.connection->receive(letter);
    }
  }
  letters_.clear();
}

void IoThread::next_pass(std::shared_ptr<Connection> connection) {
  if (later_.empty()) asio::post(context_, [] {});  // it begins at once
  later_.push_back(std::move(connection));
}

// Rounds of calls, streams and writes that feed each other. One call of each connection a round.
void IoThread::settle() {
  bool streams_left = false;
  for (int round = 0; !ready_.empty() || !woken_.empty() || !unsettled_.empty(); ++round) {
    if (round == kPassCallsMax || streams_left) {
      asio::post(context_, [] {});  // the next pass begins at once
      return;
    }
    run_calls();
    streams_left = !pump_streams();
    settling_.swap(unsettled_);
    for (const auto& connection : settling_) connection->settle();
    settling_.clear();
  }
}

// An event for thousands of watchers takes as many writes, and other requests must not wait for all of them. Streams
// that wait for a later pass collect further events meanwhile, which then share a write. Returns false if some wait.
bool IoThread::pump_streams() {
  const size_t connections_max = unsettled_.size() + kStreamConnectionsPerPass;
  for (size_t left = woken_.size(); left > 0; --left) {
    if (unsettled_.size() >= connections_max) return false;
    const std::shared_ptr<Stream> stream = std::move(woken_.front());
    woken_.pop_front();
    stream->pump();
  }
  return true;
}

void IoThread::run_calls() {
  if (ready_.empty()) return;
  const BatchHooks& hooks = shared_.options.hooks;
  if (hooks.begin) hooks.begin(index_);
  // A handler never adds to `ready_`: the next requests of a connection are read when the answers are settled.
  for (const auto& connection : ready_) connection->run_calls();
  ready_.clear();
  if (hooks.end) hooks.end(index_);
}

void IoThread::adopt(int socket, std::shared_ptr<const Peer> peer, bool tcp, Speaks speaks, Serves serves) {
  const auto connection = shared_.make_connection(*this, socket, std::move(peer), tcp);
  connection->expect(speaks, serves);
  add(connection);
}

void IoThread::add(const std::shared_ptr<Connection>& connection) {
  connection->set_slot(connections_.size());
  connections_.push_back(connection);
  connection->start();
  if (stopping_) connection->begin_stop();
  arm_sweep();
}

void IoThread::replace(Connection& connection, std::shared_ptr<Connection> by) {
  CHECK(connections_[connection.slot()].get() == &connection);
  by->set_slot(connection.slot());
  connections_[connection.slot()] = std::move(by);
}

void IoThread::forget(Connection& connection) {
  const size_t slot = connection.slot();
  CHECK(slot < connections_.size() && connections_[slot].get() == &connection);
  std::swap(connections_[slot], connections_.back());
  connections_[slot]->set_slot(slot);
  connections_.pop_back();
  if (shared_.connections_open.fetch_sub(1) == 1) {
    MutexLock lock(shared_.mutex);
    shared_.drained.notify_all();
  }
}

bool IoThread::shed_oldest() {
  if (sheddable_.empty()) return false;
  const std::shared_ptr<Connection> oldest = sheddable_.front().lock();
  sheddable_.pop_front();
  if (oldest != nullptr) oldest->shed();
  return true;
}

// Timeouts are coarse, so that ten thousand idle connections cost nothing: all are looked at once in a while.
void IoThread::arm_sweep() {
  if (sweep_armed_ || connections_.empty() || ended_) return;
  sweep_armed_ = true;
  const Limits& l = limits();
  const auto shortest = std::min({shared_.options.leaderless_max, l.handshake_timeout, l.head_timeout, l.idle_timeout,
                                  l.write_timeout, l.body_progress_period, kLingerTimeout});
  sweep_timer_.expires_after(std::clamp(shortest / 4, std::chrono::milliseconds(5), std::chrono::milliseconds(1000)));
  sweep_timer_.async_wait([this](const boost::system::error_code& error) {
    sweep_armed_ = false;
    if (!error) sweep();
  });
}

void IoThread::look_for_leader(Clock::time_point now) {
  if (has_leader()) last_leader_ = now;
  leaderless_for_ = now - last_leader_;
}

void IoThread::sweep() {
  const auto now = Clock::now();
  look_for_leader(now);
  const auto open = connections_;
  for (const auto& connection : open) connection->look(now);
  std::erase_if(sheddable_, [](const auto& connection) { return connection.expired(); });
  arm_sweep();
}

}  // namespace http
