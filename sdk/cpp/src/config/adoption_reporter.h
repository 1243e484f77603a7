// Keeps an instance's adoption report in the cluster: under a lease, again after the lease is lost or the key is
// changed by others, and under a new ID if another instance takes the key.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/core.h"
#include "conclave/config.h"
#include "config/release_layout.h"
#include "keeper/key_keeper.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

Status check_adoption(const AdoptionOptions& options);

class AdoptionReporter final : public std::enable_shared_from_this<AdoptionReporter> {
 public:
  enum class Standing : std::uint8_t {
    kUntried,
    kVisible,      // publishers see this instance
    kInterrupted,  // by an outage or a lost lease
    kRefused,      // by the server, for lack of permission
  };

  // `on_change` runs on the timer thread after standing() or id() changed, possibly while end() returns.
  AdoptionReporter(std::shared_ptr<Core> core, const std::string& prefix, std::string id, std::chrono::seconds ttl,
                   Loop::Work on_change);

  // The encoded report; unset: remove it. With `may_leave`, end() first replaces it with the empty report, which shows
  // a waiting publisher that the instance has not crashed.
  void set(std::optional<std::string> record, bool may_leave = false);
  void end();  // removes the report in the background
  // Waits until the latest record is stored or an attempt has failed.
  void wait(TimePoint deadline, const std::stop_token& stop);

  Standing standing() const;
  std::string id() const;  // in a forked child, the ID given to the constructor

 private:
  class ReportKey;

  void add_key() CONCLAVE_REQUIRES(mutex_);
  void withdraw() CONCLAVE_REQUIRES(mutex_);
  void become(Standing standing) CONCLAVE_REQUIRES(mutex_);
  void on_error(const Error& error) CONCLAVE_REQUIRES(mutex_);
  void change_id() CONCLAVE_REQUIRES(mutex_);

  const std::shared_ptr<Core> core_;
  const releases::Keys keys_;
  const std::string name_;  // for the log
  const std::string given_id_;
  const std::chrono::seconds ttl_;
  const Loop::Work on_change_;
  Condition progress_;

  mutable AnnotatedMutex mutex_;
  std::string id_ CONCLAVE_GUARDED_BY(mutex_);
  Standing standing_ CONCLAVE_GUARDED_BY(mutex_) = Standing::kUntried;
  bool ended_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool may_leave_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool warned_ CONCLAVE_GUARDED_BY(mutex_) = false;
  LeasedKey::Value wanted_ CONCLAVE_GUARDED_BY(mutex_);
  std::uint64_t stored_version_ CONCLAVE_GUARDED_BY(mutex_) = 0;   // zero until the key is stored under this lease
  std::shared_ptr<KeyKeeper> keeper_ CONCLAVE_GUARDED_BY(mutex_);  // null while there is no report
  const ReportKey* key_ CONCLAVE_GUARDED_BY(mutex_) = nullptr;     // the current one; earlier ones are ignored
};

}  // namespace conclave::inline v1::internal
