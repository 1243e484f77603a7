// Follows records and their overrides for Discovery and ServiceCatalog, and decides when they publish a snapshot.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/core.h"
#include "discovery/publish_budget.h"
#include "runtime/guarded.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

enum class RegistryKeys : std::uint8_t { kRecords, kOverrides };

struct Publication {
  std::size_t entries = 0;  // the instances and services that it copied
  TimePoint next = kNever;  // when to publish again even if no key changes
};

// Called one at a time, on a transport or timer thread. It must not call the feed.
class RegistrySink {
 public:
  virtual ~RegistrySink() = default;
  virtual void on_outage(const Outage& outage) = 0;  // precedes the changes that follow it
  virtual void on_list(RegistryKeys keys, std::vector<KeyValue> all) = 0;
  virtual void on_events(RegistryKeys keys, const std::vector<Event>& events) = 0;
  virtual void on_overrides_denied() {}  // until their next list; only if they are optional
  // First called when both lists are loaded.
  virtual Publication on_publish(Revision revision, std::uint64_t resets) = 0;
};

class RegistryFeed : public std::enable_shared_from_this<RegistryFeed> {
 public:
  struct Options {
    std::string records;  // key prefixes
    std::string overrides;
    bool overrides_optional = false;  // continue without them if the user may not read them
    std::int64_t page_keys = 0;       // see Follower
  };
  RegistryFeed(std::shared_ptr<Core> core, RegistrySink& sink, Options options);

  void start();
  void end() CONCLAVE_EXCLUDES(mutex_);  // the sink is not used afterwards
  // Succeeds once the sink has published every change committed before the call. Needs permission for the overrides.
  Task<Status> sync(Limit limit) CONCLAVE_EXCLUDES(mutex_);
  std::chrono::milliseconds staleness() const;
  Error why_not_loaded() CONCLAVE_EXCLUDES(mutex_);

 private:
  std::shared_ptr<Follower> make_watch(RegistryKeys keys, const std::string& prefix);
  void on_outage(const Outage& outage) CONCLAVE_EXCLUDES(mutex_);
  void on_list(RegistryKeys keys, Listing all) CONCLAVE_EXCLUDES(mutex_);
  void on_batch(RegistryKeys keys, const WatchBatch& batch) CONCLAVE_EXCLUDES(mutex_);
  void on_error(RegistryKeys keys, const Error& error) CONCLAVE_EXCLUDES(mutex_);
  void on_timer() CONCLAVE_EXCLUDES(mutex_);
  void publish_soon() CONCLAVE_REQUIRES(mutex_);
  void set_timer(TimePoint when) CONCLAVE_REQUIRES(mutex_);

  const std::shared_ptr<Core> core_;
  RegistrySink& sink_;
  const Options options_;
  std::shared_ptr<Follower> records_;
  std::shared_ptr<Follower> overrides_;

  AnnotatedMutex mutex_;
  // Why a list is not loaded; empty once it is.
  std::optional<Error> records_missing_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<Error> overrides_missing_ CONCLAVE_GUARDED_BY(mutex_);
  Revision revision_ CONCLAVE_GUARDED_BY(mutex_){};  // of the records
  std::uint64_t resets_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  PublishBudget budget_ CONCLAVE_GUARDED_BY(mutex_);
  bool unpublished_ CONCLAVE_GUARDED_BY(mutex_) = false;  // the sink has changes that wait for the budget
  Condition published_;                                   // also notified at the end
  TimePoint timer_at_ CONCLAVE_GUARDED_BY(mutex_) = kNever;
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  bool overrides_denied_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool ended_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace conclave::inline v1::internal
