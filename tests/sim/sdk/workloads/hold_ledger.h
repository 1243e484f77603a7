// The invariants of locks, permits and leaderships. A hold is one acquisition, and its token is the create revision of
// its key.
#pragma once

#include <deque>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "sim/sdk/app.h"

namespace sim::sdk {

// One name that a hold has acquired.
struct Claim {
  std::string queue;  // the prefix of its contenders' keys
  std::int64_t token = 0;
  bool shared = false;    // a reader, which only writers exclude
  std::size_t limit = 1;  // of concurrent holders
};

struct Hold {
  App* app = nullptr;
  const CallRecord* acquisition = nullptr;
  std::vector<Claim> claims = {};
  std::function<bool()> held = nullptr;  // null once the application has begun to release it
  std::stop_token lost = {};
  std::optional<Time> due = std::nullopt;  // its max_hold has ended by then

  // Set by the ledger.
  bool revoked = false;              // an operator has deleted a key or the lease
  std::optional<Time> lost_by = {};  // when lost() must have fired, not counting pauses
};

class HoldLedger {
 public:
  HoldLedger(Simulation& sim, std::string root) : sim_(sim), root_(std::move(root)) {}

  Hold& granted(Hold hold);
  // A try_lock has found the lock taken.
  void refused(const App& app, const CallRecord& call, const std::vector<Claim>& claims);
  void released(const CallRecord& call, const Hold& hold);

  // The call puts its ID into data_key().
  void commits(const CallRecord& call, const Hold& hold) { commits_.push_back({&call, &hold}); }
  std::string data_key() const { return "data/" + root_; }

  void delete_key(const Hold& hold);  // as the operator
  static const Change* key_of(const History& history, const Claim& claim);

  void tick();
  void on_commit(const Commit& commit);
  std::string why_unsettled() const;
  void check();

 private:
  struct FencedCommit {
    const CallRecord* call;
    const Hold* hold;
  };

  std::vector<const Change*> contenders(const History& history, const std::string& queue, std::int64_t revision) const;
  bool holds_at(const History& history, const Claim& claim, std::int64_t revision) const;
  bool is_held(const Hold& hold) const;
  void check_grant(const Hold& hold, const Claim& claim);
  bool is_unused_twin(const Hold& hold, const Claim& claim) const;
  void check_exclusion(const Hold& hold, const Claim& claim);
  void on_deletion(Hold& hold, const Change& deletion, bool by_operator);
  void check_loss_signal(Hold& hold);
  void check_commits(const History& history);

  Simulation& sim_;
  const std::string root_;  // the prefix of all keys of the workload's locks
  std::deque<Hold> holds_;
  std::vector<FencedCommit> commits_;
};

}  // namespace sim::sdk
