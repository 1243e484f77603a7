#include "member/alarms/write_queue.h"

#include <algorithm>
#include <string>

#include "apply/shape.h"
#include "member/runtime/options.h"

namespace member {
namespace {

constexpr int kStartsPerDrain = 256;  // of each lane; then the thread serves its other work

}  // namespace

WriteQueue::WriteQueue(Parts parts)
    : parts_(std::move(parts)),
      window_bytes_(std::clamp(parts_.quota.quota_bytes() / kWindowsPerQuota, kWindowBytesMin, kWindowBytesMax)) {}

WriteQueue::Lane& WriteQueue::lane_of(const Write& write) {
  const bool small = write.growth_.bytes <= kSmallWriteBytes && write.growth_.copied_keys.empty();
  return lanes_[small ? 0 : 1];
}

// A write that fits only if those in flight turn out smaller, as conditional transactions may, waits for them.
// The free space is read again here, because a write may have finished since Quota::admits().
bool WriteQueue::reserve(Write& write, int64_t growth_bytes) {
  if (write.finished_) return true;
  Lane& lane = lane_of(write);
  const int64_t in_flight = lanes_[0].reserved_bytes + lanes_[1].reserved_bytes;
  if (lane.reserved_bytes >= window_bytes_) return false;
  if (in_flight + growth_bytes > parts_.quota.free_bytes()) return false;
  const int64_t margin = std::min(std::ssize(write.growth_.copied_keys) * kCopyMarginBytes, window_bytes_);
  write.reserved_bytes_ = growth_bytes + margin;
  lane.reserved_bytes += write.reserved_bytes_;
  return true;
}

void WriteQueue::add(const std::shared_ptr<Write>& write, Command command) {
  const WriteGrowth& growth = write->growth_;
  if (growth.bytes == 0) return propose(std::move(command));
  bool reserved = false;
  bool queued = false;
  {
    MutexLock lock(mutex_);
    Lane& lane = lane_of(*write);
    // The size of a copied value is read by drain(), not by the caller's thread.
    reserved = lane.waiting.empty() && growth.copied_keys.empty() && reserve(*write, growth.bytes);
    queued = !reserved && lane.waiting.size() < kProposalsWaitingMax;
    if (queued) lane.waiting.push_back(write);
  }
  if (reserved) return propose(std::move(command));
  if (queued) return resume();
  parts_.waiters.complete(write->request_id_, ::fail(Code::kResourceExhausted, kErrorTooManyRequests));
}

void WriteQueue::finish(Write& write) {
  if (write.growth_.bytes == 0) return;
  {
    MutexLock lock(mutex_);
    write.finished_ = true;
    lane_of(write).reserved_bytes -= std::exchange(write.reserved_bytes_, 0);
    if (lanes_[0].waiting.empty() && lanes_[1].waiting.empty()) return;
  }
  resume();
}

void WriteQueue::resume() {
  {
    MutexLock lock(mutex_);
    const bool idle = lanes_[0].waiting.empty() && lanes_[1].waiting.empty();
    if (idle || std::exchange(drain_requested_, true)) return;
  }
  if (parts_.defer([this] { drain(); })) return;
  MutexLock lock(mutex_);
  drain_requested_ = false;
}

// Only one thread runs this, so the first write of a lane stays first while the mutex is released.
void WriteQueue::drain() {
  {
    MutexLock lock(mutex_);
    drain_requested_ = false;
  }
  for (const size_t lane : {0, 1}) {
    int started = 0;
    while (started < kStartsPerDrain && start_first(lane)) ++started;
    if (started == kStartsPerDrain) resume();
  }
}

// False: the lane is empty, or its first write must wait.
bool WriteQueue::start_first(size_t lane) {
  std::shared_ptr<Write> write;
  {
    MutexLock lock(mutex_);
    if (lanes_[lane].waiting.empty() || lanes_[lane].reserved_bytes >= window_bytes_) return false;
    write = lanes_[lane].waiting.front();
  }
  const uint64_t id = write->request_id_;
  auto command = parts_.waiters.untaken(id, parts_.clock.monotonic());
  const int64_t copied = command ? copied_bytes(*write) : 0;
  const bool too_large = copied > parts_.copied_bytes_max;
  const bool admitted = command && !too_large && parts_.quota.admits(write->growth_.bytes + copied);
  {
    MutexLock lock(mutex_);
    if (admitted && !reserve(*write, write->growth_.bytes + copied)) return false;
    lanes_[lane].waiting.pop_front();
  }
  if (admitted) {
    propose(std::move(*command));
  } else if (command && too_large) {
    const std::string cause = "its ignore_value puts would copy more than " + std::to_string(parts_.copied_bytes_max) +
                              " bytes (--max-response-bytes)";
    refuse_unless_repeat(*command, [cause](const Done& done) {
      done(::fail(Code::kResourceExhausted, "etcdserver: the request was not applied: " + cause));
    });
  } else if (command) {
    refuse_unless_repeat(*command, std::bind_front(&Quota::refuse, &parts_.quota));
  }
  return true;
}

// Decodes the command again, so that the writes that are admitted need not keep a copy of their identity.
void WriteQueue::refuse_unless_repeat(const Command& command, std::function<void(Done)> refuse) const {
  Done done = std::bind_front(&Waiters::complete, &parts_.waiters, command.request_id);
  conclavepb::Entry write;
  if (!apply::parse_nested(*command.data, &write)) return refuse(std::move(done));
  parts_.refuse_unless_repeat(write, std::move(done), std::move(refuse));
}

// Stops reading just above the limit. A missing or unreadable key is reported when the put is applied.
int64_t WriteQueue::copied_bytes(const Write& write) const {
  if (write.growth_.copied_keys.empty()) return 0;
  const auto reader = parts_.data.reader();
  int64_t bytes = 0;
  for (const Bytes& key : write.growth_.copied_keys) {
    if (const mvcc::KeyValuePtr kv = reader->get(key, 0).value_or(nullptr)) bytes += std::ssize(kv->value);
    if (bytes > parts_.copied_bytes_max) break;
  }
  return bytes;
}

void WriteQueue::propose(Command command) const {
  const uint64_t id = command.request_id;
  if (parts_.propose(std::move(command))) return;
  parts_.waiters.complete(id, ::fail(Code::kResourceExhausted, kErrorTooManyRequests));
}

}  // namespace member
