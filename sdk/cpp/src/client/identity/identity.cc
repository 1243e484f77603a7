#include "client/identity/identity.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "runtime/invariant.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kRecheckPauseMin{1};  // a new cluster enables the feature once its last member is up
constexpr std::chrono::seconds kRecheckPauseMax{60};
// A burst of new clients can evict an ID within seconds. Recipes promise an outcome even then, so they confirm sooner.
constexpr int kRecipePauseDivisor = 5;
constexpr int kRoundTripsToConfirm = 3;  // the confirmation, the write and a margin
// One write that waited for a failover says little about the next, so the estimate at most doubles above this.
constexpr std::chrono::nanoseconds kPlausibleRoundTrip = std::chrono::milliseconds(250);
std::atomic<bool> fallback_forced{false};
}  // namespace

void Identity::force_fallback(bool forced) { fallback_forced = forced; }

Identity::Identity() : support_(fallback_forced ? Support::kNo : Support::kUnknown), recheck_at_(kNever) {}

void Identity::set_idle_after(std::chrono::milliseconds time) {
  const MutexGuard lock(mutex_);
  idle_after_ = time;
}

Identity::Step Identity::next(Ticket* ticket, const std::optional<Unrepeatable>& write) {
  const MutexGuard lock(mutex_);
  if (is_registration_due() && !std::exchange(registering_, true)) return Step::kRegister;
  if (support_ == Support::kNo) return Step::kPlain;
  if (is_registration_due() || (ticket != nullptr && numbers_.open.size() == kWindow)) return Step::kWait;
  if (ticket == nullptr) return Step::kIdentified;
  if (write && is_confirmation_due(*write)) {
    if (std::exchange(confirming_, true)) return Step::kWait;
    *ticket = skip_number();
    return Step::kConfirm;
  }
  *ticket = ticket_for(numbers_.floor + numbers_.open.size());
  CONCLAVE_INVARIANT(!id_.empty() && numbers_.open.size() < kWindow);
  numbers_.open.push_back(true);
  return Step::kIdentified;
}

bool Identity::is_confirmation_due(const Unrepeatable& write) const {
  const TimePoint now = BootClock::now();
  const std::chrono::milliseconds pause = write.of_recipe ? idle_after_ / kRecipePauseDivisor : idle_after_;
  return now >= used_at_ + pause && write.deadline > now + kRoundTripsToConfirm * round_trip_;
}

void Identity::end_confirming(bool responded) {
  {
    const MutexGuard lock(mutex_);
    CONCLAVE_INVARIANT(confirming_);
    confirming_ = false;
    if (responded) used_at_ = BootClock::now();
  }
  changed_.notify();
}

// Takes the next number and finishes it at once. The window must have room.
Ticket Identity::skip_number() {
  CONCLAVE_INVARIANT(numbers_.open.size() < kWindow);
  Ticket ticket = ticket_for(numbers_.floor + numbers_.open.size());
  if (numbers_.open.empty()) {
    ++numbers_.floor;
  } else {
    numbers_.open.push_back(false);
  }
  return ticket;
}

Ticket Identity::ticket_for(std::uint64_t sequence) const {
  constexpr std::size_t kUsualBytes = 96;
  Ticket ticket{.registration = registration_, .sequence = sequence, .abandonments = numbers_.abandonments};
  ticket.floor = std::min(numbers_.floor, sequence);
  ticket.issued_at = BootClock::now();
  std::string& json = ticket.json;
  json.reserve(kUsualBytes);
  json.append(R"({"client":")").append(id_).append(R"(","sequence":)").append(std::to_string(sequence));
  json.append(R"(,"floor":)").append(std::to_string(ticket.floor));
  const char* separator = R"(,"abandoned":[)";
  for (const auto& [number, count] : numbers_.abandoned)
    json.append(std::exchange(separator, ",")).append(std::to_string(number));
  json.append(numbers_.abandoned.empty() ? "}" : "]}");
  return ticket;
}

std::optional<Ticket> Identity::renew(std::uint64_t registration, std::uint64_t sequence) const {
  const MutexGuard lock(mutex_);
  const bool open =
      registration == registration_ && sequence >= numbers_.floor && numbers_.open.at(sequence - numbers_.floor);
  return open ? std::optional(ticket_for(sequence)) : std::nullopt;
}

bool Identity::supported() const {
  const MutexGuard lock(mutex_);
  return support_ == Support::kYes || support_ == Support::kDoubted;
}

bool Identity::support_is_known() const {
  const MutexGuard lock(mutex_);
  return support_ != Support::kUnknown;
}

bool Identity::is_registration_due() const {
  return support_ == Support::kNo ? BootClock::now() >= recheck_at_ : support_ == Support::kDoubted || id_.empty();
}

bool Identity::registration_due() const {
  const MutexGuard lock(mutex_);
  return is_registration_due();
}

void Identity::registered(std::string id) {
  {
    const MutexGuard lock(mutex_);
    registering_ = false;
    CONCLAVE_INVARIANT(!id.empty());
    support_ = Support::kYes;
    recheck_pause_ = {};
    if (id_.empty()) {
      id_ = std::move(id);
      used_at_ = BootClock::now();
    }
  }
  changed_.notify();
}

void Identity::registration_failed() {
  {
    const MutexGuard lock(mutex_);
    registering_ = false;
    recheck_at_ = after(recheck_pause_);
  }
  changed_.notify();
}

bool Identity::unsupported() {
  bool changed = false;
  {
    const MutexGuard lock(mutex_);
    registering_ = false;
    changed = std::exchange(support_, Support::kNo) != Support::kNo;
    recheck_pause_ = std::clamp(2 * recheck_pause_, kRecheckPauseMin, kRecheckPauseMax);
    recheck_at_ = after(recheck_pause_);
  }
  changed_.notify();
  return changed;
}

void Identity::doubt() {
  const MutexGuard lock(mutex_);
  if (support_ == Support::kYes) support_ = Support::kDoubted;
}

void Identity::forgotten(const Ticket& ticket) {
  {
    const MutexGuard lock(mutex_);
    if (ticket.registration != registration_) return;
    ++registration_;
    id_.clear();
    numbers_ = {};
  }
  changed_.notify();
}

void Identity::finish(const Ticket& ticket, End end) {
  {
    const MutexGuard lock(mutex_);
    if (ticket.registration != registration_) return;
    Numbers& numbers = numbers_;
    CONCLAVE_INVARIANT(ticket.sequence >= numbers.floor && numbers.open.at(ticket.sequence - numbers.floor));
    if (end == End::kDecided) confirm(ticket);
    if (end == End::kAbandoned) {
      numbers.abandoned[ticket.sequence] = ++numbers.abandonments;
      numbers.highest_abandoned = std::max(numbers.highest_abandoned, ticket.sequence);
    }
    // A single result without data takes no more room than the barred number that a release would leave.
    if (end != End::kRefused && (ticket.stores_data || ticket.sequence > ticket.floor))
      numbers.highest_to_release = std::max(numbers.highest_to_release, ticket.sequence);
    const bool was_full = numbers.open.size() == kWindow;
    numbers.open[ticket.sequence - numbers.floor] = false;
    for (; !numbers.open.empty() && !numbers.open.front(); numbers.open.pop_front()) ++numbers.floor;
    numbers.abandoned.erase(numbers.abandoned.begin(), numbers.abandoned.lower_bound(numbers.floor));
    if (!was_full || numbers.open.size() == kWindow) return;
  }
  changed_.notify();
}

void Identity::confirm(const Ticket& ticket) {
  used_at_ = BootClock::now();
  round_trip_ =
      std::min<std::chrono::nanoseconds>(used_at_ - ticket.issued_at, std::max(2 * round_trip_, kPlausibleRoundTrip));
  numbers_.cluster_floor = std::max(numbers_.cluster_floor, ticket.floor);
  CONCLAVE_INVARIANT(numbers_.cluster_floor <= numbers_.floor && ticket.abandonments <= numbers_.abandonments);
  if (ticket.abandonments <= numbers_.confirmed) return;
  numbers_.confirmed = ticket.abandonments;
  std::erase_if(numbers_.abandoned, [&](const auto& entry) { return entry.second <= ticket.abandonments; });
}

bool Identity::is_unsettled() const { return support_ != Support::kNo && numbers_.confirmed < numbers_.abandonments; }

// Every other abandoned number is in its list or below its floor.
std::optional<Ticket> Identity::unsettled() const {
  const MutexGuard lock(mutex_);
  return is_unsettled() ? std::optional(ticket_for(numbers_.highest_abandoned)) : std::nullopt;
}

void Identity::settled(const Ticket& ticket) {
  const MutexGuard lock(mutex_);
  if (ticket.registration == registration_) confirm(ticket);
}

bool Identity::begin_settling() {
  const MutexGuard lock(mutex_);
  return is_unsettled() && !std::exchange(settling_, true);
}

bool Identity::continue_settling() {
  const MutexGuard lock(mutex_);
  CONCLAVE_INVARIANT(settling_);
  settling_ = is_unsettled();
  return settling_;
}

bool Identity::is_release_due() const {
  return support_ != Support::kNo && numbers_.cluster_floor <= numbers_.highest_to_release &&
         numbers_.cluster_floor < numbers_.floor && numbers_.open.size() < kWindow;
}

std::optional<Ticket> Identity::take_release() {
  const MutexGuard lock(mutex_);
  return is_release_due() ? std::optional(skip_number()) : std::nullopt;
}

TimePoint Identity::idle_from() const {
  const MutexGuard lock(mutex_);
  return used_at_ + idle_after_;
}

bool Identity::begin_releasing() {
  const MutexGuard lock(mutex_);
  return is_release_due() && !std::exchange(releasing_, true);
}

bool Identity::continue_releasing(bool willing) {
  const MutexGuard lock(mutex_);
  CONCLAVE_INVARIANT(releasing_);
  releasing_ = willing && is_release_due();
  return releasing_;
}

}  // namespace conclave::inline v1::internal
