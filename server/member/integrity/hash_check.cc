#include "member/integrity/hash_check.h"

#include <algorithm>

#include "apply/alarms.h"
#include "base/log.h"
#include "base/text.h"

namespace member {
namespace {

constexpr size_t kReportsWaitingMax = 256;
constexpr int kSamplesPerReportMax = 32;
// In report periods.
constexpr int kSilentAfter = 5;
constexpr int kDisputeAfter = 10;  // time for a restarting voter to return and decide
constexpr int kHashesKeptFor = 20;

constexpr uint64_t kWholeCluster = 0;  // the member ID of the alarm without a majority, as in etcd

}  // namespace

HashCheck::HashCheck(Parts parts)
    : parts_(std::move(parts)),
      period_(parts_.options.election_timeout),
      start_revision_(parts_.data.published().revision),
      inbox_(*this, kReportsWaitingMax),
      scans_(parts_.options.row_checks, parts_.clock, parts_.data),
      start_deadline_(parts_.clock.monotonic() + parts_.options.request_timeout()) {
  const Electorate initial = electorate(parts_.clock.monotonic());
  comparing_ = initial.voters != std::set{initial.self};
  quarantine(initial, {});
}

void HashCheck::receive(uint64_t from, conclavepb::HashReport report) {
  if (report.samples_size() <= kSamplesPerReportMax) (void)inbox_.push({from, std::move(report)});
}

Integrity HashCheck::integrity() const {
  return {diverged_.load(), mismatch_.load(), comparing_.load(), verified_index_.load(), verified_revision_.load()};
}

Status HashCheck::serving() const {
  // In this order: the comparison ends after its result is published.
  const bool held = parts_.options.row_checks.at_start == RowChecks::AtStart::kBeforeServing && comparing_.load();
  if (diverged_.load()) return ::fail(Code::kUnavailable, kErrorDiverged);
  if (held) return ::fail(Code::kUnavailable, kErrorComparing);
  return {};
}

Time HashCheck::step() {
  if (parts_.failure.failed()) return kWhenWoken;
  scan();
  evaluate(parts_.clock.monotonic());
  return std::min(next_report_, scans_.next_slice());
}

void HashCheck::scan() {
  const bool for_start = scans_.running_for_start();
  const Result<bool> finished = scans_.advance();
  if (!finished) {
    if (finished.error().code == Code::kDataLoss) return parts_.failure.report(finished.error());
    return log_info("abandoned hashing the rows", {{"error", finished.error().message}});
  }
  const Time now = parts_.clock.monotonic();
  if (for_start) start_deadline_ = now + parts_.options.request_timeout();
  if (!*finished) return;
  // The other members repeat the scan now, and at a slower pace.
  if (for_start) start_deadline_ += 8 * scans_.last_duration();
  next_report_ = now;
  log_debug("hashed the rows", {{"point", scans_.results().back().first.text()},
                                {"took_ms", scans_.last_duration() / std::chrono::milliseconds(1)}});
}

void HashCheck::evaluate(Time now) {
  take_reports(electorate(now), now);
  const Electorate current = electorate(now);
  if (now >= next_report_) report(current, now);
  const HashVerdict verdict = ledger_.judge(current);
  mismatch_ = verdict.undecided || verdict.outvoted.contains(current.self);
  verified_index_ = std::max(verified_index_.load(), verdict.verified_index);
  verified_revision_ = std::max(verified_revision_.load(), verdict.verified_revision);

  // Before that, this member may count the voters of an outdated membership.
  const RaftStatus raft = parts_.loop.status();
  const mvcc::Published published = parts_.data.published();
  const bool in_term = raft.leader != raft::kNobody && published.applied_term == raft.term;
  quarantine(current, in_term ? verdict : HashVerdict());
  if (in_term) settle_dispute(verdict, now);
  finish_start(current, verdict, now);

  const bool disputed = is_disputed();
  if (!disputed && current.silent.size() + 1 >= current.members.size()) return;  // nobody to compare with
  const bool at_start = parts_.options.row_checks.at_start != RowChecks::AtStart::kOff;
  scans_.start_if_due({.repeat = ledger_.missing_rows(current.self, published.revision, published.compacted),
                       .start_unverified = at_start && verified_revision_.load() < start_revision_,
                       .undecided = verdict.undecided.has_value(),
                       .disputed = disputed});
}

Electorate HashCheck::electorate(Time now) const {
  Electorate result{.self = parts_.member_id};
  const auto alarms = parts_.applier.alarms();
  for (const apply::Member& member : parts_.applier.members()) {
    result.members.insert(member.id);
    if (!member.is_learner) result.voters.insert(member.id);
    if (apply::contains(alarms, member.id, apply::kDivergedAlarm)) result.diverged.insert(member.id);
    const auto heard = heard_.find(member.id);
    const bool silent = heard == heard_.end() || now - heard->second > kSilentAfter * period_;
    if (silent && member.id != result.self) result.silent.insert(member.id);
  }
  return result;
}

void HashCheck::take_reports(const Electorate& electorate, Time now) {
  inbox_.drain(received_);
  for (const auto& [from, report] : received_) {
    if (!electorate.members.contains(from) || from == electorate.self) continue;
    if (electorate.silent.contains(from)) next_report_ = now;  // it may be waiting to start
    heard_[from] = now;
    for (const auto& sample : report.samples()) {
      const HashPoint point = sample.index() != 0 ? HashPoint{.index = sample.index()}
                                                  : HashPoint{0, sample.revision(), sample.compacted()};
      ledger_.record(from, point, sample.hash(), now);
    }
  }
}

void HashCheck::report(const Electorate& electorate, Time now) {
  next_report_ = now + period_;
  ledger_.expire(now - kHashesKeptFor * period_);
  std::erase_if(heard_, [&](const auto& heard) { return !electorate.members.contains(heard.first); });
  conclavepb::PeerFrame frame;
  frame.set_version(kPeerFrameVersion);
  conclavepb::HashReport& report = *frame.add_calls()->mutable_hash_report();
  const auto add = [&](const HashPoint& point, uint64_t hash) {
    ledger_.record(electorate.self, point, hash, now);
    auto& sample = *report.add_samples();
    sample.set_index(point.index);
    sample.set_revision(point.revision);
    sample.set_compacted(point.compacted);
    sample.set_hash(hash);
  };
  for (const auto& [index, hash] : parts_.applier.state_hashes().by_index()) add({.index = index}, hash);
  for (const auto& [point, hash] : scans_.results()) add(point, hash);
  if (parts_.network == nullptr) return;
  for (const uint64_t to : electorate.members) {
    if (to != electorate.self) (void)parts_.network->send(to, Network::Lane::kForward, frame.SerializeAsString());
  }
}

void HashCheck::quarantine(const Electorate& electorate, const HashVerdict& verdict) {
  const uint64_t self = electorate.self;
  const bool listed = electorate.diverged.contains(self);
  alarm_owed_ = !listed && (alarm_owed_ || verdict.outvoted.contains(self));
  const bool diverged = listed || alarm_owed_;
  if (diverged_.exchange(diverged) != diverged) {
    if (diverged) {
      log_error("this member's data differs from the majority's: it no longer serves clients. Replace the member",
                {{"member_id", hex_text(self)}});
      parts_.on_diverged();
    } else {
      log_warn("this member's CORRUPT alarm was disarmed: it serves clients again");
    }
  }
  std::set<uint64_t> barred = electorate.diverged;
  if (diverged) barred.insert(self);
  if (barred != barred_) parts_.loop.bar_from_leading({barred.begin(), barred.end()});
  barred_ = std::move(barred);

  for (const auto& [member, point] : verdict.outvoted) {
    if (electorate.diverged.contains(member)) continue;
    change_alarm(true, member, apply::kDivergedAlarm, [id = member, where = point.text()] {
      log_error("raised the CORRUPT alarm: a member's data differs from the majority's. Replace that member",
                {{"member_id", hex_text(id)}, {"differs_in", where}});
    });
  }
  if (alarm_owed_) change_alarm(true, self, apply::kDivergedAlarm, [] {});
}

void HashCheck::settle_dispute(const HashVerdict& verdict, Time now) {
  if (verdict.undecided && !undecided_logged_) {
    log_warn("members report different hashes, and none has a majority yet",
             {{"differs_in", verdict.undecided->text()}});
  }
  undecided_logged_ = verdict.undecided.has_value();
  deadlocked_since_ = verdict.deadlocked ? std::optional(deadlocked_since_.value_or(now)) : std::nullopt;
  if (deadlocked_since_ && now - *deadlocked_since_ >= kDisputeAfter * period_ && !is_disputed()) {
    return change_alarm(true, kWholeCluster, etcdserverpb::CORRUPT, [] {
      log_error(
          "raised the CORRUPT alarm: members have different data and no majority can decide, so all writes are "
          "rejected. Start the missing members, or remove the member with the wrong data");
    });
  }
  // The alarm has stopped the revision, so this covers all rows.
  const bool settled = !verdict.undecided && verdict.unanimous_index != 0 &&
                       verdict.unanimous_revision >= parts_.data.published().revision;
  if (settled && apply::contains(parts_.applier.automatic_alarms(), kWholeCluster, etcdserverpb::CORRUPT)) {
    change_alarm(false, kWholeCluster, etcdserverpb::CORRUPT,
                 [] { log_info("cleared the CORRUPT alarm: the serving voters have the same data again"); });
  }
}

void HashCheck::finish_start(const Electorate& electorate, const HashVerdict& verdict, Time now) {
  if (!comparing_.load()) return;
  if (mismatch_.load() && !diverged_.load() && !is_disputed()) return;
  const bool with_rows = parts_.options.row_checks.at_start != RowChecks::AtStart::kOff;
  const bool verified = verdict.verified_index != 0 && (!with_rows || verdict.verified_revision >= start_revision_);
  const bool decided = verified || diverged_.load() || electorate.voters == std::set{electorate.self};
  if (!decided && now < start_deadline_) return;
  if (!decided) log_warn("no majority has confirmed this member's data yet; the comparison continues");
  comparing_ = false;
}

bool HashCheck::is_disputed() const {
  return apply::contains(parts_.applier.alarms(), kWholeCluster, etcdserverpb::CORRUPT);
}

// One at a time. A change that is skipped or fails is still due at a later step.
void HashCheck::change_alarm(bool active, uint64_t member, etcdserverpb::AlarmType kind,
                             std::function<void()> changed) {
  if (proposing_.exchange(true)) return;
  parts_.set_alarm(active, member, kind, [this, changed = std::move(changed)](const Result<apply::Message>& done) {
    if (done) changed();
    proposing_ = false;
  });
}

}  // namespace member
