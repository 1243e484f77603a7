// One key of a lock, an election or another queue of sessions, from its creation to its certain removal: the part of
// these recipes that talks to the server.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/txn.h"
#include "lock/removal.h"
#include "runtime/limit.h"
#include "runtime/task.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

// The keys of one hold: as etcd's Go clients make them.
struct LockName {
  std::string name;   // byte for byte as the user gave it
  std::string range;  // <name>/: who came earlier in here goes first
  std::string key;    // <name>/<lease in hex>
  int parts = 1;      // of each key, after the range

  LockName(std::string name, LeaseId lease);  // of a Mutex or an Election: one key for a session
  // A key of its own for each hold, so that threads of one session need not queue here: <name>/<kind>/<lease>-<n>.
  // `range` is what follows the name.
  LockName(std::string name, const std::string& range, const std::string& kind, SessionCore& session);
};

enum class HoldKind : std::uint8_t { kLock, kWriteLock, kReadLock, kLeadership, kPermit, kPresence, kClaim };

// Whether the key's value describes the owning process.
inline bool names_owner(HoldKind kind) { return kind != HoldKind::kLeadership && kind != HoldKind::kPresence; }

const char* name_of(HoldKind kind);           // "the lock ", "the permit " and so on
std::string_view metric_kind(HoldKind kind);  // the label in the metrics

// kFailedPrecondition if `key`, which is in the range, belongs to a name below, or to a recipe with other keys.
Status check_not_below(const LockName& name, const std::string& key);

// The key that operation `index` of a transaction read. A missing key has version 0.
KeyValue key_in(const TxnResult& result, std::size_t index);

class Hold;
using Holds = std::vector<std::unique_ptr<Hold>>;

// A place in the queue of a name. It holds the session's turn for that name and gives it back when the key is gone
// for certain, or the session is over.
class Hold {
 public:
  Hold(std::shared_ptr<SessionCore> session, LockName name, Turn turn, HoldKind kind, int limit, std::string value);
  ~Hold();  // removes the key in the background
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

  Op put() const { return op::put(name_.key, value_, {.lease = session_->lease()}); }  // creates the key

  // `txn` may run twice without harm. created() takes the place from its answer, whose first operation was the put of
  // the key, or a get where it existed.
  Task<Result<TxnResult>> run(const Txn& txn, Limit limit);
  Status created(const TxnResult& result);
  // Whether `found`, which has this key's name, is what an attempt of this Hold has created. Otherwise it stems from a
  // late request of an earlier Hold, or is a released key that a restore brought back.
  bool owns(const KeyValue& found) const;
  void existed_at(Revision revision) { verified_ = number(revision); }
  // Whether the key may have had to wait: its turn was confirmed at a later revision than its creation.
  bool waited() const { return kind_ != HoldKind::kClaim && verified_ > revision_; }
  // The queue item of a claim, as the transaction that created this key has rewritten it. Otherwise null.
  const std::shared_ptr<const KeyValue>& item() const { return item_; }
  void set_item(KeyValue item) { item_ = std::make_shared<const KeyValue>(std::move(item)); }
  void skipped_marker() { skipped_marker_ = true; }  // an older one, which may remain while this hold has its turn
  // Whether it has waited, and older keys may remain during its turn. See GrantProof.
  bool proves_with_marker() const;
  Status removed_by_others();  // the key is gone, though nobody here removed it: the error for the one who waits
  Status aborted(const char* what) const;  // "the lock ", "the leadership " and so on, and this

  // Deletes the keys in one transaction. `also` is part of it if the first key still exists. kAborted if any was gone.
  static Task<Status> remove(const Holds& holds, const std::vector<Op>& also, Limit limit);
  // As run(), for a transaction that deletes the key if its compares hold. Returns whether they did.
  Task<Result<bool>> remove_if(const Txn& txn, Limit limit);
  void removed_by_commit() { removed_ = true; }
  void expect_witness() { witness_ = true; }  // of a final commit; the removal then deletes it too

  bool may_be_created() const { return revision_ != 0 || unanswered_; }  // in the past, or by a late request
  std::stop_token vanished() const { return vanished_.get_token(); }     // fires if KeyAudit finds the key gone
  SessionCore& session() const { return *session_; }
  const LockName& name() const { return name_; }
  const std::string& key() const { return name_.key; }
  LockKey lock_key() const;
  HoldKind kind() const { return kind_; }
  int limit() const { return limit_; }  // of a semaphore; otherwise 1
  const std::string& value() const { return value_; }
  std::int64_t revision() const { return revision_; }  // at which the key was created
  std::int64_t verified() const { return verified_; }  // the latest revision at which the key is known to have existed

 private:
  const std::shared_ptr<SessionCore> session_;
  const LockName name_;
  Turn turn_;  // empty if the key belongs to this hold alone
  const HoldKind kind_;
  const int limit_;
  const std::string value_;  // of the key when it is created
  bool unanswered_ = false;  // an attempt to create the key got no response, so it may be applied at any time
  std::shared_ptr<const KeyValue> item_;
  bool witness_ = false;
  bool skipped_marker_ = false;
  bool removed_ = false;       // for certain
  std::int64_t revision_ = 0;  // 0: not known
  std::int64_t verified_ = 0;
  std::optional<std::int64_t> began_at_;  // the latest revision that the client had seen before the first request
  std::stop_source vanished_;
};

std::vector<LockKey> keys_of(const Holds& holds);

}  // namespace conclave::inline v1::internal
