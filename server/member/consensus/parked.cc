#include "member/consensus/parked.h"

#include <utility>

#include "member/runtime/options.h"

namespace member {

void Parked::add(uint64_t request_id, Time now) {
  const auto command = waiters_.untaken(request_id, now);
  if (!command) return;
  const size_t bytes = command->data->size();
  const bool fits = row_.empty() || (row_.size() < kProposalsWaitingMax && bytes_ + bytes <= kParkedBytesMax);
  if (!fits) return waiters_.complete(request_id, ::fail(Code::kResourceExhausted, kErrorTooManyRequests));
  row_.push_back({request_id, bytes});
  bytes_ += bytes;
}

std::vector<Command> Parked::take(Time now) {
  std::vector<Command> commands;
  commands.reserve(row_.size());
  for (const One& one : std::exchange(row_, {})) {
    if (auto command = waiters_.untaken(one.request_id, now)) commands.push_back(std::move(*command));
  }
  bytes_ = 0;
  return commands;
}

void Parked::drop_given_up(Time now) {
  std::erase_if(row_, [this, now](const One& one) {
    if (waiters_.untaken(one.request_id, now)) return false;
    bytes_ -= one.bytes;
    return true;
  });
}

}  // namespace member
