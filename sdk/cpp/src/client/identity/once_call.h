// A put, delete, transaction, grant or revocation. If the cluster supports exactly-once writes, it is sent with the
// client's identity and repeated like a read. Otherwise it is sent as it is.
//
// For registration_request(), it ends as soon as the client knows which of the two applies.
#pragma once

#include <optional>
#include <string>

#include "client/calls/pending_call.h"
#include "client/identity/envelope.h"
#include "client/identity/identity.h"

namespace conclave::inline v1::internal {

class OnceCall final : public PendingCall {
 public:
  static bool serves(const Request& request);

  using PendingCall::PendingCall;

 private:
  Task<Result<Reply>> run() override;
  void conclude(Result<Reply>& result) override;
  Task<Status> start_watches(std::uint64_t newest);             // see WatchStarts
  Task<Result<Identity::Step>> await_identity(Ticket* ticket);  // kIdentified or kPlain
  Task<Status> register_client();
  Task<Status> confirm_id(const Ticket& ticket);
  // These two return nothing if the write is to be sent again, with a new ticket or without one.
  Task<std::optional<Result<Reply>>> resolve_failure(const Ticket& ticket, Error error);
  Task<std::optional<Result<Reply>>> complete(const Ticket& ticket, Reply& reply);
  Task<Status> check_same_history(const Ticket& ticket);
  void note_lost_identity(const Ticket& ticket, Error& error);
  bool may_resend(const Error& error);
  CallPolicy unbudgeted() const;

  int resends_ = 0;
  std::optional<std::string> uncertainty_;  // why the write may have been applied under an earlier ticket
};

}  // namespace conclave::inline v1::internal
