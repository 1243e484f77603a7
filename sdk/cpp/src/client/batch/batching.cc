#include "client/batch/batching.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "client/batch/messages.h"
#include "client/batch/support.h"
#include "client/core.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr int kUnbatchedInFlight = 4;            // calls
constexpr std::chrono::milliseconds kGather{4};  // about the latency of a write under load
constexpr std::size_t kBatchCallsMax = 32;       // the member works on one batch while the next is filled
constexpr std::size_t kBatchFramingBytes = 32;   // for each call

}  // namespace

// The reads, or the writes, for one endpoint. Its mutex also guards the state of its calls and flights.
class BatchLane : public std::enable_shared_from_this<BatchLane> {
 public:
  BatchLane(Core& core, std::size_t endpoint) : core_(core.weak_from_this()), endpoint_(endpoint) {}

  std::shared_ptr<Exchange> post(Core& core, const Request& request, HttpDone done) {
    if (in_flight_ >= kUnbatchedInFlight && support_->is_confirmed(*core.endpoints().member(endpoint_)))
      return enqueue(core, request, std::move(done));
    return send(core, request.method, request.body, request.effect == Effect::kOnce, 1, std::move(done));
  }

 private:
  struct Flight;

  struct QueuedCall final : Exchange {
    bool cancel() override { return lane->cancel(*this, false); }
    bool cancel_unsent() override { return lane->cancel(*this, true); }
    bool sent() const override { return lane->has_reached(*this, &Exchange::sent); }
    bool transferring() const override { return lane->has_reached(*this, &Exchange::transferring); }
    bool responding() const override { return lane->has_reached(*this, &Exchange::responding); }

    std::shared_ptr<BatchLane> lane;
    Method method;
    std::string body;
    HttpDone done;                   // null once the call has ended
    std::shared_ptr<Flight> flight;  // null while the call is queued
  };
  using Calls = std::vector<std::shared_ptr<QueuedCall>>;

  // One request, with one call or a batch.
  struct Flight {
    Calls calls;                         // emptied when it ends
    std::shared_ptr<Exchange> exchange;  // null while it is being posted, and after its end
  };

  // Counts the calls of a request until its response, or until its handler is destroyed after a cancellation.
  class InFlight {
   public:
    InFlight(std::shared_ptr<BatchLane> lane, int calls) : lane_(std::move(lane)), calls_(calls) {
      lane_->in_flight_ += calls_;
    }
    ~InFlight() { lane_->in_flight_ -= calls_; }
    InFlight(const InFlight&) = delete;
    InFlight& operator=(const InFlight&) = delete;

    void end() {
      if ((lane_->in_flight_ -= std::exchange(calls_, 0)) < kUnbatchedInFlight) lane_->flush();
    }

   private:
    std::shared_ptr<BatchLane> lane_;
    int calls_;
  };

  std::shared_ptr<Exchange> send(Core& core, const Method& method, std::string body, bool fresh, int calls,
                                 HttpDone done) {
    auto counted = std::make_shared<InFlight>(shared_from_this(), calls);
    return core.endpoints().member(endpoint_)->post(
        method, std::move(body), fresh, [counted = std::move(counted), done = std::move(done)](HttpReply reply) {
          counted->end();
          done(std::move(reply));
        });
  }

  std::shared_ptr<Exchange> enqueue(Core& core, const Request& request, HttpDone done) {
    auto call = std::make_shared<QueuedCall>();
    call->lane = shared_from_this();
    call->method = request.method;
    call->body = request.body;
    call->done = std::move(done);
    bool full = false;
    {
      const MutexGuard lock(mutex_);
      add(core, call);
      full = queued_.size() >= kBatchCallsMax;
    }
    if (full || in_flight_ < kUnbatchedInFlight) flush();  // the last response may just have arrived
    return call;
  }

  void add(Core& core, std::shared_ptr<QueuedCall> call) CONCLAVE_REQUIRES(mutex_) {
    queued_.push_back(std::move(call));
    if (timer_ == 0) timer_ = core.loop().at(after(kGather), weak_call(this, &BatchLane::flush));
  }

  void flush() CONCLAVE_EXCLUDES(mutex_) {
    Calls calls;
    Loop::TimerId timer = 0;
    {
      const MutexGuard lock(mutex_);
      if (timer_ == 0) return;
      calls.swap(queued_);
      timer = std::exchange(timer_, 0);
    }
    const auto core = core_.lock();
    if (!core) return;
    core->loop().cancel(timer);
    for (auto first = calls.begin(); first != calls.end();) {
      const auto last = first + std::min<std::ptrdiff_t>(kBatchCallsMax, calls.end() - first);
      launch(*core, Calls(std::exchange(first, last), last));
    }
  }

  void launch(Core& core, Calls calls) CONCLAVE_EXCLUDES(mutex_) {
    const auto flight = std::make_shared<Flight>();
    {
      const MutexGuard lock(mutex_);
      std::erase_if(calls, [](const auto& call) { return !call->done; });
      for (const auto& call : calls) call->flight = flight;
      flight->calls = calls;
    }
    if (calls.empty()) return;
    const bool alone = calls.size() == 1;
    std::string body = alone ? calls[0]->body : std::string();
    if (!alone) {
      std::size_t bytes = 0;
      for (const auto& call : calls) bytes += call->body.size() + kBatchFramingBytes;
      body.reserve(bytes);
      for (const auto& call : calls) append_to_batch(body, call->method.batch_field, call->body);
    }
    auto exchange =
        send(core, alone ? calls[0]->method : method::kBatch, std::move(body), true, static_cast<int>(calls.size()),
             [this, flight](const HttpReply& reply) { land(*flight, reply); });  // InFlight holds `this`
    {
      const MutexGuard lock(mutex_);
      if (!flight->calls.empty()) return flight->exchange.swap(exchange);
    }
    exchange->cancel();  // it has ended, or all of its calls were canceled meanwhile
  }

  void land(Flight& flight, const HttpReply& reply) CONCLAVE_EXCLUDES(mutex_) {
    Calls calls;
    std::shared_ptr<Exchange> ended;
    {
      const MutexGuard lock(mutex_);
      calls.swap(flight.calls);
      ended.swap(flight.exchange);
    }
    const bool batch = calls.size() > 1;
    const auto lines = batch ? batch_responses(reply, calls.size()) : std::nullopt;
    const bool refused = batch && is_batch_refusal(reply);
    for (std::size_t i = 0; i < calls.size(); ++i) {
      if (refused || (lines && (*lines)[i] == kResendResponse)) {
        support_->pause();
        if (const auto core = core_.lock()) launch(*core, {calls[i]});
      } else if (const HttpDone done = take_handler(*calls[i])) {
        done(lines ? HttpReply{.status = kHttpOk, .body = std::string((*lines)[i]), .sent = true} : reply);
      }
    }
  }

  HttpDone take_handler(QueuedCall& call) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return std::exchange(call.done, nullptr);
  }

  // While a request is being posted, it may already have been sent.
  bool has_reached(const QueuedCall& call, bool (Exchange::*stage)() const) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return call.flight && (!call.flight->exchange || (*call.flight->exchange.*stage)());
  }

  bool cancel(QueuedCall& call, bool only_unsent) CONCLAVE_EXCLUDES(mutex_) {
    const auto core = core_.lock();
    HttpDone dropped;  // these are destroyed after the mutex is released
    Calls calls;
    std::shared_ptr<Exchange> exchange;
    const MutexGuard lock(mutex_);
    if (!call.done) return false;
    const std::shared_ptr<Flight> flight = call.flight;
    const bool withdrawn = flight && flight->exchange && flight->exchange->cancel_unsent();
    if (flight && !withdrawn && only_unsent) return false;
    dropped = std::exchange(call.done, nullptr);
    std::erase_if(queued_, [&call](const auto& queued) { return queued.get() == &call; });
    const auto is_wanted = [](const auto& other) { return other->done != nullptr; };
    if (!flight || (!withdrawn && std::ranges::any_of(flight->calls, is_wanted))) return true;
    calls.swap(flight->calls);
    exchange.swap(flight->exchange);
    if (exchange) exchange->cancel();
    if (!withdrawn) return true;
    for (const auto& other : calls) {
      other->flight = nullptr;
      if (core && is_wanted(other)) add(*core, other);
    }
    return true;
  }

  const std::weak_ptr<Core> core_;
  const std::size_t endpoint_;
  const std::shared_ptr<BatchSupport> support_ = std::make_shared<BatchSupport>();
  std::atomic<int> in_flight_{0};
  AnnotatedMutex mutex_;
  Calls queued_ CONCLAVE_GUARDED_BY(mutex_);
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;  // set whenever a call is queued
};

std::shared_ptr<Exchange> Batching::post(std::size_t endpoint, const Request& request, HttpDone done) {
  if (!request.batchable) {
    return core_.endpoints().member(endpoint)->post(request.method, request.body, request.effect == Effect::kOnce,
                                                    std::move(done));
  }
  BatchLane* lane = nullptr;
  {
    const MutexGuard lock(mutex_);
    auto& slot = lanes_[2 * endpoint + (request.effect == Effect::kNone ? 0 : 1)];
    if (!slot) slot = std::make_shared<BatchLane>(core_, endpoint);
    lane = slot.get();
  }
  return lane->post(core_, request, std::move(done));
}

}  // namespace conclave::inline v1::internal
