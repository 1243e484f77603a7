// The watches that one stream was asked for, by the IDs that the member gave them. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace conclave::inline v1::internal {

class WatchCore;

class StreamWatches {
 public:
  using Weak = std::weak_ptr<WatchCore>;

  void request(Weak watch) { unconfirmed_.push_back(std::move(watch)); }

  // The member confirms watches in the order of their requests. Nothing if all are confirmed.
  std::optional<Weak> confirm(std::int64_t id) {
    if (unconfirmed_.empty()) return std::nullopt;
    const Weak& watch = by_id_.insert_or_assign(id, std::move(unconfirmed_.front())).first->second;
    unconfirmed_.pop_front();
    return watch;
  }

  Weak find(std::int64_t id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? Weak() : found->second;
  }

  std::vector<Weak> unconfirmed() const { return {unconfirmed_.begin(), unconfirmed_.end()}; }

  std::vector<Weak> confirmed() const {
    std::vector<Weak> watches;
    watches.reserve(by_id_.size() + unconfirmed_.size());
    for (const auto& [id, watch] : by_id_) watches.push_back(watch);
    return watches;
  }

  std::vector<Weak> all() const {
    std::vector<Weak> watches = confirmed();
    watches.insert(watches.end(), unconfirmed_.begin(), unconfirmed_.end());
    return watches;
  }

  void canceled_by_member(std::int64_t id) { by_id_.erase(id); }

  // The watch has left, but the member serves it until it gets take_cancel_requests().
  void abandon(std::int64_t id) {
    if (by_id_.erase(id) != 0) abandoned_.push_back(id);
  }
  std::size_t abandoned() const { return abandoned_.size(); }

  std::string take_cancel_requests() {
    std::string requests;
    for (const std::int64_t id : abandoned_)
      requests.append(R"({"cancel_request":{"watch_id":")").append(std::to_string(id)).append("\"}}\n");
    abandoned_.clear();
    return requests;
  }

 private:
  std::deque<Weak> unconfirmed_;
  std::unordered_map<std::int64_t, Weak> by_id_;
  std::vector<std::int64_t> abandoned_;
};

}  // namespace conclave::inline v1::internal
