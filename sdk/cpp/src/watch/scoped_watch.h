// Starts a watch, and ends it when the client closes or this object is destroyed.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "client/core.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class ScopedWatch {
 public:
  ScopedWatch(Core& core, WatchOptions options)
      : ScopedWatch(std::make_shared<WatchCore>(core.shared_from_this(), std::move(options))) {}
  explicit ScopedWatch(std::shared_ptr<WatchReader> watch)
      : watch_(std::move(watch)),
        closer_(watch_->core().on_close([watch = watch_] { watch->end(Core::closed_error()); })) {
    watch_->start();
  }
  ~ScopedWatch() {
    watch_->core().forget_close(closer_);
    close();
  }
  ScopedWatch(const ScopedWatch&) = delete;
  ScopedWatch& operator=(const ScopedWatch&) = delete;

  void close() const { watch_->end({.code = Code::kFailedPrecondition, .message = "the watch is closed"}); }

  const std::shared_ptr<WatchReader>& get() const { return watch_; }
  WatchReader* operator->() const { return watch_.get(); }

 private:
  const std::shared_ptr<WatchReader> watch_;
  const std::uint64_t closer_;
};

}  // namespace conclave::inline v1::internal
