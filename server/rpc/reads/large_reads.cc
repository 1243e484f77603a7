#include "rpc/reads/large_reads.h"

#include <chrono>
#include <deque>
#include <iterator>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/thread.h"
#include "member/runtime/options.h"

namespace rpc {
namespace {

constexpr int kRestartsMax = 16;  // each needs a compaction that passes before the first part is made
constexpr int kFreshInARow = 4;   // then one that goes on has its turn
// A cancelled call does not notify the pool. Delayed responses are checked after this much idle time or work.
constexpr std::chrono::milliseconds kCancelCheckPeriod{100};
constexpr uint64_t kCancelCheckTurns = 1024;

// One response, owned by a queue or by the thread that runs it. Never destroyed under the pool's mutex.
struct Work {
  std::unique_ptr<LargeRead> read;
  http::Reply reply;
  http::PartsEncoder encoder;
  std::shared_ptr<ResponseBudget::Charge> charge;  // shared with its unsent parts; guarded by the pool's mutex
  size_t encoder_bytes = 0;                        // the encoder's share of the charge
  int restarts = 0;
  bool sent_part = false;
  bool was_deferred = false;
  uint64_t blocked_at = 0;  // in turns

  ResponseBudget::Step next_step() const {
    if (read->whole()) return ResponseBudget::Step::kWhole;
    if (read->refills_stream()) return ResponseBudget::Step::kRefill;
    if (sent_part) return ResponseBudget::Step::kStream;
    return encoder_bytes > 0 ? ResponseBudget::Step::kGrow : ResponseBudget::Step::kStart;
  }
};
using WorkPtr = std::unique_ptr<Work>;
using WorkQueue = std::deque<WorkPtr>;

WorkPtr make_work(std::unique_ptr<LargeRead> read, http::Reply reply, ConnectionId connection) {
  auto work = std::make_unique<Work>();
  work->read = std::move(read);
  work->encoder = http::PartsEncoder(reply.codec());
  work->reply = std::move(reply);
  work->charge = std::make_shared<ResponseBudget::Charge>();
  work->charge->connection = std::move(connection);
  return work;
}

WorkPtr pop_work(WorkQueue& queue) {
  WorkPtr work = std::move(queue.front());
  queue.pop_front();
  return work;
}

}  // namespace

class LargeReads::Pool : public std::enable_shared_from_this<Pool> {
 public:
  explicit Pool(Parts parts) : parts_(std::move(parts)) {}

  void start() {
    for (size_t i = 0; i < kThreads; ++i) {
      threads_.emplace_back([this, i] {
        begin_thread(("read-large-" + std::to_string(i)).c_str());
        while (WorkPtr work = take()) {
          run(std::move(work));
          MutexLock lock(mutex_);
          --running_;
        }
      });
    }
  }

  void stop() {
    {
      MutexLock lock(mutex_);
      stopping_ = true;
      changed_.notify_all();
    }
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
    drop_queues();
  }

  void drop_queues() {
    WorkQueue dropped[3];  // answered outside of the lock
    BlockedQueues blocked;
    MutexLock lock(mutex_);
    dropped[0].swap(fresh_);
    dropped[1].swap(going_on_);
    dropped[2].swap(deferred_);
    blocked.swap(blocked_);
    blocked_count_ = 0;
  }

  void submit(WorkPtr work) {
    {
      MutexLock lock(mutex_);
      // Blocked responses count only against requests that would join them.
      const size_t ahead = blocked_.contains(key_of(*work)) ? waiting() : waiting() - blocked_count_;
      if (!stopping_ && ahead < kWaitingMax) {
        fresh_.push_back(std::move(work));
        changed_.notify_one();
        return;
      }
    }
    work->reply.fail(Code::kResourceExhausted, member::kErrorTooManyRequests);
  }

  void send_or_submit(const http::Message& response, WorkPtr work) {
    bool allowed = false;
    {
      MutexLock lock(mutex_);
      allowed = budget_.allows(*work->charge, ResponseBudget::Step::kStart);
    }
    if (!allowed) return submit(std::move(work));
    work->encoder.add(response);
    send(std::move(work), /*last=*/true);
  }

  Stats stats() const {
    MutexLock lock(mutex_);
    return {.waiting = waiting(), .bytes = budget_.bytes(), .busy = runnable() || running_ > 0};
  }

 private:
  // The budget treats all responses with the same key alike, so only the first of each queue needs checking.
  using BlockedKey = std::pair<const http::Peer*, ResponseBudget::Step>;
  using BlockedQueues = std::map<BlockedKey, WorkQueue>;
  static BlockedKey key_of(const Work& work) { return {work.charge->connection.get(), work.next_step()}; }

  size_t waiting() const REQUIRES(mutex_) {
    return fresh_.size() + going_on_.size() + deferred_.size() + blocked_count_;
  }

  // --- Scheduling

  bool has_queued() const REQUIRES(mutex_) { return !fresh_.empty() || !going_on_.empty() || may_resume_deferred(); }
  bool runnable() const REQUIRES(mutex_) { return has_queued() || oldest_allowed() != nullptr; }

  WorkPtr take() {
    MutexLock lock(mutex_);
    while (!stopping_) {
      if (WorkPtr work = next()) {
        ++running_;
        if (waiting() > 0) changed_.notify_one();
        return work;
      }
      if (waiting() == 0) {
        changed_.wait(mutex_);
        continue;
      }
      const auto woken = [this]() REQUIRES(mutex_) { return stopping_ || runnable(); };
      if (!changed_.wait_for(mutex_, kCancelCheckPeriod, woken)) requeue_cancelled();
    }
    return nullptr;
  }

  // Takes from the queues in rotation. Null: nothing can run.
  WorkPtr next() REQUIRES(mutex_) {
    constexpr uint64_t kRound = kFreshInARow + 2;
    for (uint64_t i = 0; i < kRound || has_queued(); ++i) {
      if (++turn_ % kCancelCheckTurns == 0) requeue_cancelled();
      if (may_resume_deferred()) going_on_.push_back(pop_work(deferred_));
      const uint64_t position = turn_ % kRound;
      if (WorkPtr work = position == 0 ? unblock() : first_allowed(position == 1 ? going_on_ : fresh_)) return work;
    }
    return nullptr;
  }

  // Moves the responses ahead of it to blocked_.
  WorkPtr first_allowed(WorkQueue& queue) REQUIRES(mutex_) {
    while (!queue.empty()) {
      WorkPtr work = pop_work(queue);
      if (!work->reply.wanted() || work->charge->overdraft != ResponseBudget::Overdraft::kNone) return work;
      const BlockedKey key = key_of(*work);
      if (!blocked_.contains(key) && budget_.allows(*work->charge, key.second)) {
        budget_.begin(*work->charge, key.second);
        return work;
      }
      work->blocked_at = turn_;
      blocked_[key].push_back(std::move(work));
      ++blocked_count_;
    }
    return nullptr;
  }

  const Work* oldest_allowed() const REQUIRES(mutex_) {
    const Work* oldest = nullptr;
    for (const auto& [key, queue] : blocked_) {
      const Work& work = *queue.front();
      if (oldest != nullptr && oldest->blocked_at <= work.blocked_at) continue;
      if (budget_.allows(*work.charge, key.second)) oldest = &work;
    }
    return oldest;
  }

  WorkPtr unblock() REQUIRES(mutex_) {
    const Work* oldest = oldest_allowed();
    if (oldest == nullptr) return nullptr;
    const auto queue = blocked_.find(key_of(*oldest));
    WorkPtr work = pop_work(queue->second);
    if (queue->second.empty()) blocked_.erase(queue);
    --blocked_count_;
    budget_.begin(*work->charge, work->next_step());
    return work;
  }

  bool may_resume_deferred() const REQUIRES(mutex_) {
    return !deferred_.empty() && going_on_.size() < kInterleavedMax && !budget_.exhausted();
  }

  // Their next turn releases them.
  void requeue_cancelled() REQUIRES(mutex_) {
    requeue_cancelled(deferred_);
    for (auto at = blocked_.begin(); at != blocked_.end();) {
      blocked_count_ -= requeue_cancelled(at->second);
      at = at->second.empty() ? blocked_.erase(at) : std::next(at);
    }
  }

  size_t requeue_cancelled(WorkQueue& queue) REQUIRES(mutex_) {
    for (WorkPtr& work : queue) {
      if (!work->reply.wanted()) fresh_.push_back(std::move(work));
    }
    return std::erase(queue, nullptr);
  }

  // --- Producing

  // One turn: makes one part and sends it.
  void run(WorkPtr work) {
    if (!work->reply.wanted()) return discard(*work);
    const auto reader = parts_.reader();
    bool last = false;
    const size_t enough = work->encoder.size() + kPartBytes;
    while (!last && work->encoder.size() < enough) {
      auto read = work->read->next(*reader, work->encoder);
      if (!read) return failed(std::move(work), read.error());
      last = *read;
      if (!last && work->read->one_piece_a_turn()) return wait_for_turn(std::move(work));
    }
    if (!last && must_defer(*work)) return defer(std::move(work));
    if (!last && !work->encoder.divisible()) return grow(std::move(work));
    send(std::move(work), last);
  }

  // It is sent as a whole, and goes on growing when others have had their turn.
  void grow(WorkPtr work) {
    if (work->encoder.size() <= http::kGrpcMessageBytesMax) return wait_for_turn(std::move(work));
    work->reply.send(::fail(http::grpc_message_too_large()));
    discard(*work);
  }

  void wait_for_turn(WorkPtr work) {
    MutexLock lock(mutex_);
    charge_encoder(*work);
    going_on_.push_back(std::move(work));
  }

  void failed(WorkPtr work, const Error& error) {
    // A compaction passed after the first piece, or the request asks for what is compacted: then the next try says so.
    const bool passed = error.cause == Cause::kCompacted && work->encoder.size() > 0;
    discard(*work);
    if (passed && !work->sent_part && work->restarts++ < kRestartsMax) {
      work->read->restart();
      return wait_for_turn(std::move(work));
    }
    if (error.code == Code::kDataLoss) parts_.damaged(error);
    work->reply.send(::fail(error));
  }

  // For a response that needs more parts.
  bool must_defer(const Work& work) const {
    if (work.next_step() != ResponseBudget::Step::kStart) return false;
    MutexLock lock(mutex_);
    return budget_.exhausted() || (!work.was_deferred && going_on_.size() >= kInterleavedMax);
  }

  void defer(WorkPtr work) {
    discard(*work);
    work->read->restart();
    work->was_deferred = true;
    MutexLock lock(mutex_);
    deferred_.push_back(std::move(work));
  }

  void send(WorkPtr work, bool last) {
    if (last) work->encoder.close();
    {
      MutexLock lock(mutex_);
      charge_encoder(*work);
      if (last) budget_.complete(*work->charge);
    }
    work->encoder_bytes = 0;
    work->sent_part = true;
    // The last owner of the part is the connection, when it has written it or is closed.
    const auto on_drop = [pool = shared_from_this(), charge = work->charge](const http::Encoded* gone) {
      const size_t bytes = gone->bytes.size();
      delete gone;
      pool->release(*charge, bytes);
    };
    work->reply.send_part({new http::Encoded{work->encoder.codec(), work->encoder.take()}, on_drop}, last);
    if (!last) wait_for_turn(std::move(work));
  }

  // --- Accounting

  void charge_encoder(Work& work) REQUIRES(mutex_) {
    const size_t before = std::exchange(work.encoder_bytes, work.encoder.size());
    budget_.resize(*work.charge, work.charge->bytes - before + work.encoder_bytes);
  }

  // Frees the bytes that were encoded but not sent.
  void discard(Work& work) {
    work.encoder = http::PartsEncoder(work.encoder.codec());
    release(*work.charge, std::exchange(work.encoder_bytes, 0));
  }

  // On any thread, in the midst of a connection's work: nothing may be answered here.
  void release(ResponseBudget::Charge& charge, size_t bytes) {
    MutexLock lock(mutex_);
    budget_.resize(charge, charge.bytes - bytes);
    if (waiting() > 0) changed_.notify_one();
  }

  const Parts parts_;
  std::vector<std::thread> threads_;
  mutable Mutex mutex_;
  Condition changed_;
  ResponseBudget budget_ GUARDED_BY(mutex_);
  WorkQueue fresh_ GUARDED_BY(mutex_);        // to begin
  WorkQueue going_on_ GUARDED_BY(mutex_);     // have their turn again
  WorkQueue deferred_ GUARDED_BY(mutex_);     // long responses that will start again; they hold no parts
  BlockedQueues blocked_ GUARDED_BY(mutex_);  // waiting for the budget; no queue is empty
  size_t blocked_count_ GUARDED_BY(mutex_) = 0;
  size_t running_ GUARDED_BY(mutex_) = 0;
  uint64_t turn_ GUARDED_BY(mutex_) = 0;
  bool stopping_ GUARDED_BY(mutex_) = false;
};

LargeReads::LargeReads(Parts parts) : pool_(std::make_shared<Pool>(std::move(parts))) {}
LargeReads::~LargeReads() { stop(); }
void LargeReads::start() { pool_->start(); }
void LargeReads::stop() { pool_->stop(); }
void LargeReads::submit(std::unique_ptr<LargeRead> read, http::Reply reply, ConnectionId connection) {
  pool_->submit(make_work(std::move(read), std::move(reply), std::move(connection)));
}
void LargeReads::send_or_submit(const http::Message& response, std::unique_ptr<LargeRead> read, http::Reply reply,
                                ConnectionId connection) {
  pool_->send_or_submit(response, make_work(std::move(read), std::move(reply), std::move(connection)));
}
LargeReads::Stats LargeReads::stats() const { return pool_->stats(); }

}  // namespace rpc
