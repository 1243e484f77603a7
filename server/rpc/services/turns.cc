#include "rpc/services/turns.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <set>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/text.h"
#include "base/thread.h"
#include "rpc/services/context.h"

namespace rpc {
namespace {

using conclavepb::Entry;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnResponse;

constexpr int64_t kLeaseSeconds = 60;  // of a call that brings none
constexpr std::chrono::milliseconds kLookPeriod{100};
constexpr int kRejoinsMax = 3;
constexpr int kLooksPerPass = 256;

// If the key is new it enters the queue, else it keeps its place: answers with it and with who has the turn.
Entry entering(const Place& place, const std::string& value) {
  Entry command = if_created_at(0, place.key, {});
  auto& txn = *command.mutable_txn();
  auto& put = *txn.mutable_success(0)->mutable_request_put();
  put.set_key(place.key);
  put.set_value(value);
  put.set_lease(place.lease);
  txn.add_failure()->mutable_request_range()->set_key(place.key);
  for (auto* operations : {txn.mutable_success(), txn.mutable_failure()}) {
    *operations->Add()->mutable_request_range() = first_created(place.prefix);
  }
  return command;
}

// Rewrites the key, with its present value if `value` is null.
Entry claiming(const Place& place, const std::string* value) {
  Entry command = if_created_at(place.created, place.key, {});
  auto& put = *command.mutable_txn()->mutable_success(0)->mutable_request_put();
  put.set_key(place.key);
  put.set_lease(place.lease);
  put.set_ignore_value(value == nullptr);
  if (value != nullptr) put.set_value(*value);
  *command.mutable_txn()->add_success()->mutable_request_range() = first_created(place.prefix);
  return command;
}

// `response` is that of entering(), or of a claiming() that succeeded.
bool is_first(const Place& place, const TxnResponse& response) {
  const auto& owners = response.responses(1).response_range().kvs();
  return owners.empty() || owners[0].create_revision() == place.created;
}

Entry removing(const Place& place) {
  Entry command;
  auto& compare = *command.mutable_txn()->add_compare();
  compare.set_key(place.key);
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_mod_revision(place.claimed);
  command.mutable_txn()->add_success()->mutable_request_delete_range()->set_key(place.key);
  return command;
}

}  // namespace

std::string end_of_prefix(const std::string& prefix) {
  std::string end = prefix;
  end.back() = '/' + 1;
  return end;
}

RangeRequest first_created(const std::string& prefix) {
  RangeRequest range;
  range.set_key(prefix);
  range.set_range_end(end_of_prefix(prefix));
  range.set_sort_target(RangeRequest::CREATE);
  range.set_sort_order(RangeRequest::ASCEND);
  range.set_limit(1);
  return range;
}

Entry if_created_at(int64_t revision, const std::string& key, RequestOp command) {
  Entry entry;
  auto& txn = *entry.mutable_txn();
  auto& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::CREATE);
  compare.set_create_revision(revision);
  *txn.add_success() = std::move(command);
  return entry;
}

class Turns::Queue : public std::enable_shared_from_this<Queue> {
 public:
  Queue(member::Member& member, size_t request_bytes_max) : member_(member), request_bytes_max_(request_bytes_max) {}

  void start() {
    stream_ = member_.watches().open([this] {
      MutexLock lock(mutex_);
      woken_ = true;
      changed_.notify_one();
    });
    thread_ = std::thread([this] {
      begin_thread("turns");
      run();
    });
  }

  void stop() {
    if (!thread_.joinable()) return;
    {
      MutexLock lock(mutex_);
      stopping_ = true;
      changed_.notify_one();
    }
    thread_.join();
    stream_->close();
    watching_.clear();
    std::deque<CallPtr> dropped;
    MutexLock lock(mutex_);
    dropped.swap(fresh_);
  }

  void enter(Turns::Candidate candidate, http::Reply reply) {
    if (refuse_if_abandoned(reply)) return;
    if (calls_.load(std::memory_order_relaxed) >= kCallsMax) {
      return reply.fail(Code::kResourceExhausted, member::kErrorTooManyRequests);
    }
    auto call = std::make_shared<Call>(calls_, std::move(candidate), std::move(reply));
    if (call->candidate.lease != 0) return take_place(call, call->candidate.lease);
    Entry grant;
    const int64_t lease = member_.new_lease_id();
    grant.mutable_lease_grant()->set_id(lease);
    grant.mutable_lease_grant()->set_ttl(std::max(kLeaseSeconds, member_.options().lease_ttl_min_seconds()));
    const auto granted = [self = shared_from_this(), call, lease](const Result<apply::Message>& done) {
      if (!done) return call->reply.send(unknown(done.error()));
      call->place.own_lease = true;
      self->take_place(call, lease);
    };
    propose_for(*call, std::move(grant), granted);
  }

 private:
  struct Call {
    Call(std::atomic<size_t>& calls, Turns::Candidate what, http::Reply to)
        : count(calls), candidate(std::move(what)), reply(std::move(to)) {
      count.fetch_add(1, std::memory_order_relaxed);
    }
    ~Call() { count.fetch_sub(1, std::memory_order_relaxed); }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    std::atomic<size_t>& count;
    const Turns::Candidate candidate;
    Place place;
    int rejoins = 0;
    http::Reply reply;
  };
  using CallPtr = std::shared_ptr<Call>;

  struct WaitingKey {
    size_t calls = 0;
    int64_t claimed = 0;  // by a call that has ended; the last waiting call inherits it
  };

  // --- Any thread

  void propose_for(const Call& call, Entry command, member::Done done) {
    set_caller(command, call.candidate);
    member_.propose(std::move(command), std::move(done), wanted_by(call.reply));
  }

  void take_place(const CallPtr& call, int64_t lease) {
    Place& place = call->place;
    place.lease = lease;
    place.prefix = call->candidate.name + "/";
    place.key = place.prefix + hex_text(lease);
    Entry command = entering(place, call->candidate.value);
    if (command.txn().ByteSizeLong() > request_bytes_max_) {
      return refuse(call, {Code::kInvalidArgument, member::kErrorTooLarge});
    }
    const auto placed = [self = shared_from_this(), call](const Result<apply::Message>& done) {
      if (!done) return self->refuse(call, done.error());
      self->placed(call, static_cast<const TxnResponse&>(**done));
    };
    propose_for(*call, std::move(command), placed);
  }

  void placed(const CallPtr& call, const TxnResponse& response) {
    Place& place = call->place;
    place.entered = response.header().revision();
    if (response.succeeded()) {
      place.created = place.claimed = place.entered;
      return go_on(call, response);
    }
    const mvccpb::KeyValue& there = response.responses(0).response_range().kvs(0);
    place.created = there.create_revision();
    const bool sets_value = call->candidate.set_value && there.value() != call->candidate.value;
    if (!sets_value && was_granted(place)) return go_on(call, response);
    claim(call, sets_value);
  }

  // If an earlier call's removal comes first, the call joins the queue again.
  void claim(const CallPtr& call, bool sets_value) {
    if (!call->reply.wanted()) return leave(call->place);
    const auto claimed = [self = shared_from_this(), call](const Result<apply::Message>& done) {
      if (!done) return self->refuse(call, done.error());
      const auto& response = static_cast<const TxnResponse&>(**done);
      if (!response.succeeded() && ++call->rejoins <= kRejoinsMax) return self->take_place(call, call->place.lease);
      if (!response.succeeded()) return self->refuse(call, {Code::kUnknown, call->candidate.lost});
      call->place.claimed = is_first(call->place, response) ? 0 : response.header().revision();
      self->go_on(call, response);
    };
    propose_for(*call, claiming(call->place, sets_value ? &call->candidate.value : nullptr), claimed);
  }

  void grant(const CallPtr& call, int64_t revision) {
    const Place& place = call->place;
    if (!call->reply.wanted()) return leave(place);
    if (place.claimed == place.created) {
      MutexLock lock(mutex_);
      granted_.insert(place.created);
      if (granted_.size() > kCallsMax) granted_.erase(granted_.begin());
    }
    call->candidate.won(place, revision, std::move(call->reply));
  }

  // No call can remove a key that was granted, so its holder can lock again without a write, as in etcd.
  bool was_granted(const Place& place) {
    MutexLock lock(mutex_);
    return granted_.contains(place.created);
  }

  void go_on(const CallPtr& call, const TxnResponse& entered) {
    if (is_first(call->place, entered)) return grant(call, entered.header().revision());
    MutexLock lock(mutex_);
    if (stopping_) return;
    fresh_.push_back(call);
    changed_.notify_one();
  }

  void refuse(const CallPtr& call, const Error& error) {
    leave(call->place);
    call->reply.send(unknown(error));
  }

  void leave(const Place& place) {
    MutexLock lock(mutex_);
    if (stopping_ || (place.claimed == 0 && !place.own_lease)) return;
    leaving_.push_back(place);
    changed_.notify_one();
  }

  // --- The thread

  void run() {
    while (true) {
      std::deque<CallPtr> fresh;
      std::vector<Place> leaving;
      bool idle = false;
      {
        MutexLock lock(mutex_);
        const auto any = [this]()
                             REQUIRES(mutex_) { return stopping_ || woken_ || !fresh_.empty() || !leaving_.empty(); };
        if (watching_.empty() && not_left_.empty()) {
          while (!any()) changed_.wait(mutex_);
        } else {
          idle = !changed_.wait_for(mutex_, kLookPeriod, any);
        }
        if (stopping_) return;
        woken_ = false;
        fresh.swap(fresh_);
        leaving.swap(leaving_);
        if (idle) std::swap(leaving, not_left_);
      }
      for (const CallPtr& call : fresh) look(call);
      take_events();
      look_for_gone(idle ? watching_.size() : kLooksPerPass);
      for (const Place& place : leaving) remove(place);
    }
  }

  // Is it this call's turn?
  void look(const CallPtr& call) {
    const Place& place = call->place;
    RangeRequest before = first_created(place.prefix);
    before.set_sort_order(RangeRequest::DESCEND);
    before.set_max_create_revision(place.created - 1);
    before.set_keys_only(true);
    RangeResponse found;
    const auto reader = member_.reader();
    if (const Status read = reader->range(before, &found); !read) return refuse(call, read.error());
    if (found.kvs_size() == 0) return check(call);
    etcdserverpb::WatchCreateRequest watch;
    watch.set_watch_id(++last_watch_);
    watch.set_key(found.kvs(0).key());
    watch.set_start_revision(reader->at().revision + 1);
    watch.add_filters(etcdserverpb::WatchCreateRequest::NOPUT);
    watching_.emplace(last_watch_, call);
    ++waiting_keys_[place.key].calls;
    stream_->create(watch);
  }

  // Its turn has come, but its lease may have run out meanwhile.
  void check(const CallPtr& call) {
    member_.linearize([self = shared_from_this(), call](const Status& status) {
      if (!status) return self->refuse(call, status.error());
      const auto reader = self->member_.reader();
      const auto own = reader->get(call->place.key, 0);
      if (!own) return self->refuse(call, own.error());
      if (*own == nullptr || (*own)->create_revision != call->place.created) {
        return self->refuse(call, {Code::kUnknown, call->candidate.lost});
      }
      if ((*own)->mod_revision != call->place.claimed) return self->claim(call, false);
      self->grant(call, reader->at().revision);
    });
  }

  void take_events() {
    while (const auto response = stream_->take()) {
      const auto& message = response->message;
      if (message.events().empty() && !message.canceled()) continue;
      const auto found = watching_.find(message.watch_id());
      if (found == watching_.end()) continue;
      stream_->cancel(message.watch_id());  // a compacted watch keeps its id until it is cancelled, too
      look(forget(found));
    }
  }

  void look_for_gone(size_t calls_max) {
    auto next = watching_.upper_bound(last_looked_);
    for (size_t i = 0; i < calls_max && !watching_.empty(); ++i) {
      if (next == watching_.end()) next = watching_.begin();
      const auto at = next++;
      last_looked_ = at->first;
      const Status serving = member_.serving();
      if (serving && at->second->reply.wanted()) continue;
      stream_->cancel(at->first);
      const CallPtr call = forget(at);
      if (serving) {
        leave(call->place);
      } else {
        call->reply.send(::fail(serving.error()));  // the key stays, as in stop()
      }
    }
  }

  using Watching = std::map<int64_t, CallPtr>;
  CallPtr forget(Watching::iterator watch) {
    CallPtr call = std::move(watch->second);
    watching_.erase(watch);
    const auto key = waiting_keys_.find(call->place.key);
    if (--key->second.calls > 0) return call;
    call->place.claimed = std::max(call->place.claimed, key->second.claimed);
    waiting_keys_.erase(key);
    return call;
  }

  // Tried again until it is known to be done or on its way. Not if another call waits for the same turn: a client that
  // lost its connection has asked again.
  void remove(const Place& place) {
    if (const auto shared = waiting_keys_.find(place.key); shared != waiting_keys_.end()) {
      shared->second.claimed = std::max(shared->second.claimed, place.claimed);
      return;
    }
    Entry command;
    if (place.own_lease) {
      command.mutable_lease_revoke()->set_id(place.lease);
    } else {
      command = removing(place);
    }
    command.set_internal(true);  // the caller's entry must go even if the caller has lost its permission
    member_.propose(std::move(command), [self = shared_from_this(), place](const Result<apply::Message>& done) {
      if (done) return;
      const Code code = done.error().code;
      const bool again =
          code == Code::kUnavailable || code == Code::kDeadlineExceeded || code == Code::kResourceExhausted;
      if (!again) return;
      MutexLock lock(self->mutex_);
      if (self->stopping_ || self->not_left_.size() >= kCallsMax) return;
      if (self->not_left_.empty()) self->woken_ = true;  // it may be waiting for something to do
      self->not_left_.push_back(place);
      self->changed_.notify_one();
    });
  }

  member::Member& member_;
  const size_t request_bytes_max_;
  std::atomic<size_t> calls_{0};
  std::thread thread_;

  // The thread's own, and stop()'s after it.
  std::shared_ptr<watch::Stream> stream_;
  Watching watching_;  // by the watch of the key before
  std::unordered_map<std::string, WaitingKey> waiting_keys_;
  int64_t last_watch_ = 0;
  int64_t last_looked_ = 0;

  Mutex mutex_;
  Condition changed_;
  std::deque<CallPtr> fresh_ GUARDED_BY(mutex_);    // in the queue, and not first
  std::vector<Place> leaving_ GUARDED_BY(mutex_);   // to be removed
  std::vector<Place> not_left_ GUARDED_BY(mutex_);  // that failed; again after kLookPeriod
  std::set<int64_t> granted_ GUARDED_BY(mutex_);    // create revisions of the latest keys that won on this member
  bool woken_ GUARDED_BY(mutex_) = false;           // by the hub
  bool stopping_ GUARDED_BY(mutex_) = false;
};

Turns::Turns(member::Member& member, size_t request_bytes_max)
    : queue_(std::make_shared<Queue>(member, request_bytes_max)) {}
Turns::~Turns() { stop(); }
void Turns::start() { queue_->start(); }
void Turns::stop() { queue_->stop(); }
void Turns::enter(Candidate candidate, http::Reply reply) { queue_->enter(std::move(candidate), std::move(reply)); }

}  // namespace rpc
