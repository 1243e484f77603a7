#include "client/members/endpoints.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "client/calls/proxy_reply.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kMoveSettles{1};  // responses from the previous member do not undo a move
}  // namespace

std::vector<std::size_t> endpoint_indexes(std::uint64_t set) {
  std::vector<std::size_t> indexes;
  for (; set != 0; set &= set - 1) indexes.push_back(static_cast<std::size_t>(std::countr_zero(set)));
  return indexes;
}

std::size_t pick_endpoint(std::uint64_t set, std::uint64_t random) {
  const std::vector<std::size_t> indexes = endpoint_indexes(set);
  return indexes[random % indexes.size()];
}

Endpoints::Endpoints(const std::vector<std::string>& urls, Credentials credentials,
                     std::shared_ptr<Transport> transport)
    : credentials_(std::move(credentials)), transport_(std::move(transport)) {
  for (const std::string& url : urls) {
    active_ |= endpoint_bit(entries_.size());
    entries_.push_back(new_entry(url));
  }
  current_ = random_below(entries_.size());  // clients spread over the members
}

Endpoints::Entry Endpoints::new_entry(const std::string& url) const {
  Entry entry;
  entry.url = url;
  entry.member = transport_->member(url, credentials_);
  return entry;
}

std::string Endpoints::url(std::size_t i) const {
  std::scoped_lock lock(mutex_);
  return entries_[i].url;
}

std::shared_ptr<Member> Endpoints::member(std::size_t i) const {
  std::scoped_lock lock(mutex_);
  return entries_[i].member;
}

std::optional<std::size_t> Endpoints::next_in(std::uint64_t set, std::size_t from) const {
  for (std::size_t n = 0; n < entries_.size(); ++n)
    if (const std::size_t i = (from + n) % entries_.size(); (set & endpoint_bit(i)) != 0) return i;
  return std::nullopt;
}

std::size_t Endpoints::choose(std::uint64_t tried) {
  std::scoped_lock lock(mutex_);
  const std::uint64_t untried = active() & ~tried;
  const std::uint64_t healthy = untried & ~failing_;
  return next_in(healthy != 0 ? healthy : untried, current_).value_or(current_);
}

Endpoints::Ranking Endpoints::ranking() const {
  std::scoped_lock lock(mutex_);
  return {.active = active(), .healthy = active() & ~failing_, .in_use = current_};
}

void Endpoints::move_to(std::size_t i) {
  std::unique_lock lock(mutex_);
  if ((active() & ~failing_ & endpoint_bit(i)) == 0 || latencies_.avoids(i, BootClock::now())) return;
  const bool moves = std::exchange(current_, i) != i;
  moved_at_ = BootClock::now();
  lock.unlock();
  if (moves && listener_) listener_();
}

void Endpoints::measured(const LatencyRanking::Sample& call) {
  if (size() == 1) return;
  const TimePoint now = BootClock::now();
  std::unique_lock lock(mutex_);
  const std::uint64_t healthy = active() & ~failing_;
  const auto [target, left] = latencies_.record(call, now, healthy, random_number());
  if (!target || (healthy & endpoint_bit(*target)) == 0) return;
  current_ = *target;
  moved_at_ = now;
  if (!left) return;
  if (logger_)
    logger_(LogLevel::kInfo, "member " + entries_[*left].url + " is slow; continuing with " + entries_[current_].url);
  lock.unlock();
  if (listener_) listener_();
}

template <class Change>
void Endpoints::change(Change&& change) {
  {
    std::scoped_lock lock(mutex_);
    const auto before = std::tuple(connected_, failing_, active());
    change();
    if (before == std::tuple(connected_, failing_, active())) return;
  }
  if (listener_) listener_();
}

std::optional<std::size_t> Endpoints::find_or_add(const std::string& url, std::uint64_t keep) {
  Entry replaced;  // closes its connections after the mutex is released
  std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(entries_, url, &Entry::url);
  if (found != entries_.end()) return static_cast<std::size_t>(found - entries_.begin());
  if (entries_.size() < kEndpointsMax) {
    entries_.push_back(new_entry(url));
    return entries_.size() - 1;
  }
  // Indexes are reused in turn, because a request in flight may still refer to one that was just deactivated.
  const auto unused = next_in(~(active() | keep), last_reused_ + 1);
  if (!unused) return std::nullopt;
  last_reused_ = *unused;
  replaced = std::exchange(entries_[*unused], new_entry(url));
  return unused;
}

void Endpoints::set_active(std::uint64_t set) {
  if (set == 0) return;
  std::vector<Entry> replaced;  // close their connections after the mutex is released
  change([&] {
    for (const std::size_t i : endpoint_indexes(active() & ~set))
      replaced.push_back(std::exchange(entries_[i], new_entry(entries_[i].url)));
    active_ = set;
    failing_ &= set;
    current_ = next_in(set, current_).value_or(current_);
    connected_ = connected_ && failing_ != set;
  });
}

void Endpoints::clear_failure(std::size_t i) {
  heard_at_ = entries_[i].responded_at = BootClock::now();
  entries_[i].unanswered_since = kNever;
  entries_[i].last_error.reset();
  if ((failing_ & endpoint_bit(i)) == 0) return;
  Entry& entry = entries_[i];
  failing_ &= ~endpoint_bit(i);
  const auto outage = entry.outages.recovered(BootClock::now());
  if (outage && logger_)
    logger_(LogLevel::kInfo, "member " + entry.url + " recovered after " + std::to_string(outage->count()) + " ms");
}

void Endpoints::log_failure(std::size_t i, std::string_view cause, bool was_in_use) {
  const auto note = entries_[i].outages.failed(BootClock::now());
  if (!note || !logger_) return;
  std::string line = "member " + entries_[i].url + " failed: " + printable_excerpt(cause) + "; ";
  if (const auto next = next_in(active() & ~failing_, current_)) {
    line += (was_in_use ? "failing over to " : "continuing with ") + entries_[*next].url;
  } else {
    line += "no other member is available";
  }
  logger_(LogLevel::kWarning, line + *note);
}

void Endpoints::good(std::size_t i) {
  change([&] {
    if (!is_active(i)) return;
    clear_failure(i);
    if (entries_[i].responded_at > moved_at_ + kMoveSettles) current_ = i;
    connected_ = true;
  });
}

void Endpoints::recovered(std::size_t i) {
  change([&] {
    if (!is_active(i)) return;
    clear_failure(i);
    if (!connected_) current_ = i;
    connected_ = true;
  });
}

std::string Endpoints::with_dns_problem(std::size_t i, std::string cause) const {
  const std::string problem = member(i)->dns_problem();
  if (cause.find(problem) == std::string::npos) cause += " (" + problem + ")";
  return cause;
}

void Endpoints::set_last_error(std::size_t i, Error error) {
  std::scoped_lock lock(mutex_);
  entries_[i].last_error = std::move(error);
}

std::optional<Error> Endpoints::last_error(std::size_t i) const {
  std::scoped_lock lock(mutex_);
  return entries_[i].last_error;
}

void Endpoints::bad(std::size_t i, std::string_view cause, TimePoint since) {
  if (size() == 1) member(i)->forget_idle();
  const std::string explained = with_dns_problem(i, std::string(cause));
  change([&] {
    if (!is_active(i)) return;
    Entry& entry = entries_[i];
    if ((active() & ~failing_) == endpoint_bit(i) && entry.responded_at > since) return;
    entry.cluster = 0;
    failing_ |= endpoint_bit(i);
    const std::uint64_t healthy = active() & ~failing_;
    const bool was_in_use = current_ == i;
    // If every client took the next member, a rolling restart would gather them all on the last one.
    if (was_in_use)
      current_ = healthy != 0 ? pick_endpoint(healthy, random_number()) : next_in(active(), i + 1).value_or(i);
    log_failure(i, explained, was_in_use);
    connected_ = connected_ && healthy != 0;
  });
}

void Endpoints::unanswered(std::size_t i, TimePoint sent_at, std::chrono::milliseconds limit) {
  std::scoped_lock lock(mutex_);
  TimePoint& since = entries_[i].unanswered_since;
  since = std::min(since, std::max(sent_at, entries_[i].responded_at));
  const auto now = BootClock::now();
  const std::uint64_t others = active() & ~failing_ & ~endpoint_bit(i);
  if (current_ != i || others == 0 || now - since < limit) return;
  since = kNever;
  current_ = pick_endpoint(others, random_number());
  moved_at_ = now;
}

TimePoint Endpoints::responded_at(std::size_t i) const {
  std::scoped_lock lock(mutex_);
  return entries_[i].responded_at;
}

std::uint64_t Endpoints::failing() const {
  std::scoped_lock lock(mutex_);
  return failing_;
}

bool Endpoints::connected() const {
  std::scoped_lock lock(mutex_);
  return connected_;
}

bool Endpoints::belongs(std::size_t i, std::uint64_t cluster, TimePoint sent_at) {
  if (cluster == 0) return true;  // an answer that does not say
  std::scoped_lock lock(mutex_);
  if (!is_active(i) || sent_at <= replaced_at_) return cluster == cluster_;
  entries_[i].cluster = cluster;
  if (cluster == cluster_) return true;
  for (const Entry& entry : entries_)
    if (entry.cluster != 0 && entry.cluster != cluster) return false;
  if (cluster_ != 0) {
    ++generation_;
    replaced_at_ = BootClock::now();
  }
  cluster_ = cluster;
  return true;
}

std::uint64_t Endpoints::generation() const {
  std::scoped_lock lock(mutex_);
  return generation_;
}

}  // namespace conclave::inline v1::internal
