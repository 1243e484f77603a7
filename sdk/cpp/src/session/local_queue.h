// The threads of one session that want the same name: one at a time, first come first served. The server cannot tell
// them apart, since their key holds the lease.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

#include "runtime/clock.h"
#include "runtime/wait_for_stop.h"

namespace conclave::inline v1::internal {

class LocalQueue {
 public:
  using Ticket = std::uint64_t;

  // `on_turn` runs once the ticket is first, inside this call or inside a leave(). It must not block.
  Ticket enter(const std::string& name, std::function<void()> on_turn = nullptr) {
    std::unique_lock lock(mutex_);
    auto& entries = names_[name];
    const Ticket ticket = ++last_;
    entries.push_back({ticket, std::move(on_turn)});
    notify_first(lock, entries);
    return ticket;
  }

  bool is_first(const std::string& name, Ticket ticket) {
    std::scoped_lock lock(mutex_);
    return names_.at(name).front().ticket == ticket;
  }

  // 0 if somebody is there already.
  Ticket try_enter(const std::string& name) {
    std::scoped_lock lock(mutex_);
    if (names_.contains(name)) return 0;
    names_[name].push_back({++last_, nullptr});
    return last_;
  }

  // Until it is this ticket's turn; false if the time or `stop` ended the wait (leave() is still due).
  bool wait(const std::string& name, Ticket ticket, TimePoint deadline, const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    const auto turn = [&] { return names_.at(name).front().ticket == ticket; };
    return wait_until(turn_, lock, deadline, stop, turn);
  }

  void leave(const std::string& name, Ticket ticket) {
    std::unique_lock lock(mutex_);
    const auto it = names_.find(name);
    if (it == names_.end()) return;
    std::erase_if(it->second, [ticket](const Entry& entry) { return entry.ticket == ticket; });
    turn_.notify_all();
    if (!it->second.empty()) return notify_first(lock, it->second);
    names_.erase(it);
  }

 private:
  struct Entry {
    Ticket ticket;
    std::function<void()> on_turn;
  };

  static void notify_first(std::unique_lock<std::mutex>& lock, std::deque<Entry>& entries) {
    const auto on_turn = std::exchange(entries.front().on_turn, nullptr);
    lock.unlock();
    if (on_turn) on_turn();
  }

  std::mutex mutex_;
  std::condition_variable_any turn_;
  std::map<std::string, std::deque<Entry>> names_;
  Ticket last_ = 0;
};

}  // namespace conclave::inline v1::internal
