#include "sim/sdk/workloads/watch_check.h"

#include <algorithm>
#include <map>
#include <utility>

namespace sim::sdk {

namespace {

using conclave::WatchBatch;

constexpr std::size_t kHistoriesMax = 2;  // a run has at most one restore

bool matches(const History& history, const conclave::Event& event, const Change& change, bool with_previous) {
  if (event.kv.key != change.key || (event.type == conclave::EventType::kDelete) != change.deleted) return false;
  if (!change.deleted && event.kv.value != change.value) return false;
  const Change* previous = history.find(change.key, change.revision - 1);
  if (event.previous) return previous != nullptr && previous->value == event.previous->value;
  return !with_previous || previous == nullptr || history.compacted >= change.revision;
}

std::map<std::string, std::string> values(const History& history, const std::string& prefix, std::int64_t revision) {
  std::map<std::string, std::string> found;
  for (const Change* key : history.range(prefix, revision)) found[key->key] = key->value;
  return found;
}

}  // namespace

WatchCheck::WatchCheck(Simulation& sim, std::string name, conclave::WatchOptions options)
    : sim_(sim), name_(std::move(name)), options_(std::move(options)), positions_(kHistoriesMax) {
  for (std::size_t index = 0; index < kHistoriesMax; ++index) positions_[index] = number(options_.from) - 1;
}

void WatchCheck::on_ready(const std::optional<Position>& own_write) {
  const auto& histories = sim_.members->histories();
  for (std::size_t index = 0; index < kHistoriesMax; ++index)
    positions_[index] = index < histories.size() ? std::optional(histories[index].revision()) : std::nullopt;
  if (!own_write) return;
  positions_[own_write->history] = own_write->revision - 1;
  sim_.journal.count("write after opening a watch");
}

std::vector<const Change*> WatchCheck::events_at(const History& history, std::int64_t revision) const {
  std::vector<const Change*> events;
  for (const Change& change : history.commit(revision).changes) {
    if (change.key.starts_with(options_.key) && (change.deleted ? options_.deletes : options_.puts))
      events.push_back(&change);
  }
  return events;
}

std::int64_t WatchCheck::next_event(const History& history, std::int64_t position) const {
  for (std::int64_t revision = std::max<std::int64_t>(position + 1, 2); revision <= history.revision(); ++revision) {
    if (!events_at(history, revision).empty()) return revision;
  }
  return 0;
}

std::string WatchCheck::check_events(const History& history, std::int64_t position, const WatchBatch& batch) const {
  const std::int64_t revision = number(batch.revision);
  if (revision <= position) return "repeats revision " + std::to_string(revision);
  const std::int64_t expected = next_event(history, position);
  if (revision != expected)
    return "delivers revision " + std::to_string(revision) + " instead of " + std::to_string(expected);
  const auto same = [&](const conclave::Event& event, const Change* change) {
    return matches(history, event, *change, options_.prev_kv);
  };
  if (std::ranges::equal(batch.events, events_at(history, revision), same)) return {};
  return "delivers wrong events for revision " + std::to_string(revision);
}

std::string WatchCheck::check_gap(const History& history, std::int64_t position, const WatchBatch& batch) const {
  const std::int64_t after = number(batch.gap->after);
  const std::int64_t resume = number(batch.gap->resume);
  const std::string gap = "reports a gap between " + std::to_string(after) + " and " + std::to_string(resume);
  const std::int64_t next = next_event(history, position);
  if (after < position || resume <= after + 1) return gap + " although it has delivered " + std::to_string(position);
  if (next != 0 && next <= after) return gap + " and omits revision " + std::to_string(next);
  if (history.compacted <= after || (!options_.relist && resume > history.compacted + 1))
    return gap + ", but the history is compacted only up to " + std::to_string(history.compacted);
  return relists(history, history, batch) ? "" : gap + " with a wrong difference";
}

bool WatchCheck::relists(const History& before, const History& after, const WatchBatch& batch) const {
  if (!options_.relist) return batch.events.empty();
  const auto leads_there = [&](std::map<std::string, std::string> mirror) {
    for (const conclave::Event& event : batch.events) {
      mirror[event.kv.key] = event.kv.value;
      if (event.type == conclave::EventType::kDelete) mirror.erase(event.kv.key);
    }
    return mirror == values(after, options_.key, number(batch.revision));
  };
  // A watch whose start was compacted has never known a key.
  return leads_there(values(before, options_.key, number(batch.gap->after))) || (!delivered_ && leads_there({}));
}

void WatchCheck::on_batch(const WatchBatch& batch) {
  const auto& histories = sim_.members->histories();
  const std::int64_t reached = batch.gap ? number(batch.gap->resume) - 1 : number(batch.revision);
  sim_.journal.count(!batch.gap ? "watch batch" : options_.relist ? "watch relisted" : "watch gap");
  if (sim_.journal.tracing())
    sim_.journal.note(name_ + (batch.gap ? " reports a gap until " : " delivers ") + std::to_string(reached));

  std::string fault = "has no possible history";
  bool possible = false;
  for (std::size_t index = 0; index < histories.size(); ++index) {
    std::optional<std::int64_t>& position = positions_[index];
    if (!position) continue;
    // Without a start revision, it may begin at any time before it is ready.
    if (!delivered_ && options_.from == conclave::Revision{})
      position = std::min(*position, batch.gap ? number(batch.gap->after) : reached - 1);
    fault =
        batch.gap ? check_gap(histories[index], *position, batch) : check_events(histories[index], *position, batch);
    position = fault.empty() ? std::optional(reached) : std::nullopt;
    possible = possible || fault.empty();
  }
  if (histories.size() == 1)
    positions_[1] = std::nullopt;  // it has seen the first history, and must report the restore
  const bool may_reset = batch.gap && histories.size() > 1 && !reset_;
  if (may_reset && (relists(histories[0], histories[1], batch) || relists(histories[1], histories[1], batch))) {
    reset_ = !possible;
    positions_[1] = reached;
    possible = true;
  }
  delivered_ = true;
  if (!possible) sim_.journal.violation(name_ + " " + fault);
}

bool WatchCheck::caught_up() const {
  const std::optional<std::int64_t>& position = positions_[sim_.moment().history];
  return position && next_event(sim_.history(), *position) == 0;
}

}  // namespace sim::sdk
