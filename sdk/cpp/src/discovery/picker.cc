#include "discovery/picker.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {
constexpr int kFailuresMax = 3;  // in a row
constexpr std::chrono::seconds kOutFor{10};
constexpr double kBusyShare = 1.25;  // of the pending picks, for its weight: more, and a key goes elsewhere

// The same in every program and version: FNV-1a.
std::uint64_t hash_of(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

// Of two hashes a number between 0 and 1, both excluded. The mixing is splitmix64's.
double draw(std::uint64_t a, std::uint64_t b) {
  std::uint64_t x = a + b * 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  x ^= x >> 31;
  return (static_cast<double>(x >> 11) + 0.5) * 0x1p-53;
}
}  // namespace

// Guarded by the picker's mutex.
struct Picker::Load {
  explicit Load(const std::string& id) : hash(hash_of(id)) {}
  const std::uint64_t hash;
  std::int64_t pending = 0;
  int failures = 0;  // in a row
  TimePoint out_until{};
  std::int64_t credit = 0;  // of the weighted round robin
};

void Picker::update(std::shared_ptr<const InstanceList> list) {
  std::scoped_lock lock(mutex_);
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Load>> known;  // a restarted instance begins anew
  for (std::size_t i = 0; i < loads_.size(); ++i)
    known[{list_->instances[i].id, list_->instances[i].start}] = loads_[i];
  std::vector<std::shared_ptr<Load>> loads;
  loads.reserve(list->instances.size());
  for (const Instance& instance : list->instances) {
    const auto it = known.find({instance.id, instance.start});
    loads.push_back(it != known.end() ? it->second : std::make_shared<Load>(instance.id));
  }
  list_ = std::move(list);
  loads_ = std::move(loads);
}

std::optional<Picker::Choice> Picker::pick(const PickOptions& options, TimePoint now) {
  std::scoped_lock lock(mutex_);
  const auto among = candidates(options, now);
  if (among.empty()) return std::nullopt;
  const std::size_t chosen = options.hash_key.empty() ? choose(among) : by_key(among, options.hash_key);
  ++loads_[chosen]->pending;
  return Choice{list_, chosen, loads_[chosen]};
}

// The best there are: of our zone and well; of another zone; kept out for its failures, which is better than nobody.
// Standby instances follow, in the same order.
std::vector<std::size_t> Picker::candidates(const PickOptions& options, TimePoint now) const {
  std::vector<std::size_t> among;
  int best = 8;
  for (std::size_t i = 0; i < loads_.size(); ++i) {
    const Instance& instance = list_->instances[i];
    if (!(instance.usable() || instance.standby) || !options.filter.matches(instance)) continue;
    if (std::ranges::find(options.exclude, instance.id) != options.exclude.end()) continue;
    const bool elsewhere = !zone_.empty() && instance.zone != zone_;
    const int rank = (instance.standby ? 4 : 0) + (loads_[i]->out_until > now ? 2 : 0) + (elsewhere ? 1 : 0);
    if (rank > best) continue;
    if (rank < best) among.clear();
    best = rank;
    among.push_back(i);
  }
  return among;
}

std::size_t Picker::choose(const std::vector<std::size_t>& candidates) {
  switch (balancer_) {
    case Balancer::kRandom:
      return random(candidates);
    case Balancer::kLeastPending:
      return round_robin(least_pending(candidates));
    case Balancer::kRoundRobin:
    case Balancer::kConsistentHash:  // always has a key
      break;
  }
  return round_robin(candidates);
}

// Weighted and smooth: each gains its weight, the richest is chosen and pays for all. Weights 2, 1, 1 give a b c a.
std::size_t Picker::round_robin(const std::vector<std::size_t>& candidates) {
  std::int64_t total = 0;
  std::size_t best = candidates.front();
  for (const std::size_t i : candidates) {
    total += weight(i);
    loads_[i]->credit += weight(i);
    if (loads_[i]->credit > loads_[best]->credit) best = i;
  }
  loads_[best]->credit -= total;
  return best;
}

std::size_t Picker::random(const std::vector<std::size_t>& candidates) const {
  std::int64_t total = 0;
  for (const std::size_t i : candidates) total += weight(i);
  auto ticket = static_cast<std::int64_t>(random_below(static_cast<std::uint64_t>(total)));
  for (const std::size_t i : candidates) {
    ticket -= weight(i);
    if (ticket < 0) return i;
  }
  return candidates.back();
}

// Those with the fewest calls for their weight, the one to be made included.
std::vector<std::size_t> Picker::least_pending(const std::vector<std::size_t>& candidates) const {
  std::vector<std::size_t> best;
  for (const std::size_t i : candidates) {
    if (!best.empty()) {
      const std::size_t b = best.front();
      const std::int64_t mine = (loads_[i]->pending + 1) * weight(b);
      const std::int64_t theirs = (loads_[b]->pending + 1) * weight(i);
      if (mine > theirs) continue;
      if (mine < theirs) best.clear();
    }
    best.push_back(i);
  }
  return best;
}

// Weighted rendezvous hashing: each instance draws a number for the key, and the highest wins.
std::size_t Picker::by_key(const std::vector<std::size_t>& candidates, std::string_view key) const {
  double pending = 1;
  double weights = 0;
  for (const std::size_t i : candidates) {
    pending += static_cast<double>(loads_[i]->pending);
    weights += static_cast<double>(weight(i));
  }
  const std::uint64_t key_hash = hash_of(key);
  std::size_t best = candidates.front();
  double best_score = -1;
  for (const std::size_t i : candidates) {
    const auto own = static_cast<double>(weight(i));
    const double limit = std::ceil(kBusyShare * pending * own / weights);
    if (balancer_ == Balancer::kLeastPending && static_cast<double>(loads_[i]->pending + 1) > limit) continue;
    const double score = -own / std::log(draw(key_hash, loads_[i]->hash));
    if (score <= best_score) continue;
    best = i;
    best_score = score;
  }
  return best;
}

// The limit of one half keeps a fault that all instances share from emptying the list.
void Picker::failed(const Choice& choice, TimePoint now) {
  std::scoped_lock lock(mutex_);
  if (++choice.load->failures < kFailuresMax) return;
  const auto out = std::ranges::count_if(loads_, [&](const auto& load) { return load->out_until > now; });
  if ((out + 1) * 2 > std::ssize(loads_)) return;
  choice.load->out_until = now + kOutFor;
  choice.load->failures = 0;
}

void Picker::released(const Choice& choice, bool had_failed) {
  std::scoped_lock lock(mutex_);
  --choice.load->pending;
  if (!had_failed) choice.load->failures = 0;
}

}  // namespace conclave::inline v1::internal
