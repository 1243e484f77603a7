#include "rpc/reads/write_responses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "apply/shape.h"
#include "base/check.h"
#include "base/thread.h"
#include "base/worker_pool.h"
#include "member/runtime/options.h"
#include "rpc/reads/stripped_values.h"

namespace rpc {

class WriteResponses::Sender : public std::enable_shared_from_this<Sender> {
 public:
  Sender(size_t response_bytes_max, std::function<std::unique_ptr<mvcc::Reader>()> reader)
      : response_bytes_max_(response_bytes_max), reader_(std::move(reader)) {}

  void send(Response response) EXCLUDES(mutex_) {
    const auto job = std::make_shared<Job>(Job{std::move(response)});
    bool fits = false;
    {
      MutexLock lock(mutex_);
      fits = charge(*job);
    }
    if (!fits) return postpone(job);
    if (job->response.bytes <= kInlineBytes) return encode(*job);
    encoder_.submit([this, job] { encode(*job); });
  }

  void stop() EXCLUDES(mutex_) {
    encoder_.stop();
    Queues dropped;
    MutexLock lock(mutex_);
    dropped.swap(waiting_);
    reservation_ = {};
    waiting_count_ = kWaitingMax;  // nothing waits from now on
  }

 private:
  struct Job {
    Response response;
    std::optional<std::string> stripped = {};  // serialized without its values; response.message is then empty
    std::shared_ptr<size_t> overtaking = {};   // of the reservation that it overtook, which counts its bytes
  };
  using JobPtr = std::shared_ptr<Job>;
  struct Queue {
    std::multimap<size_t, JobPtr> jobs;  // by size, so that none waits behind one that does not fit
    uint64_t turn = 0;                   // the lowest is served first
  };
  using Queues = std::unordered_map<const http::Peer*, Queue>;
  // For the first response in turn that does not fit. Others overtake it only as far as they leave room for it, so it
  // fits once the responses that were charged before it have been read.
  struct Reservation {
    JobPtr job;
    std::shared_ptr<size_t> overtaking;  // bytes held by the responses that were charged since
  };
  struct Taken {
    std::vector<JobPtr> charged;
    std::vector<JobPtr> canceled;
  };

  bool charge(Job& job) REQUIRES(mutex_) {
    const Response& response = job.response;
    const auto found = held_.find(response.connection.get());
    const size_t held = found == held_.end() ? 0 : found->second;
    const size_t total_factor = held > 0 && response.may_wait ? kBacklogFactor : kProcessFactor;
    const bool fits = held + response.bytes <= kConnectionFactor * response_bytes_max_ &&
                      total_ + response.bytes <= total_factor * response_bytes_max_ && respects_reservation(job);
    if (!fits && (held > 0 || response.bytes > kFirstResponseBytes)) return false;
    held_[response.connection.get()] += response.bytes;
    total_ += response.bytes;
    if (reservation_.job.get() == &job) reservation_ = {};
    job.overtaking = reservation_.overtaking;
    if (job.overtaking) *job.overtaking += response.bytes;
    return true;
  }

  bool respects_reservation(const Job& job) const REQUIRES(mutex_) {
    if (!reservation_.job || reservation_.job.get() == &job || !job.response.may_wait) return true;
    return *reservation_.overtaking + job.response.bytes + reservation_.job->response.bytes <=
           kProcessFactor * response_bytes_max_;
  }

  // On any thread, also in the midst of a connection's work, so nothing is sent here.
  void release(const http::Peer* connection, size_t bytes, size_t* overtaking) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    total_ -= bytes;
    if (overtaking != nullptr) *overtaking -= bytes;
    if ((held_[connection] -= bytes) == 0) held_.erase(connection);
    request_resume();
  }

  void postpone(const JobPtr& job) EXCLUDES(mutex_) {
    Response& response = job->response;
    strip_values(*response.message);
    std::unique_ptr<http::Message> message(response.message->New());
    message.swap(response.message);
    if (response.may_wait && message->ByteSizeLong() <= kUncountedBytes) {
      job->stripped = message->SerializeAsString();  // the objects take about ten times as much
      MutexLock lock(mutex_);
      if (waiting_count_ < kWaitingMax) {
        Queue& queue = waiting_[response.connection.get()];
        if (queue.jobs.empty()) queue.turn = ++last_turn_;
        queue.jobs.emplace(response.bytes, job);
        ++waiting_count_;
        return request_resume();
      }
    }
    response.reply.send(::fail(response.dropped(*message, "too many large responses are unread")));
  }

  void request_resume() REQUIRES(mutex_) {
    if (!waiting_.empty() && !std::exchange(resume_requested_, true)) encoder_.submit([this] { resume(); });
  }

  void resume() EXCLUDES(mutex_) {
    const Taken taken = take_ready();
    for (const JobPtr& job : taken.canceled) job->response.reply.fail(Code::kCancelled, member::kErrorCancelled);
    for (const JobPtr& job : taken.charged) encode(*job);
  }

  // Charges one waiting response of each connection that has room. Connections take turns.
  Taken take_ready() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    resume_requested_ = false;
    std::vector<Queue*> queues;
    queues.reserve(waiting_.size());
    for (auto& [connection, queue] : waiting_) queues.push_back(&queue);
    std::ranges::sort(queues, {}, &Queue::turn);
    if (reservation_.job && !reservation_.job->response.reply.wanted()) reservation_ = {};
    Taken taken;
    for (Queue* queue : queues) {
      const JobPtr smallest = queue->jobs.begin()->second;
      if (!smallest->response.reply.wanted()) {
        if (reservation_.job == smallest) reservation_ = {};
        taken.canceled.push_back(smallest);
      } else if (charge(*smallest)) {
        taken.charged.push_back(smallest);
        queue->turn = ++last_turn_;
      } else {
        if (!reservation_.job && !held_.contains(smallest->response.connection.get()))
          reservation_ = {smallest, std::make_shared<size_t>(0)};
        continue;
      }
      queue->jobs.erase(queue->jobs.begin());
      --waiting_count_;
    }
    std::erase_if(waiting_, [](const auto& entry) { return entry.second.jobs.empty(); });
    if (!taken.charged.empty() || !taken.canceled.empty()) request_resume();
    return taken;
  }

  // The response is charged until the socket has taken it, or the client is gone.
  void encode(Job& job) EXCLUDES(mutex_) {
    Response& response = job.response;
    const auto on_drop = [self = shared_from_this(), connection = response.connection, bytes = response.bytes,
                          overtaking = job.overtaking](const http::Encoded* gone) {
      delete gone;
      self->release(connection.get(), bytes, overtaking.get());
    };
    std::shared_ptr<http::Encoded> encoded(
        new http::Encoded{.codec = response.reply.codec(), .bytes = {}, .revision = response.revision}, on_drop);
    if (!response.reply.wanted()) return response.reply.fail(Code::kCancelled, member::kErrorCancelled);
    if (job.stripped) {
      CHECK(apply::parse_nested(*job.stripped, response.message.get()));
      if (const Status restored = restore_values(*response.message, *reader_()); !restored) {
        return response.reply.send(::fail(response.dropped(*response.message, restored.error().message)));
      }
    }
    http::PartsEncoder encoder(encoded->codec);
    encoder.add(*response.message);
    encoder.close();
    response.message.reset();
    encoded->bytes = encoder.take();
    response.reply.send_part(std::move(encoded), /*last=*/true);
  }

  const size_t response_bytes_max_;
  const std::function<std::unique_ptr<mvcc::Reader>()> reader_;
  Mutex mutex_;
  std::unordered_map<const http::Peer*, size_t> held_ GUARDED_BY(mutex_);
  size_t total_ GUARDED_BY(mutex_) = 0;
  Queues waiting_ GUARDED_BY(mutex_);  // no queue is empty
  Reservation reservation_ GUARDED_BY(mutex_);
  size_t waiting_count_ GUARDED_BY(mutex_) = 0;
  uint64_t last_turn_ GUARDED_BY(mutex_) = 0;
  bool resume_requested_ GUARDED_BY(mutex_) = false;
  WorkerPool encoder_{"write-responses", 1, SIZE_MAX};  // the charges limit its queue
};

WriteResponses::WriteResponses(int64_t response_bytes_max, std::function<std::unique_ptr<mvcc::Reader>()> reader)
    : sender_(std::make_shared<Sender>(response_bytes_max, std::move(reader))) {}

void WriteResponses::send(Response response) { sender_->send(std::move(response)); }
void WriteResponses::stop() { sender_->stop(); }

}  // namespace rpc
