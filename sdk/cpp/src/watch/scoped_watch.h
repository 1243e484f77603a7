// An internal watch that ends with its owner.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "client/core.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class ScopedWatch {
 public:
  // `on_news` runs on the timer thread after a batch arrived or the watch ended, possibly after this object is gone.
  ScopedWatch(const std::shared_ptr<Core>& core, WatchOptions options, std::uint64_t epoch, Loop::Work on_news)
      : watch_(std::make_shared<WatchCore>(core, std::move(options), epoch)) {
    watch_->set_listener([loop = &core->loop(), on_news = std::move(on_news)] { loop->post(on_news); });
    watch_->start();
  }
  ~ScopedWatch() {
    watch_->set_listener(nullptr);
    watch_->end({.code = Code::kFailedPrecondition, .message = "the watch is no longer needed"});
  }
  ScopedWatch(const ScopedWatch&) = delete;
  ScopedWatch& operator=(const ScopedWatch&) = delete;

  WatchCore* operator->() const { return watch_.get(); }

 private:
  const std::shared_ptr<WatchCore> watch_;
};

}  // namespace conclave::inline v1::internal
