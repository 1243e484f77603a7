#include "call.h"

#include <linux/futex.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <climits>
#include <deque>
#include <unordered_map>
#include <vector>

#include "completion.h"
#include "runtime/guarded.h"

using conclave::internal::AnnotatedMutex;
using conclave::internal::MutexGuard;
using conclave::python::Rows;

namespace {

struct Inbox {
  ~Inbox() { ::close(descriptor); }

  void post(std::uint64_t id) {
    {
      const MutexGuard lock(mutex);
      ids.push_back(id);
      if (ids.size() > 1) return;
    }
    ::eventfd_write(descriptor, 1);
  }

  int descriptor = -1;
  AnnotatedMutex mutex;
  std::deque<std::uint64_t> ids CONCLAVE_GUARDED_BY(mutex);
};

struct Call;

// The calls that Python has not freed. It is never destroyed, because the SDK's threads may outlive exit().
struct Registry {
  AnnotatedMutex mutex;
  std::unordered_map<std::uint64_t, std::shared_ptr<Call>> calls CONCLAVE_GUARDED_BY(mutex);
};

Registry* registry = new Registry;
int process_id = ::getpid();
[[maybe_unused]] const int fork_handler = ::pthread_atfork(nullptr, nullptr, [] {
  registry = new Registry;  // one of the parent's threads may have held the mutex
  process_id = ::getpid();
});
std::atomic<std::uint64_t> last_id;

enum Stage : std::uint8_t { kPending, kAwaited, kComplete };

struct Call : conclave_call {
  std::atomic<int> stage = kPending;  // a futex, because signals do not interrupt a condition variable
  std::atomic<bool> claimed = false;
  Rows rows;
  std::shared_ptr<void> owner;
  std::vector<std::weak_ptr<Inbox>> subscribers CONCLAVE_GUARDED_BY(registry->mutex);
};

Call& state_of(conclave_call* call) { return *static_cast<Call*>(call); }

}  // namespace

struct conclave_mailbox {
  std::shared_ptr<Inbox> inbox = std::make_shared<Inbox>();
  const Registry* const origin = registry;
};

void conclave::python::complete(void* user, const conclave_error* error, Rows rows, std::shared_ptr<void> handle) {
  std::shared_ptr<Call> awaited;
  std::vector<std::weak_ptr<Inbox>> subscribers;
  const auto id = reinterpret_cast<std::uintptr_t>(user);
  {
    const MutexGuard lock(registry->mutex);
    const auto found = registry->calls.find(id);
    if (found == registry->calls.end() || found->second->stage == kComplete) return;
    Call& call = *found->second;
    if (error != nullptr && error->code != CONCLAVE_OK) call.error = *error;
    call.rows = std::move(rows);
    call.table = {call.rows.table.data(), call.rows.table.size()};
    call.bytes = {call.rows.bytes.data(), call.rows.bytes.size()};
    call.owner = std::move(handle);
    call.handle = call.owner.get();
    subscribers.swap(call.subscribers);
    if (call.stage.exchange(kComplete) == kAwaited) awaited = found->second;
  }
  if (awaited) ::syscall(SYS_futex, &awaited->stage, FUTEX_WAKE_PRIVATE, INT_MAX);
  for (const auto& subscriber : subscribers) {
    if (const auto inbox = subscriber.lock()) inbox->post(id);
  }
}

bool conclave::python::claim(conclave_call* call) { return !state_of(call).claimed.exchange(true); }

const int* conclave_process_id() { return &process_id; }

conclave_call* conclave_call_new() {
  const auto call = std::make_shared<Call>();
  call->id = ++last_id;
  call->user = std::bit_cast<void*>(static_cast<std::uintptr_t>(call->id));
  call->stop = conclave_stop_new();
  const MutexGuard lock(registry->mutex);
  registry->calls.emplace(call->id, call);
  return call.get();
}

void conclave_call_free(conclave_call* call) {
  std::shared_ptr<Call> removed;
  {
    const MutexGuard lock(registry->mutex);
    auto node = registry->calls.extract(call->id);
    if (!node) return;  // inherited
    removed = std::move(node.mapped());
  }
  if (removed->stage != kComplete) conclave_stop_request(removed->stop);
  conclave_stop_free(removed->stop);
  removed->owner = nullptr;
}

void conclave_call_notify(void* user) { conclave::python::complete(user, nullptr); }

int conclave_call_wait(conclave_call* call, int64_t timeout_ms) {
  std::atomic<int>& stage = state_of(call).stage;
  int seen = kPending;
  if (timeout_ms > 0 && (stage.compare_exchange_strong(seen, kAwaited) || seen == kAwaited)) {
    const timespec timeout{.tv_sec = timeout_ms / 1000, .tv_nsec = timeout_ms % 1000 * 1'000'000};
    ::syscall(SYS_futex, &stage, FUTEX_WAIT_PRIVATE, int{kAwaited}, &timeout);
  }
  return stage == kComplete ? 1 : 0;
}

conclave_mailbox* conclave_mailbox_new() {
  const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0) return nullptr;
  auto* mailbox = new conclave_mailbox;
  mailbox->inbox->descriptor = descriptor;
  return mailbox;
}

void conclave_mailbox_free(conclave_mailbox* mailbox) {
  if (mailbox->origin == registry) delete mailbox;
}

int conclave_mailbox_descriptor(const conclave_mailbox* mailbox) { return mailbox->inbox->descriptor; }

void conclave_mailbox_subscribe(conclave_mailbox* mailbox, conclave_call* call) {
  Call& state = state_of(call);
  {
    const MutexGuard lock(registry->mutex);
    if (state.stage != kComplete) {
      std::erase_if(state.subscribers, [&](const auto& old) { return old.expired() || old.lock() == mailbox->inbox; });
      state.subscribers.push_back(mailbox->inbox);
      return;
    }
  }
  mailbox->inbox->post(call->id);
}

size_t conclave_mailbox_take(conclave_mailbox* mailbox, uint64_t* ids, size_t capacity) {
  if (mailbox->origin != registry) return 0;  // the parent shares the descriptor
  Inbox& inbox = *mailbox->inbox;
  const MutexGuard lock(inbox.mutex);
  std::size_t count = 0;
  for (; count < capacity && !inbox.ids.empty(); inbox.ids.pop_front()) ids[count++] = inbox.ids.front();
  if (eventfd_t ignored = 0; inbox.ids.empty()) ::eventfd_read(inbox.descriptor, &ignored);
  return count;
}
