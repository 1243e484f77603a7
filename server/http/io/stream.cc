#include "http/io/stream.h"

#include "http/io/connection.h"
#include "http/io/io_thread.h"

namespace http {
namespace {

// Checks each message separately, because another thread may abort the stream during a pull.
class AbortableSink final : public Sink {
 public:
  AbortableSink(Sink& sink, const std::atomic<bool>& aborted) : sink_(sink), aborted_(aborted) {}

  bool full() const override { return aborted_.load() || sink_.full(); }
  void send(const Message& response) override {
    if (!aborted_.load()) sink_.send(response);
  }
  void send(const std::shared_ptr<const Encoded>& response) override {
    if (!aborted_.load()) sink_.send(response);
  }

 private:
  Sink& sink_;
  const std::atomic<bool>& aborted_;
};

}  // namespace

Stream::Stream(IoThread& io, Connection& connection, uint64_t id, Codec codec)
    : io_(&io), inbox_(io.inbox()), connection_(&connection), id_(id), codec_(codec) {}

void Stream::wake() {
  if (woken_.exchange(true, std::memory_order_acq_rel)) return;  // already on its way
  if (IoThread::current() == io_) {
    io_->woken(shared_from_this());
  } else {
    Letter letter;
    letter.stream = shared_from_this();
    inbox_->put(std::move(letter));
  }
}

void Stream::finish(Status status) {
  {
    MutexLock lock(mutex_);
    if (outcome_) return;
    outcome_ = std::move(status);
  }
  finishing_.store(true, std::memory_order_release);
  wake();
}

void Stream::abort(Error error) {
  {
    MutexLock lock(mutex_);
    if (aborted_.exchange(true)) return;
    outcome_ = Status(fail(std::move(error)));
  }
  finishing_.store(true, std::memory_order_release);
  wake();
}

void Stream::pull(StreamHandler& handler, Sink& sink) const {
  AbortableSink abortable(sink, aborted_);
  handler.pull(abortable);
}

Status Stream::outcome() {
  MutexLock lock(mutex_);
  return *outcome_;
}

void Stream::pump() {
  woken_.store(false, std::memory_order_release);  // before the pull: what comes during it wakes again
  if (connection_ != nullptr) connection_->pump(id_);
}

}  // namespace http
