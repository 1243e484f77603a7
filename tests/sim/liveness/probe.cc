#include "sim/liveness/probe.h"

#include <algorithm>

#include "sim/requests/commands.h"

namespace sim {

constexpr std::chrono::seconds kProbeTtl{2};
constexpr int64_t kLeaseIdsPerProbe = int64_t{1} << 40;

Probe::Probe(Cluster& cluster, size_t node)
    : cluster_(cluster),
      member_(cluster.member(node)),
      key_(std::string(kPrefix) + std::to_string(node)),
      next_lease_(kLeaseIdsPerProbe * static_cast<int64_t>(node + 1)) {
  served_until_.fill(cluster.clock.monotonic());
}

void Probe::served(Service service, member::Time requested_at) {
  served_until_[service] = std::max(served_until_[service], requested_at);
}

void Probe::poll() {
  const member::Time now = cluster_.clock.monotonic();
  read_watch();
  std::erase_if(expiries_, [this](const auto& lease) { return !member_.leases().find(lease.first); });
  served(kExpiry, expiries_.empty() ? now : expiries_.begin()->second);
  member_.propose(command::put(key_, std::to_string(now.count())), [this, now](const Result<apply::Message>& put) {
    if (put) served(kWrite, now);
  });
  member_.linearize([this, now](const Status& current) {
    if (current && member_.reader()->get(key_, 0)) served(kRead, now);
  });
  grant();
}

// The lease is renewed once and then left to expire.
void Probe::grant() {
  const int64_t id = next_lease_++;
  member_.propose(command::grant(id, kProbeTtl.count()), [this, id](const Result<apply::Message>& granted) {
    if (!granted) return;
    const member::Time now = cluster_.clock.monotonic();
    expiries_[id] = now + kProbeTtl;
    member_.keep_alive(id, [this, now](const Result<int64_t>& ttl) {
      if (ttl && *ttl > 0) served(kKeepalive, now);
    });
  });
}

void Probe::read_watch() {
  if (!watch_) {
    watch_ = member_.watches().open([] {});
    etcdserverpb::WatchCreateRequest request;
    request.set_key(key_);
    watch_->create(request);
  }
  while (const watch::ResponsePtr response = watch_->take()) {
    if (response->message.canceled()) return close_watch();  // by a compaction
    for (const auto& event : response->message.events()) served(kEvent, member::Time(std::stoll(event.kv().value())));
  }
}

void Probe::close_watch() {
  if (watch_) std::exchange(watch_, nullptr)->close();
}

std::string_view Probe::overdue(member::Time bound) const {
  constexpr std::array<std::string_view, kServices> kNames = {"writes", "reads", "events", "keepalives", "expiries"};
  for (size_t service = 0; service < kServices; ++service) {
    if (cluster_.clock.monotonic() - served_until_[service] > bound) return kNames[service];
  }
  return {};
}

}  // namespace sim
