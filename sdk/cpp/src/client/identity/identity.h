// The client's identity for exactly-once writes (docs/reference/exactly-once.md): whether the cluster supports them,
// the registered ID, and which sequence numbers are open or abandoned. It sends nothing itself.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "runtime/clock.h"
#include "runtime/condition.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// A sequence number of one ID.
struct Ticket {
  std::uint64_t registration = 0;  // counts the IDs of this client
  std::uint64_t sequence = 0;
  std::uint64_t abandonments = 0;  // a request with this ticket bars the writes that were abandoned up to this count
  std::string json = {};           // the "identity" of such a request
  std::uint64_t floor = 0;         // in `json`
  TimePoint issued_at{};
  bool stores_data = false;  // set by the write if its stored result may hold keys and values
};

// Thread-safe.
class Identity {
 public:
  static constexpr std::uint64_t kWindow = 4096;  // the server's limit for the distance from the floor
  // A client is idle if the cluster has applied no request with its ID for this long.
  static constexpr std::chrono::seconds kIdleAfter{5};

  // For tests: clients that are opened from now on use only etcd's routes, or decide by their cluster again.
  static void force_fallback(bool forced);
  Identity();
  void set_idle_after(std::chrono::milliseconds time) CONCLAVE_EXCLUDES(mutex_);  // for tests

  enum class Step : std::uint8_t {
    kIdentified,  // use the identity
    kPlain,       // use etcd's routes
    kRegister,    // then call registered(), unsupported() or registration_failed()
    kConfirm,  // abandon the ticket, which no write has, to learn whether the ID is known; then call end_confirming()
    kWait,     // for changed()
  };

  // A write that could not be sent again with a new ID. After a pause, it confirms the ID first if it has the time.
  struct Unrepeatable {
    bool of_recipe = false;
    TimePoint deadline = kNever;
  };

  // What a write does next. With kIdentified, it fills `ticket` unless that is null; pass that to finish() later.
  Step next(Ticket* ticket, const std::optional<Unrepeatable>& write = std::nullopt) CONCLAVE_EXCLUDES(mutex_);
  void end_confirming(bool responded) CONCLAVE_EXCLUDES(mutex_);  // without a response, the next write confirms
  // The ticket of an open number as it would be now. Nothing if the number is finished, or belongs to an earlier ID.
  std::optional<Ticket> renew(std::uint64_t registration, std::uint64_t sequence) const CONCLAVE_EXCLUDES(mutex_);
  Condition& changed() { return changed_; }

  // As the cluster last said. False before it was asked.
  bool supported() const CONCLAVE_EXCLUDES(mutex_);
  bool support_is_known() const CONCLAVE_EXCLUDES(mutex_);
  bool registration_due() const CONCLAVE_EXCLUDES(mutex_);

  void registered(std::string id) CONCLAVE_EXCLUDES(mutex_);
  void registration_failed() CONCLAVE_EXCLUDES(mutex_);
  // Returns false if the client was already using the fallback. The ID is kept, in case the routes return.
  bool unsupported() CONCLAVE_EXCLUDES(mutex_);
  // A request with the ID found no route. A proxy may say so only for a moment, so the next registration decides.
  void doubt() CONCLAVE_EXCLUDES(mutex_);
  void forgotten(const Ticket& ticket) CONCLAVE_EXCLUDES(mutex_);  // the cluster does not know its ID

  enum class End : std::uint8_t {
    kDecided,    // a response shows that the cluster has applied a request with the ticket
    kRefused,    // no request with it is unanswered
    kAbandoned,  // one may still arrive
  };
  void finish(const Ticket& ticket, End end) CONCLAVE_EXCLUDES(mutex_);

  // The ticket to abandon so that all abandoned writes are barred, or nothing if they are. Confirm it with settled().
  std::optional<Ticket> unsettled() const CONCLAVE_EXCLUDES(mutex_);
  void settled(const Ticket& ticket) CONCLAVE_EXCLUDES(mutex_);
  // At most one background task settles. These return true if the caller is that task now, or still.
  bool begin_settling() CONCLAVE_EXCLUDES(mutex_);
  bool continue_settling() CONCLAVE_EXCLUDES(mutex_);

  // The ticket to abandon so that the cluster deletes the results of finished writes, or nothing if that would free no
  // data. No write gets its number, so the request may arrive late or twice. Confirm it with settled().
  std::optional<Ticket> take_release() CONCLAVE_EXCLUDES(mutex_);
  TimePoint idle_from() const CONCLAVE_EXCLUDES(mutex_);
  // At most one background task releases results. These return true if the caller is that task now, or still.
  bool begin_releasing() CONCLAVE_EXCLUDES(mutex_);
  bool continue_releasing(bool willing) CONCLAVE_EXCLUDES(mutex_);

 private:
  enum class Support : std::uint8_t { kUnknown, kYes, kDoubted, kNo };

  // The numbers of one ID.
  struct Numbers {
    std::uint64_t floor = 1;
    std::deque<bool> open;                             // from the floor on
    std::map<std::uint64_t, std::uint64_t> abandoned;  // unconfirmed and not below the floor -> its count
    std::uint64_t abandonments = 0;
    std::uint64_t confirmed = 0;  // of these
    std::uint64_t highest_abandoned = 0;
    std::uint64_t cluster_floor = 1;  // the highest floor that the cluster is known to have applied
    std::uint64_t highest_to_release = 0;
  };

  bool is_registration_due() const CONCLAVE_REQUIRES(mutex_);
  bool is_unsettled() const CONCLAVE_REQUIRES(mutex_);
  bool is_release_due() const CONCLAVE_REQUIRES(mutex_);
  bool is_confirmation_due(const Unrepeatable& write) const CONCLAVE_REQUIRES(mutex_);
  Ticket skip_number() CONCLAVE_REQUIRES(mutex_);
  Ticket ticket_for(std::uint64_t sequence) const CONCLAVE_REQUIRES(mutex_);
  void confirm(const Ticket& ticket) CONCLAVE_REQUIRES(mutex_);

  Condition changed_;  // notified without the mutex, because the waiting calls continue inside notify()
  mutable AnnotatedMutex mutex_;
  Support support_ CONCLAVE_GUARDED_BY(mutex_);
  TimePoint recheck_at_ CONCLAVE_GUARDED_BY(mutex_);  // while the support is kNo
  std::chrono::seconds recheck_pause_ CONCLAVE_GUARDED_BY(mutex_){0};
  bool registering_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool settling_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool confirming_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool releasing_ CONCLAVE_GUARDED_BY(mutex_) = false;
  std::chrono::milliseconds idle_after_ CONCLAVE_GUARDED_BY(mutex_) = kIdleAfter;
  TimePoint used_at_ CONCLAVE_GUARDED_BY(mutex_){};  // when the cluster last applied a request with the ID
  std::chrono::nanoseconds round_trip_ CONCLAVE_GUARDED_BY(mutex_){};  // of that request
  std::string id_ CONCLAVE_GUARDED_BY(mutex_);                         // base64; empty if there is none
  std::uint64_t registration_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  Numbers numbers_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
