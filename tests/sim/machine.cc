#include "sim/machine.h"

#include <algorithm>
#include <utility>

namespace sim {

Machine::Machine(SimClock& clock, SeededRandom& random, std::unique_ptr<MemoryDisk> disk, DiskTime disk_time)
    : clock_(clock),
      random_(random),
      disk_time_(disk_time),
      local_clock_(clock),
      disk_(std::move(disk)),
      world_{local_clock_, random_, *disk_} {
  disk_->set_hook([this](const MemoryDisk::Call& call) {
    const bool is_sync = call.operation == MemoryDisk::Operation::kSync;
    const bool slow = is_sync && random_.below(disk_speed.slow_one_in) == 0;
    const bool reads_database = call.operation == MemoryDisk::Operation::kRead && call.path.ends_with("/store.db");
    const uint64_t call_us = std::max(disk_speed.call_us, reads_database ? disk_speed.database_read_us : 0);
    const uint64_t at_most = slow ? disk_speed.slow_sync_us : is_sync ? disk_speed.sync_us : call_us;
    const auto took = std::chrono::microseconds(random_.below(at_most) + 1 + extra_sync_us(call)) *
                      (running_ != nullptr ? running_->slowdown : 1);
    if (disk_time_ == DiskTime::kOfTheWorld) {
      clock_.advance(took);
    } else {
      local_clock_.used += took;
    }
    if (running_ != nullptr) running_->calls_end_at.push_back(local_clock_.monotonic());
  });
}

uint64_t Machine::extra_sync_us(const MemoryDisk::Call& call) {
  const bool of_store = call.path.find("/store.db") != std::string::npos;
  if (of_store && call.operation == MemoryDisk::Operation::kWrite) unsynced_store_bytes_ += call.bytes;
  if (call.operation != MemoryDisk::Operation::kSync) return 0;
  if (!of_store) return disk_speed.sync_min_us;
  const uint64_t kilobytes = std::exchange(unsynced_store_bytes_, 0) / 1024;
  return disk_speed.sync_min_us + disk_speed.store_sync_min_us + kilobytes * disk_speed.store_sync_us_per_kb;
}

Status Machine::open(const member::Options& options, const Connections& connections) {
  failure_.reset();
  metrics_ = std::make_unique<metrics::Registry>();
  local_clock_.used = {};
  TRY_ASSIGN(member_, member::Member::open(world_, options, *metrics_,
                                           {.on_failure = [this](const Error& error) { failure_ = error; },
                                            .network = connections.network,
                                            .ask_cluster = connections.ask_cluster,
                                            .on_snapshot_installed = [this] { ++snapshots_installed_; }}));
  member_->watches().set_header([](etcdserverpb::ResponseHeader*) {});
  const member::Time ready = local_clock_.monotonic();  // a start takes as long as its disk calls
  local_clock_.used = {};
  slots_.clear();
  for (member::Stage* stage : member_->stages()) {
    const size_t place = slots_.size();
    slots_.push_back({.stage = stage, .woken_at = ready});
    stage->set_waker(
        [this, place] { slots_[place].woken_at = std::min(slots_[place].woken_at, local_clock_.monotonic()); });
  }
  return member_->connect();
}

void Machine::kill() {
  disk_->restart();
  slots_.clear();
  member_.reset();
}

void Machine::close() {
  member_->stop();
  slots_.clear();
  member_.reset();
}

void Machine::collect(std::vector<Choice>& ready, member::Time& next) {
  for (size_t i = 0; i < slots_.size(); ++i) {
    for (auto& ends = slots_[i].calls_end_at; !ends.empty() && ends.front() <= clock_.monotonic(); ends.pop_front()) {
      slots_[i].stage->progress().add();
    }
    const member::Time at = slots_[i].runs_at();
    if (at <= clock_.monotonic()) {
      ready.push_back({this, i});
    } else {
      next = std::min(next, at);
    }
  }
}

void Machine::run(size_t stage) {
  Slot& slot = slots_[stage];
  slot.woken_at = member::kWhenWoken;
  const std::chrono::microseconds cpu_time(random_.below(20) + 1);
  clock_.advance(cpu_time);
  running_ = &slot;
  const member::Time due = slot.stage->run_step();
  running_ = nullptr;
  local_clock_.used += cpu_time * (slot.slowdown - 1);
  slot.due = due == member::kNow ? local_clock_.monotonic() : due;
  slot.busy_until = local_clock_.monotonic();
  local_clock_.used = {};
}

member::Time Machine::busy_until() const {
  member::Time latest = member::kNow;
  for (const Slot& slot : slots_) latest = std::max(latest, slot.busy_until);
  return latest;
}

member::Options default_options() {
  member::Options options;
  options.data_dir = "data";
  options.peer_urls = {"http://127.0.0.1:2380"};
  options.client_urls = {"http://127.0.0.1:2379"};
  options.snapshot_count = 20;
  options.cache_bytes = 3 << 20;
  options.log_segment_bytes = 32 << 10;
  options.store_wal_bytes_max = 1 << 20;
  options.checkpoint_from_bytes = 96 << 10;
  options.checkpoint_pause_below_bytes = 16 << 10;
  options.watcher_buffer_bytes = 4 << 10;
  return options;
}

}  // namespace sim
