// Follows a prefix together with its release state. Watches only signal that something changed. The data comes from one
// linearizable transaction, so the live keys and the state always belong together, and revisions never go back.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "config/config_source.h"
#include "runtime/guarded.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

class ReleaseFollower final : public ConfigSource, public std::enable_shared_from_this<ReleaseFollower> {
 public:
  using Selected = std::function<bool(const releases::Selector&)>;  // whether a canary selects this instance

  ReleaseFollower(std::shared_ptr<Core> core, std::string prefix, Selected selected, Hooks hooks);

  void start() override { refresh(); }
  void refresh() override;
  ConfigView view() override;
  std::chrono::milliseconds staleness() override;
  void end() override;

 private:
  struct Query {
    bool with_state = true;
    std::int64_t content = 0;  // also read this release's content
  };

  void read_by(TimePoint when) CONCLAVE_REQUIRES(mutex_);
  void on_timer();
  void on_watch_news();
  void enqueue(Query query);
  void send(Query query, Throttle::Pass pass);
  void on_response(Query query, std::uint64_t epoch, const Result<TxnResult>& response);
  void on_failure(const Error& error) CONCLAVE_REQUIRES(mutex_);
  // Returns the number of a release whose content must be read first, or 0 if `view` is complete.
  std::int64_t read_state(Query query, const TxnResult& response, ConfigView& view) CONCLAVE_REQUIRES(mutex_);
  void keep_watching(Query query, Revision revision, std::uint64_t epoch) CONCLAVE_REQUIRES(mutex_);
  void warn_once(std::string message) CONCLAVE_REQUIRES(mutex_);

  const std::shared_ptr<Core> core_;
  const std::string prefix_;
  const releases::Keys keys_;
  const Selected selected_;
  const Hooks hooks_;

  AnnotatedMutex mutex_;
  bool ended_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool reading_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool read_again_ CONCLAVE_GUARDED_BY(mutex_) = false;  // a read became due during the current one
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  Interruptions reads_ CONCLAVE_GUARDED_BY(mutex_);  // each lasts until a read succeeds
  ConfigView view_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<Call> call_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<ScopedWatch> live_watch_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<ScopedWatch> state_watch_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<std::uint64_t> first_epoch_ CONCLAVE_GUARDED_BY(mutex_);
  std::pair<std::uint64_t, Revision> newest_ CONCLAVE_GUARDED_BY(mutex_){};  // epoch and revision of the last view
  std::string canary_digest_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<const Result<releases::Values>> canary_ CONCLAVE_GUARDED_BY(mutex_);
  Backoff backoff_ CONCLAVE_GUARDED_BY(mutex_);
  Backoff denied_backoff_ CONCLAVE_GUARDED_BY(mutex_){std::chrono::seconds(10)};  // the server audits each refusal
  std::string warning_ CONCLAVE_GUARDED_BY(mutex_);                               // the one logged last
};

}  // namespace conclave::inline v1::internal
