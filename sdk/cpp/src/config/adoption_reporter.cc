#include "config/adoption_reporter.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "conclave/text.h"
#include "document/text.h"
#include "runtime/blocking.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {
namespace {

constexpr std::chrono::seconds kRefusedPauseMax{10};  // the server audits each refusal
constexpr std::size_t kInstanceIdMax = 128;
constexpr std::size_t kInstanceLabelsMax = 32;
constexpr std::size_t kInstanceLabelBytesMax = 256;

Status check_report_text(const std::string& subject, const std::string& text, std::size_t bytes_max) {
  const bool control = std::ranges::any_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
  if (text.size() <= bytes_max && !control && is_utf8(text)) return {};
  return fail(Code::kInvalidArgument, "adoption: " + subject + " " + config::quote(text) + " must be at most " +
                                          std::to_string(bytes_max) + " bytes of UTF-8 without control characters");
}

// A refused login only interrupts reporting: the password may be in the middle of a rotation.
bool report_is_refused(const Error& error) {
  return usual_outcome(error.code) == Outcome::kNeverWorks && error.detail.cause != ErrorCause::kLoginFailed;
}

}  // namespace

Status check_adoption(const AdoptionOptions& options) {
  if (auto valid = check_report_text("the id", options.id, kInstanceIdMax); !valid) return valid;
  if (auto valid = check_ttl(options.ttl); !valid)
    return fail(Code::kInvalidArgument, "adoption: " + valid.error().message);
  if (options.labels.size() > kInstanceLabelsMax)
    return fail(Code::kInvalidArgument, "adoption: more than " + std::to_string(kInstanceLabelsMax) + " labels");
  for (const auto& [name, value] : options.labels) {
    if (name.empty()) return fail(Code::kInvalidArgument, "adoption: a label has an empty name");
    if (auto valid = check_report_text("the label name", name, kInstanceLabelBytesMax); !valid) return valid;
    if (auto valid = check_report_text("the label value", value, kInstanceLabelBytesMax); !valid) return valid;
  }
  return {};
}

// The report under one ID. The keeper owns it, and it keeps the reporter alive until the keeper has ended.
class AdoptionReporter::ReportKey final : public LeasedKey {
 public:
  ReportKey(std::shared_ptr<AdoptionReporter> reporter, std::string key)
      : LeasedKey(std::move(key)), reporter_(std::move(reporter)) {}

 private:
  Plan plan() override {
    const MutexGuard lock(reporter_->mutex_);
    return {.goal = reporter_->key_ == this ? Goal::kStore : Goal::kWait, .version = reporter_->wanted_.version};
  }

  Value value() override {
    const MutexGuard lock(reporter_->mutex_);
    return reporter_->wanted_;
  }

  std::optional<Value> last_value() override {
    const MutexGuard lock(reporter_->mutex_);
    if (!reporter_->ended_ || !reporter_->may_leave_ || reporter_->standing_ != Standing::kVisible) return std::nullopt;
    return Value{releases::encode(releases::ReportRecord{})};
  }

  // Of two instances with one ID, the one that wrote last keeps it. A restarted program thus replaces its own stale
  // report at once.
  Yield yields_to(const KeyValue& other) override {
    const MutexGuard lock(reporter_->mutex_);
    if (reporter_->key_ != this || reporter_->stored_version_ == 0 || other.lease == LeaseId{}) return Yield::kNo;
    reporter_->change_id();
    return Yield::kPermanently;
  }

  void on_stored(std::uint64_t version) override {
    const MutexGuard lock(reporter_->mutex_);
    if (reporter_->key_ != this) return;
    reporter_->stored_version_ = version;
    if (std::exchange(reporter_->warned_, false))
      reporter_->core_->log(LogLevel::kInfo, reporter_->name_ + ": reporting adoption again");
    reporter_->become(Standing::kVisible);
  }

  void on_lost(Loss loss, const std::string& /*why*/) override {
    const MutexGuard lock(reporter_->mutex_);
    if (reporter_->key_ != this || loss != Loss::kLease) return;
    reporter_->stored_version_ = 0;
    if (reporter_->standing_ == Standing::kVisible) reporter_->standing_ = Standing::kInterrupted;
  }

  void on_error(const Error& error) override {
    const MutexGuard lock(reporter_->mutex_);
    if (reporter_->key_ == this) reporter_->on_error(error);
  }

  void on_end(End /*end*/) override {}

  const std::shared_ptr<AdoptionReporter> reporter_;
};

AdoptionReporter::AdoptionReporter(std::shared_ptr<Core> core, const std::string& prefix, std::string id,
                                   std::chrono::seconds ttl, Loop::Work on_change)
    : core_(std::move(core)),
      keys_(prefix),
      name_("configuration " + config::quote(prefix)),
      given_id_(std::move(id)),
      ttl_(ttl),
      on_change_(std::move(on_change)),
      id_(given_id_) {}

void AdoptionReporter::set(std::optional<std::string> record, bool may_leave) {
  const MutexGuard lock(mutex_);
  may_leave_ = may_leave;
  if (!record) {
    withdraw();
    standing_ = Standing::kUntried;
  } else if (!ended_ && !core_->closed()) {
    if (*record != wanted_.text) wanted_ = {std::move(*record), wanted_.version + 1};
    keeper_ ? keeper_->wake() : add_key();
  }
}

void AdoptionReporter::end() {
  const MutexGuard lock(mutex_);
  ended_ = true;
  withdraw();
}

void AdoptionReporter::wait(TimePoint deadline, const std::stop_token& stop) {
  const auto settled = [this] {
    const MutexGuard lock(mutex_);
    return !keeper_ || stored_version_ == wanted_.version || standing_ == Standing::kInterrupted ||
           standing_ == Standing::kRefused;
  };
  (void)run_blocking(
      wait_until(*core_, progress_, settled, Limit(deadline, stop).until(after(2 * core_->step_timeout()))));
}

AdoptionReporter::Standing AdoptionReporter::standing() const {
  const MutexGuard lock(mutex_);
  const bool lapsed = standing_ == Standing::kVisible && !(keeper_ && keeper_->holds_lease());
  return lapsed ? Standing::kInterrupted : standing_;
}

std::string AdoptionReporter::id() const {
  if (core_->forked()) return given_id_;
  const MutexGuard lock(mutex_);
  return id_;
}

void AdoptionReporter::add_key() {
  if (!keeper_) {
    keeper_ = KeyKeeper::start(
        core_, {.owner = "the adoption report",
                .lease = {.ttl = ttl_, .urgency = Urgency::kUrgent, .refused_backoff = Backoff(kRefusedPauseMax)}});
  }
  const auto key = std::make_shared<ReportKey>(shared_from_this(), keys_.instance(id_));
  key_ = key.get();
  stored_version_ = 0;
  keeper_->add(key);
}

// Revoking the lease needs no permission for the key.
void AdoptionReporter::withdraw() {
  if (keeper_) std::exchange(keeper_, nullptr)->end();
  key_ = nullptr;
  progress_.notify();
}

void AdoptionReporter::change_id() {
  const std::string taken = std::exchange(id_, given_id_ + "-" + random_hex(8));
  core_->log(LogLevel::kWarning, name_ + ": another instance reports as " + config::quote(taken) + "; continuing as " +
                                     config::quote(id_) + ". Give each instance its own ID");
  add_key();
  become(Standing::kInterrupted);
}

void AdoptionReporter::on_error(const Error& error) {
  const bool refused = report_is_refused(error);
  if (!std::exchange(warned_, true) || (refused && standing_ != Standing::kRefused)) {
    const std::string remedy = error.code == Code::kPermissionDenied ? "; grant read and write permission for " +
                                                                           config::printable(keys_.instances(), 400)
                                                                     : "";
    core_->log(LogLevel::kWarning,
               name_ + ": cannot report adoption, so this instance takes no new canary: " + error.message + remedy);
  }
  if (refused && stored_version_ != 0) {  // the stored report can no longer be updated
    withdraw();
    add_key();
  }
  if (standing_ != Standing::kRefused) become(refused ? Standing::kRefused : Standing::kInterrupted);
}

void AdoptionReporter::become(Standing standing) {
  progress_.notify();
  if (std::exchange(standing_, standing) != standing) core_->loop().post(on_change_);
}

}  // namespace conclave::inline v1::internal
