#include "conclave/candidate.h"

#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "election/candidate_core.h"
#include "runtime/exhaustion.h"

namespace conclave {
inline namespace v1 {

class Candidate::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, CandidateOptions options)
      : handle_(std::move(handle)),
        candidate(std::make_shared<internal::CandidateCore>(handle_->core(), std::move(options))) {
    candidate->start();
    closer_ = handle_->core()->on_close([candidate = candidate] { candidate->ask_to_stop("the client was closed"); });
  }
  ~Impl() {
    handle_->core()->forget_close(closer_);
    candidate->end();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

 private:
  const std::shared_ptr<internal::Handle> handle_;  // ends last

 public:
  const std::shared_ptr<internal::CandidateCore> candidate;

 private:
  std::uint64_t closer_ = 0;
};

Candidate::Candidate(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Candidate::Candidate(Candidate&&) noexcept = default;
Candidate& Candidate::operator=(Candidate&&) noexcept = default;
Candidate::~Candidate() = default;

Result<Candidate> Candidate::open(const Client& client, CandidateOptions options) {
  if (options.election.empty()) return fail(Code::kInvalidArgument, "election: missing");
  if (!options.lead) return fail(Code::kInvalidArgument, "lead: missing");
  if (auto checked = internal::check_ttl(options.ttl); !checked) return fail(std::move(checked.error()));
  const auto& handle = internal::Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  return internal::catch_exhaustion("cannot open the candidate", [&]() -> Result<Candidate> {
    return Candidate(internal::make_homebound<Impl>(handle, std::move(options)));
  });
}

CandidateState Candidate::state() const { return impl_->candidate->state(); }
Status Candidate::wait_ready(CallOptions call) const {
  return block(impl_->candidate->core(), impl_->candidate->wait_ready(internal::Limit::of(call)));
}

void nonblocking::wait_ready(const Candidate& candidate, const CallOptions& call, Completion<void> done) {
  const auto& state = internal::Access::impl(candidate).candidate;
  start(state->core(), owning(state, state->wait_ready(internal::Limit::of(call))), std::move(done));
}

Status Candidate::close(CallOptions call) { return impl_->candidate->close(call); }

}  // namespace v1
}  // namespace conclave
