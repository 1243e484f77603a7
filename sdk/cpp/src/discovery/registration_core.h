// One registration: the record that its application wants, and its state as the registry's KeyKeeper reports it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/discovery.h"
#include "conclave/registry.h"
#include "discovery/own_override.h"
#include "keeper/key_keeper.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class RegistrationCore final : public LeasedKey, public std::enable_shared_from_this<RegistrationCore> {
 public:
  using OnState = std::function<void(RegistrationState, const std::string&)>;
  using OnStray = std::function<void(const Instance&)>;  // a late request may store this removed record again

  static std::shared_ptr<RegistrationCore> create(const std::shared_ptr<Core>& core, std::weak_ptr<KeyKeeper> keeper,
                                                  Instance record, bool has_check, OnState on_state, OnStray on_stray);
  RegistrationCore(std::shared_ptr<Core> core, std::weak_ptr<KeyKeeper> keeper, Instance record, bool has_check,
                   OnState on_state, OnStray on_stray);

  Core& core() const { return *core_; }
  const std::string& id() const { return id_; }
  RegistrationState state() const CONCLAVE_EXCLUDES(mutex_);
  bool is_leaving() const CONCLAVE_EXCLUDES(mutex_);  // or final
  OwnOverride& own_override() const { return *own_override_; }

  Task<Status> wait_ready(Limit limit);
  Task<Status> update(std::function<void(Instance&)> edit, Limit limit);
  Task<Status> drain(DrainOptions options);

  void set_health(Health health) CONCLAVE_EXCLUDES(mutex_);
  void begin_removal() CONCLAVE_EXCLUDES(mutex_);
  void forget() CONCLAVE_EXCLUDES(mutex_);  // removes it in the background; on_state does not run afterwards
  void abandon(const std::string& why) CONCLAVE_EXCLUDES(mutex_);  // the registry has ended

  Plan plan() override CONCLAVE_EXCLUDES(mutex_);

 private:
  // What the waits look at.
  struct Progress {
    RegistrationState state = RegistrationState::kRegistering;
    std::string why;        // of the state, or the last obstacle
    std::string reported;   // the message of the last reported error, until a write succeeds
    std::string displaced;  // describes the newer instance while it has the ID
    std::uint64_t stored_version = 0;

    bool is_final() const { return state == RegistrationState::kGone; }
    bool accepts_updates() const {
      return state == RegistrationState::kRegistering || state == RegistrationState::kRegistered;
    }
  };

  Value value() override CONCLAVE_EXCLUDES(mutex_);
  std::optional<Value> last_value() override CONCLAVE_EXCLUDES(mutex_);
  void on_found(const KeyValue& kv) override CONCLAVE_EXCLUDES(mutex_);
  Yield yields_to(const KeyValue& other) override CONCLAVE_EXCLUDES(mutex_);
  std::optional<std::string> take_assumption() override { return own_override_->take_assumption(); }
  void on_assumption_held(Revision revision, std::uint64_t epoch) override {
    own_override_->on_known_at(revision, epoch);
  }
  void on_stored(std::uint64_t version) override CONCLAVE_EXCLUDES(mutex_);
  void on_lost(Loss loss, const std::string& why) override CONCLAVE_EXCLUDES(mutex_);
  void on_error(const Error& error) override CONCLAVE_EXCLUDES(mutex_);
  void on_idle() override { own_override_->follow(); }
  void on_end(End end) override CONCLAVE_EXCLUDES(mutex_);
  void on_override(const std::string& value) CONCLAVE_EXCLUDES(mutex_);

  void measure(Readings& readings) const CONCLAVE_EXCLUDES(mutex_);
  Progress progress() const CONCLAVE_EXCLUDES(mutex_);
  Result<std::uint64_t> apply_update(const std::function<void(Instance&)>& edit) CONCLAVE_EXCLUDES(mutex_);
  Error update_error(const Progress& now) const;
  std::uint64_t begin_draining() CONCLAVE_EXCLUDES(mutex_);  // returns the first version that has the mark
  Task<void> wait_for_idle(const DrainOptions& options, TimePoint grace_over);
  bool is_absent() const CONCLAVE_EXCLUDES(mutex_);

  std::uint64_t record_changed() CONCLAVE_REQUIRES(mutex_);  // returns the new version
  void end_displacement() CONCLAVE_REQUIRES(mutex_);
  void mark_draining() CONCLAVE_REQUIRES(mutex_);
  void set_state(RegistrationState state, const std::string& why) CONCLAVE_REQUIRES(mutex_);
  void notify_application() CONCLAVE_REQUIRES(mutex_);
  void wake_keeper() const;

  const std::shared_ptr<Core> core_;
  const std::weak_ptr<KeyKeeper> keeper_;
  const std::string id_;
  const OnStray on_stray_;
  std::shared_ptr<OwnOverride> own_override_;  // set by create()
  std::shared_ptr<void> measured_;             // likewise
  Condition changed_;

  mutable AnnotatedMutex mutex_;
  Instance record_ CONCLAVE_GUARDED_BY(mutex_);
  std::string override_ CONCLAVE_GUARDED_BY(mutex_);
  std::uint64_t version_ CONCLAVE_GUARDED_BY(mutex_) = 1;
  std::uint64_t draining_since_ CONCLAVE_GUARDED_BY(mutex_) = 0;  // a version
  bool health_known_ CONCLAVE_GUARDED_BY(mutex_);
  bool removing_ CONCLAVE_GUARDED_BY(mutex_) = false;
  Progress progress_ CONCLAVE_GUARDED_BY(mutex_);
  // forget() destroys these two, so that the timer thread never does.
  std::shared_ptr<const OnState> on_state_ CONCLAVE_GUARDED_BY(mutex_);
  std::unique_ptr<CallbackQueue> callbacks_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
