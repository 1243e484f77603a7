#include "rpc/reads/response_budget.h"

#include <algorithm>

namespace rpc {

bool ResponseBudget::allows(const Charge& charge, Step step) const {
  if (covered(charge, step)) return true;
  if (step == Step::kStart || step == Step::kStream || account_of(charge).has_overdraft) return false;
  if (overdrafts_ < kOverdraftsOfAnySize) return true;
  // The final size of a growing response is unknown, so further ones grow one at a time. Whole responses take a single
  // step, which limits them to one per thread.
  return overdraft_bytes_ < kOverdraftBytes && (step == Step::kWhole || overdrafts_growing_ == 0);
}

void ResponseBudget::begin(Charge& charge, Step step) {
  if (!covered(charge, step)) update(charge, charge.bytes, Overdraft::kGrowing);
}

void ResponseBudget::resize(Charge& charge, size_t bytes) {
  update(charge, bytes, bytes == 0 ? Overdraft::kNone : charge.overdraft);
}

void ResponseBudget::complete(Charge& charge) {
  if (charge.overdraft == Overdraft::kNone) return;
  const bool fits = charge.bytes == 0 || account_of(charge).bytes + charge.bytes <= allowance();
  update(charge, charge.bytes, fits ? Overdraft::kNone : Overdraft::kComplete);
}

ResponseBudget::Account ResponseBudget::account_of(const Charge& charge) const {
  const auto found = accounts_.find(charge.connection.get());
  return found == accounts_.end() ? Account() : found->second;
}

size_t ResponseBudget::allowance() const {
  if (allowances_used_ < kPressureBytes) return kConnectionBytes;
  return allowances_used_ < kProcessBytes ? kReducedConnectionBytes : 0;
}

// Whether the step is allowed without a new overdraft. Later parts leave half of the allowance to first parts, so that
// short responses overtake long ones on the same connection.
bool ResponseBudget::covered(const Charge& charge, Step step) const {
  if (charge.connection == nullptr || charge.overdraft != Overdraft::kNone) return true;
  const size_t held = account_of(charge).bytes;
  switch (step) {
    case Step::kStart:
      return held == 0 || held < allowance();
    case Step::kStream:
      return held == 0 || (allowances_used_ < kPressureBytes && held < allowance() / 2);
    case Step::kGrow:
      return held < allowance() / 2;
    case Step::kRefill:  // the client may be reading only this stream, so waiting for its others could deadlock
      return true;
    case Step::kWhole:
      break;
  }
  return false;
}

void ResponseBudget::update(Charge& charge, size_t bytes, Overdraft overdraft) {
  book(charge, /*add=*/false);
  charge.bytes = bytes;
  charge.overdraft = overdraft;
  book(charge, /*add=*/true);
}

void ResponseBudget::book(const Charge& charge, bool add) {
  const auto change = [add](size_t& total, size_t amount) { total = add ? total + amount : total - amount; };
  change(bytes_, charge.bytes);
  if (charge.connection == nullptr) return;
  Account& account = accounts_[charge.connection.get()];
  if (charge.overdraft == Overdraft::kNone) {
    // An unexpectedly large part can exceed the allowance; the excess delays only its own connection.
    allowances_used_ -= std::min(account.bytes, kConnectionBytes);
    change(account.bytes, charge.bytes);
    allowances_used_ += std::min(account.bytes, kConnectionBytes);
  } else {
    account.has_overdraft = add;
    change(overdraft_bytes_, charge.bytes);
    change(overdrafts_, 1);
    if (charge.overdraft == Overdraft::kGrowing) change(overdrafts_growing_, 1);
  }
  if (account.bytes == 0 && !account.has_overdraft) accounts_.erase(charge.connection.get());
}

}  // namespace rpc
