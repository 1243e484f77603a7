// Events on their way to watchers of one range: what one publish, or one slice of catch-up, has for them. Shared by
// reference; the response is built by the first reader that takes it and shared by all who would get the very same one.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/thread.h"
#include "mvcc/event.h"
#include "watch/hub.h"

namespace watch {

// What makes two watchers' responses differ, events aside.
struct Shape {
  int64_t id = 0;
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  bool fragment = false;
  friend bool operator==(const Shape&, const Shape&) = default;
};

using BatchPtr = std::shared_ptr<const mvcc::EventBatch>;
size_t batch_bytes(const mvcc::EventBatch& batch);

class Delivery {
 public:
  // Further events of a revision are not copied but referred to, so that many ranges share a large revision.
  static constexpr size_t kCopiedPerRevisionMax = 1024;
  static constexpr size_t kCopiedBytesPerRevisionMax = 2 << 20;

  // Adds batch->events[index]. `bytes_of_batch`: batch_bytes(*batch).
  void add(const BatchPtr& batch, size_t index, size_t bytes_of_batch);
  bool takes_later_revisions() const { return shared_batch_ == nullptr; }

  // The events, in order of revision; unchanged once it is handed out.
  size_t size() const { return size_; }
  const mvcc::Event& at(size_t position) const;
  bool wanted_by(const Shape& shape) const { return (has_put_ && !shape.no_put) || (has_delete_ && !shape.no_delete); }
  // The part from `revision` on, which is not above `last`.
  std::shared_ptr<Delivery> from(int64_t revision) const;

  int64_t first = 0;  // revisions
  int64_t last = 0;
  size_t bytes = 0;
  std::atomic<uint32_t> takers{0};  // watchers that were given it

  // Built responses, for other takers. Held while a response is built, so that it is built once.
  struct Built {
    Shape shape;
    std::weak_ptr<const Response> response;
    ResponsePtr kept;  // null for a large one, which refers to this delivery
  };
  Mutex built_mutex;
  std::vector<Built> built GUARDED_BY(built_mutex);  // kBuiltMax; more shapes of one delivery are built each time
  std::atomic<bool> large_with_previous{false};      // with prev_kv it has turned out not to fit in one response

 private:
  // Consecutive events of shared_batch_.
  struct Run {
    size_t offset;  // of its first event among those that are referred to
    size_t index;   // of that event in the batch
  };
  void count(const mvcc::Event& event);

  std::vector<mvcc::Event> copied_;
  size_t in_last_revision_ = 0;
  size_t bytes_in_last_revision_ = 0;
  BatchPtr shared_batch_;  // of revision `last`
  std::vector<Run> runs_;  // follow copied_
  size_t size_ = 0;
  bool has_put_ = false;
  bool has_delete_ = false;
};
using DeliveryPtr = std::shared_ptr<Delivery>;

inline constexpr size_t kBuiltMax = 8;

}  // namespace watch
