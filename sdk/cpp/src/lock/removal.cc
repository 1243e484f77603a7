#include "lock/removal.h"

#include <string>
#include <utility>

#include "codec/codec.h"
#include "lock/hold.h"
#include "session/cleanup.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kSecondPass{1};

class Removal : public std::enable_shared_from_this<Removal> {
 public:
  Removal(std::shared_ptr<SessionCore> session, std::string name, LocalQueue::Ticket ticket, std::string body,
          bool twice)
      : session_(std::move(session)),
        name_(std::move(name)),
        ticket_(ticket),
        body_(std::move(body)),
        twice_(twice),
        busy_(session_->core().busy()),
        pending_(session_->group().begin_release(name_)) {}

  ~Removal() { session_->queue().leave(name_, ticket_); }

  void start() {
    run_cleanup(session_->core(), {.action = "release " + name_,
                                   .send = std::bind_front(&Removal::send, shared_from_this()),
                                   .unfinished = std::bind_front(&Removal::unfinished, shared_from_this())});
  }

 private:
  void send(Done done) {
    session_->start_request({.path = path::kTxn,
                             .body = body_,
                             .effect = Effect::kIdempotent,
                             .attempt_max = session_->core().call_timeout(),
                             .budgeted = false,
                             .background = true},
                            session_->lost(), std::move(done));
  }

  bool unfinished(const Result<Reply>& reply) {
    if (!session_->held()) return false;  // the key is deleted with the lease
    if (reply) {
      if (std::exchange(twice_, false))
        session_->core().loop().at(after(kSecondPass), [self = shared_from_this()] { self->start(); });
      return false;
    }
    // An unconfirmed creation was most likely refused for the same reason. If not, KeyAudit deletes the key.
    return !twice_ || reply.error().outcome != Outcome::kNeverWorks || Login::caused(reply.error());
  }

  const std::shared_ptr<SessionCore> session_;
  const std::string name_;
  const LocalQueue::Ticket ticket_;
  const std::string body_;
  bool twice_;
  const std::shared_ptr<void> busy_;
  const std::shared_ptr<void> pending_;
};

}  // namespace

void remove_in_background(const std::shared_ptr<SessionCore>& session, const LockName& name, LocalQueue::Ticket ticket,
                          const Txn& txn, bool twice) {
  auto body = encode_txn(txn, session->core().keys());
  std::make_shared<Removal>(session, name.name, ticket, body ? body->dump() : std::string(), twice)->start();
}

}  // namespace conclave::inline v1::internal
