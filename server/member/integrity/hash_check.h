// The `hash-check` stage: exchanges hashes with the other members and acts on differences.
//
// Each member reports its hashes once per election timeout and judges all reports itself. A member that differs from a
// majority of the voters gets apply::kDivergedAlarm and stops serving. If voters differ and no majority can form, the
// cluster gets a CORRUPT alarm for member 0, which stops all writes until the voters agree again.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/peer.pb.h"
#include "apply/applier.h"
#include "base/network.h"
#include "member/consensus/loop.h"
#include "member/integrity/hash_ledger.h"
#include "member/integrity/integrity.h"
#include "member/integrity/row_scans.h"
#include "member/runtime/failure.h"

namespace member {

class HashCheck final : public Stage {
 public:
  struct Parts {
    Clock& clock;
    Failure& failure;
    const Options& options;
    uint64_t member_id = 0;
    Network* network = nullptr;  // null: a cluster of one
    apply::Applier& applier;
    mvcc::Mvcc& data;
    Loop& loop;
    // Proposes the change of an alarm; `done` on any thread.
    std::function<void(bool active, uint64_t member, etcdserverpb::AlarmType kind, Done done)> set_alarm;
    std::function<void()> on_diverged;
  };
  explicit HashCheck(Parts parts);

  // Any thread.
  void receive(uint64_t from, conclavepb::HashReport report);  // dropped if too many wait; it is repeated
  Integrity integrity() const;
  bool is_diverged() const { return diverged_.load(); }
  Status serving() const;

  Time step() override;
  const char* name() const override { return "hash-check"; }

 private:
  struct Received {
    uint64_t from = 0;
    conclavepb::HashReport report;
  };
  Electorate electorate(Time now) const;
  void take_reports(const Electorate& electorate, Time now);
  void report(const Electorate& electorate, Time now);
  void evaluate(Time now);
  void quarantine(const Electorate& electorate, const HashVerdict& verdict);
  void settle_dispute(const HashVerdict& verdict, Time now);
  void finish_start(const Electorate& electorate, const HashVerdict& verdict, Time now);
  void scan();
  void change_alarm(bool active, uint64_t member, etcdserverpb::AlarmType kind, std::function<void()> changed);
  bool is_disputed() const;

  const Parts parts_;
  const Time period_;
  const int64_t start_revision_;
  Inbox<Received> inbox_;
  std::vector<Received> received_;
  HashLedger ledger_;
  RowScans scans_;
  std::map<uint64_t, Time> heard_;  // the last report of each member
  std::set<uint64_t> barred_;
  Time next_report_{};
  Time start_deadline_;
  std::optional<Time> deadlocked_since_;
  bool undecided_logged_ = false;
  bool alarm_owed_ = false;  // this member was outvoted, and the alarm is not applied yet
  std::atomic<bool> proposing_{false};
  std::atomic<bool> diverged_{false};
  std::atomic<bool> comparing_{false};
  std::atomic<bool> mismatch_{false};
  std::atomic<uint64_t> verified_index_{0};
  std::atomic<int64_t> verified_revision_{0};
};

}  // namespace member
