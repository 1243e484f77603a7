#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "conclave/barrier.h"
#include "lock/claim.h"
#include "lock/hold.h"
#include "lock/ownership.h"
#include "once/certain.h"
#include "recipes/barrier_entry.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Hold;
using internal::LockName;
using internal::make_homebound;
using internal::TimePoint;

class Presence::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::unique_ptr<Hold> hold, Revision ready)
      : handle_(std::move(handle)),
        session_(hold->session().shared_from_this()),
        name_(hold->name()),
        ready_(ready),
        ownership_(std::make_shared<internal::Ownership>(*hold)),
        hold_(std::move(hold)) {
    ownership_->start();
  }
  ~Impl() { ownership_->end(); }

  std::stop_token lost() const { return ownership_->lost(); }
  bool held() const { return hold_ != nullptr && ownership_->held(); }
  Status leave(const CallOptions& call);

 private:
  Status step(const Client& client, const RangeResult& inside, TimePoint deadline, const std::stop_token& stop);
  Status remove(TimePoint deadline, const std::stop_token& stop, const std::vector<Op>& also = {});

  const std::shared_ptr<internal::Handle> handle_;
  const std::shared_ptr<internal::SessionCore> session_;
  const LockName name_;
  const Revision ready_;  // when all had come; who came later waits for the next round
  const std::shared_ptr<internal::Ownership> ownership_;
  std::unique_ptr<Hold> hold_;  // null once left
};

Status Presence::Impl::remove(TimePoint deadline, const std::stop_token& stop, const std::vector<Op>& also) {
  auto removed = hold_->remove(internal::rest_of(deadline, stop), also);
  hold_ = nullptr;  // what is not certain goes on in the background
  return removed;
}

// As etcd's Go client: the first that came stays to the end and waits for the last; all others go and wait for the
// first. So the way is clear for the next round before anybody returns.
Status Presence::Impl::step(const Client& client, const RangeResult& inside, TimePoint deadline,
                            const std::stop_token& stop) {
  const std::string first = inside.kvs.front().key;
  std::string awaited = first;
  if (hold_ && first == hold_->key()) {
    // In one transaction: a key without the ready key would count for the next round.
    if (inside.kvs.size() == 1) return remove(deadline, stop, {op::del(internal::ready_key(name_))});
    awaited = inside.kvs.back().key;
  } else if (hold_) {
    if (auto removed = remove(deadline, stop); !removed) return removed;
  }
  auto gone = internal::next_change(
      client, {.key = awaited, .from = Revision{number(inside.revision) + 1}, .puts = false}, deadline, stop);
  if (!gone) return fail(std::move(gone.error()));
  return {};  // or a gap: look again
}

Status Presence::Impl::leave(const CallOptions& call) {
  if (session_->core().forked()) return fail(internal::Core::forked_error());
  if (!hold_) return fail(Code::kAborted, "this participant has already left the barrier");
  ownership_->end();
  const TimePoint deadline = internal::deadline_of(call, std::nullopt);
  const AnyStop either{call.stop, session_->lost()};
  const Client client = Access::client(handle_);
  Status done;
  bool empty = false;
  while (done && !empty && session_->held()) {
    auto inside = internal::read_range(internal::Access::core(client),
                                       {.key = name_.range,
                                        .prefix = true,
                                        .order = SortOrder::kAscend,
                                        .sort_by = SortTarget::kCreate,
                                        .keys_only = true,
                                        .max_create_revision = ready_},
                                       deadline, either.token());
    if (!inside) {
      done = fail(std::move(inside.error()));
    } else {
      empty = inside->kvs.empty();
      if (!empty) done = step(client, *inside, deadline, either.token());
    }
  }
  if (empty && hold_) done = remove(deadline, either.token());  // it was removed by somebody: this tells
  hold_ = nullptr;
  if (!empty && !session_->held()) done = fail(session_->loss());
  return ownership_->observe(std::move(done));
}

Presence::Presence(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Presence::Presence(Presence&&) noexcept = default;
Presence& Presence::operator=(Presence&&) noexcept = default;
Presence::~Presence() = default;
std::stop_token Presence::lost() const { return impl_->lost(); }
bool Presence::held() const { return impl_->held(); }
Status Presence::leave(CallOptions call) { return impl_->leave(call); }

class DoubleBarrier::Impl {
 public:
  Impl(const Session& session, std::string name, int count)
      : handle_(Access::handle(session)),
        count_(count),
        claim_(session, {.name = std::move(name), .kind = internal::HoldKind::kPresence}) {}

  Result<Presence> enter(const CallOptions& call) const;

 private:
  const std::shared_ptr<internal::Handle> handle_;
  const int count_;
  const internal::Claim claim_;
};

Result<Presence> DoubleBarrier::Impl::enter(const CallOptions& call) const {
  if (count_ < 1)
    return fail(Code::kInvalidArgument, claim_.spec().name + ": the participant count must be at least 1");
  Revision ready{};
  auto hold = claim_.wait_with(call, [&](Hold& own, TimePoint deadline) -> Status {
    auto opened = internal::enter_round(Access::client(handle_), own, count_, deadline, call.stop);
    if (!opened) return fail(std::move(opened.error()));
    ready = *opened;
    return {};
  });
  if (!hold) return fail(std::move(hold.error()));
  return Presence(make_homebound<Presence::Impl>(handle_, std::move(*hold), ready));
}

DoubleBarrier::DoubleBarrier(const Session& session, std::string name, int count)
    : impl_(make_homebound<Impl>(session, std::move(name), count)) {}

Result<Presence> DoubleBarrier::enter(CallOptions call) const { return impl_->enter(call); }

}  // namespace v1
}  // namespace conclave
