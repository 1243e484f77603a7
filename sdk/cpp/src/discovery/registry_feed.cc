#include "discovery/registry_feed.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
Error feed_ended() { return {.code = Code::kCancelled, .message = "the registry is no longer followed"}; }
}  // namespace

RegistryFeed::RegistryFeed(std::shared_ptr<Core> core, RegistrySink& sink, Options options)
    : core_(std::move(core)),
      sink_(sink),
      options_(std::move(options)),
      records_missing_(Error{.message = "no member has responded"}),
      overrides_missing_(records_missing_) {}

void RegistryFeed::start() {
  overrides_ = make_watch(RegistryKeys::kOverrides, options_.overrides);
  records_ = make_watch(RegistryKeys::kRecords, options_.records);
  overrides_->start();
  // Otherwise the records follow the overrides: a sink frees expired records when it publishes, which needs both.
  if (options_.overrides_optional) records_->start();
}

void RegistryFeed::end() {
  records_->end();
  overrides_->end();
  const MutexGuard lock(mutex_);
  ended_ = true;
  set_timer(kNever);
  published_.notify();
}

Task<Status> RegistryFeed::sync(Limit limit) {
  Status synced = co_await overrides_->sync(limit);
  if (!synced) co_return synced;
  synced = co_await records_->sync(limit);
  if (!synced) co_return synced;
  std::stop_token published;
  {
    const MutexGuard lock(mutex_);
    if (!unpublished_) co_return Status();
    if (ended_) co_return fail(feed_ended());
    published = published_.next();
  }
  synced = co_await wait_for(*core_, published, limit);
  if (!synced)
    co_return fail(explain_timeout(synced.error(), options_.records + ": timed out waiting for the next snapshot"));
  const MutexGuard lock(mutex_);
  if (ended_) co_return fail(feed_ended());
  co_return Status();
}

std::chrono::milliseconds RegistryFeed::staleness() const {
  const auto records = records_->staleness();
  return options_.overrides_optional ? records : std::max(records, overrides_->staleness());
}

Error RegistryFeed::why_not_loaded() {
  const MutexGuard lock(mutex_);
  if (overrides_missing_ && !options_.overrides_optional) return *overrides_missing_;
  return records_missing_.value_or(overrides_missing_.value_or(Error{.message = "the keys were still being read"}));
}

std::shared_ptr<Follower> RegistryFeed::make_watch(RegistryKeys keys, const std::string& prefix) {
  Follower::Hooks hooks{weak_call(this, &RegistryFeed::on_list, keys), weak_call(this, &RegistryFeed::on_batch, keys),
                        weak_call(this, &RegistryFeed::on_error, keys)};
  if (keys == RegistryKeys::kRecords) hooks.before_change = weak_call(this, &RegistryFeed::on_outage);
  return std::make_shared<Follower>(core_, follow_prefix(prefix, options_.page_keys), std::move(hooks));
}

void RegistryFeed::on_outage(const Outage& outage) {
  const MutexGuard lock(mutex_);
  sink_.on_outage(outage);
}

void RegistryFeed::on_list(RegistryKeys keys, Listing all) {
  const MutexGuard lock(mutex_);
  if (keys == RegistryKeys::kRecords) {
    // A restore is an outage, however short it was.
    if (std::exchange(resets_, all.resets) != all.resets) sink_.on_outage({BootClock::now(), BootClock::now()});
    revision_ = all.revision;
    records_missing_.reset();
  } else if (std::exchange(overrides_missing_, std::nullopt) && !options_.overrides_optional) {
    core_->loop().at(BootClock::now(), weak_call(records_.get(), &Follower::start));
  }
  if (keys == RegistryKeys::kOverrides) overrides_denied_ = false;
  sink_.on_list(keys, std::move(all.keys()));
  publish_soon();
}

void RegistryFeed::on_batch(RegistryKeys keys, const WatchBatch& batch) {
  const MutexGuard lock(mutex_);
  if (keys == RegistryKeys::kRecords) revision_ = batch.revision;
  sink_.on_events(keys, batch.events);
  publish_soon();
}

void RegistryFeed::on_error(RegistryKeys keys, const Error& error) {
  const MutexGuard lock(mutex_);
  if (keys == RegistryKeys::kRecords) {
    if (records_missing_) records_missing_ = error;
    return;
  }
  if (options_.overrides_optional && error.code == Code::kPermissionDenied) {
    if (std::exchange(overrides_denied_, true)) return;
    core_->log(LogLevel::kWarning, options_.overrides + ": using only the copies in the records: " + to_string(error));
    sink_.on_overrides_denied();
    overrides_missing_.reset();
    return publish_soon();
  }
  if (overrides_missing_) overrides_missing_.emplace(error).message = options_.overrides + ": " + error.message;
}

void RegistryFeed::on_timer() {
  const MutexGuard lock(mutex_);
  set_timer(kNever);
  publish_soon();
}

void RegistryFeed::publish_soon() {
  unpublished_ = true;
  if (ended_ || records_missing_ || overrides_missing_) return;
  if (BootClock::now() < budget_.next()) return set_timer(budget_.next());
  const Publication publication = sink_.on_publish(revision_, resets_);
  budget_.spend(publication.entries, BootClock::now());
  set_timer(publication.next);
  unpublished_ = false;
  published_.notify();
}

void RegistryFeed::set_timer(TimePoint when) {
  if (std::exchange(timer_at_, when) == when) return;
  if (timer_ != 0) core_->loop().cancel(timer_);
  timer_ = when == kNever ? 0 : core_->loop().at(when, weak_call(this, &RegistryFeed::on_timer));
}

}  // namespace conclave::inline v1::internal
