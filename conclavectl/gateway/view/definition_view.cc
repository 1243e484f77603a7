#include "gateway/view/definition_view.h"

#include <malloc.h>

#include <algorithm>
#include <utility>

#include "base/pause.h"
#include "gateway/definition/format.h"
#include "gateway/support/text.h"
#include "serve/mutex_lock.h"

namespace gateway {

DefinitionView::DefinitionView(conclave::Client client, Publish publish)
    : client_(std::move(client)),
      publish_(std::move(publish)),
      source_([this] {
        const auto reconcile = [this](const auto& /*key*/, const auto& /*now*/) {
          wakeups_.release();
          return conclave::Requeue::done();
        };
        const auto decode = [this](const conclave::KeyValue& kv) {  // sees even a version that is soon replaced
          StoredDefinition definition = decode_definition(kv);
          past_holders_.add(definition);
          return definition;
        };
        return conclave::Informer<StoredDefinition>::open(
                   client_, {.prefix = kDefinitionPrefix, .decode = decode, .reconcile = reconcile})
            .or_throw();
      }()),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

conclave::Status DefinitionView::sync(const std::stop_token& stop) {
  if (source_.staleness().count() != 0 && is_denied(stop)) return {};
  conclave::Status synced = source_.sync({.stop = stop});
  refresh();
  return synced;
}

void DefinitionView::run(const std::stop_token& stop) {
  constexpr std::chrono::milliseconds kTick{250};
  const std::stop_callback on_stop(stop, [this] { wakeups_.release(); });
  while (!stop.stop_requested() && !source_.wait_ready({.timeout = kTick, .stop = stop})) {
    if (!is_denied(stop)) continue;
    publish_(std::make_shared<const DefinitionTable>());
    break;
  }
  while (!stop.stop_requested()) {
    const auto start = std::chrono::steady_clock::now();
    refresh();
    // A stream of changes takes at most a fifth of a core.
    wait_unless_stopped(std::min<std::chrono::nanoseconds>(4 * (std::chrono::steady_clock::now() - start), 4 * kTick),
                        stop);
    for (bool woken = wakeups_.try_acquire_for(kTick); woken;) woken = wakeups_.try_acquire();
  }
}

bool DefinitionView::is_denied(const std::stop_token& stop) const {
  const auto read = client_.get(kDefinitionPrefix, {.call = {.timeout = std::chrono::seconds(1), .stop = stop}});
  return !read && read.error().code == Code::kPermissionDenied;
}

void DefinitionView::refresh() {
  const serve::MutexLock lock(mutex_);
  const auto snapshot = source_.snapshot();
  if (!snapshot.ready()) return;
  const bool loaded = std::exchange(resets_, snapshot.resets()) != snapshot.resets() || !table_;
  if (loaded) {
    settling_ = snapshot.revision();
    ::malloc_trim(0);  // the freed listing is in an arena that the threads for requests do not use
  }
  DefinitionTable next{.revision = snapshot.revision(), .settled = loaded ? settling_ : table_->settled};
  if (const auto now = std::chrono::steady_clock::now(); now >= settles_at_) {
    next.settled = std::exchange(settling_, next.revision);
    settles_at_ = now + std::chrono::milliseconds(700);
  }
  if (!loaded && next.revision == table_->revision && next.settled == table_->settled) return;
  snapshot.for_each([&](const conclave::Informed<StoredDefinition>& found) {
    next.services[found.value.instance.service].emplace_back(snapshot.find(found.key), &found.value);
  });
  for (auto& [service, definitions] : next.services) {  // a scoped key can sort differently from its ID
    if (!std::ranges::is_sorted(definitions, {}, DefinitionTable::id_of))
      std::ranges::sort(definitions, {}, DefinitionTable::id_of);
  }
  table_ = std::make_shared<const DefinitionTable>(std::move(next));
  publish_(table_);
}

}  // namespace gateway
