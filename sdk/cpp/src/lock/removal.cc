#include "lock/removal.h"

#include <string>
#include <utility>

#include "codec/codec.h"
#include "lock/hold.h"
#include "session/cleanup.h"

namespace conclave::inline v1::internal {

namespace {

class Removal : public std::enable_shared_from_this<Removal> {
 public:
  Removal(std::shared_ptr<SessionCore> session, LockName name, LocalQueue::Ticket ticket, std::string marker,
          std::int64_t created)
      : session_(std::move(session)),
        name_(std::move(name)),
        ticket_(ticket),
        marker_(std::move(marker)),
        created_(created),
        busy_(session_->core().busy()),
        pending_(session_->group().begin_release(name_.name)) {}

  ~Removal() { session_->queue().leave(name_.name, ticket_); }

  void start() {
    run_cleanup(session_->core(), {.action = "release " + name_.name,
                                   .send = std::bind_front(&Removal::send, shared_from_this()),
                                   .unfinished = std::bind_front(&Removal::unfinished, shared_from_this())});
  }

 private:
  void send(Done done) {
    const KeySpace& keys = session_->core().keys();
    const bool read = created_ == 0;
    const auto body = read ? encode_range({.key = name_.key, .keys_only = true}, keys)
                           : encode_txn(key_removal(name_.key, marker_, created_), keys);
    session_->start_request({.path = read ? path::kRange : path::kTxn,
                             .body = body ? body->dump() : std::string(),
                             .effect = read ? Effect::kNone : Effect::kIdempotent,
                             .attempt_max = session_->core().call_timeout(),
                             .budgeted = false,
                             .background = true},
                            session_->lost(), std::move(done));
  }

  // KeyAudit deletes a key that may not be read now, or that is created after the read.
  bool unfinished(const Result<Reply>& reply) {
    if (!session_->held()) return false;  // the key is deleted with the lease
    if (!reply) return created_ != 0 || reply.error().outcome != Outcome::kNeverWorks || Login::caused(reply.error());
    if (created_ != 0) return false;
    for (const KeyValue& kv : decode_range(reply->json, session_->core().keys()).kvs)
      created_ = number(kv.create_revision);
    if (created_ != 0) start();
    return false;
  }

  const std::shared_ptr<SessionCore> session_;
  const LockName name_;
  const LocalQueue::Ticket ticket_;
  const std::string marker_;
  std::int64_t created_;
  const std::shared_ptr<void> busy_;
  const std::shared_ptr<void> pending_;
};

}  // namespace

Txn key_removal(const std::string& key, const std::string& marker, std::int64_t created) {
  Txn txn;
  txn.when(compare::create_revision(key) == created).then(op::del(key));
  if (marker != key) txn.then(op::del(marker)).otherwise(op::del(marker));
  return txn;
}

void remove_in_background(const std::shared_ptr<SessionCore>& session, const LockName& name, LocalQueue::Ticket ticket,
                          const std::string& marker, std::int64_t created) {
  std::make_shared<Removal>(session, name, ticket, marker, created)->start();
}

}  // namespace conclave::inline v1::internal
