#include "config/adoption_reporter.h"

#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "conclave/text.h"
#include "config/text.h"
#include "runtime/host.h"
#include "runtime/random.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {
namespace {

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

Status prepare_adoption(std::string& prefix, AdoptionOptions& options) {
  auto managed = releases::managed_prefix(prefix);
  if (!managed) return fail(std::move(managed.error()));
  prefix = std::move(*managed);
  if (options.id.empty()) options.id = default_instance_id();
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

AdoptionReporter::AdoptionReporter(std::shared_ptr<Core> core, const std::string& prefix, std::string id,
                                   std::chrono::seconds ttl, Loop::Work on_change)
    : core_(std::move(core)),
      keys_(prefix),
      name_("configuration " + config::quote(prefix)),
      given_id_(std::move(id)),
      on_change_(std::move(on_change)),
      opener_(std::make_shared<SessionOpener>(
          core_, *this,
          SessionOpener::Options{
              .ttl = ttl, .urgency = Urgency::kUrgent, .refused_backoff = Backoff(kRefusedPauseMax)})),
      id_(given_id_) {}

void AdoptionReporter::set(std::optional<std::string> record) {
  const MutexGuard lock(mutex_);
  wanted_ = std::move(record);
  if (!wanted_) {
    drop_session("the release data is not readable");
    standing_ = Standing::kUntried;
  }
  advance_locked();
}

void AdoptionReporter::end() {
  opener_->end();
  const MutexGuard lock(mutex_);
  ended_ = true;
  drop_session("the reloader was closed");
  progress_.notify_all();
}

void AdoptionReporter::wait(TimePoint deadline, const std::stop_token& stop) {
  const MutexGuard lock(mutex_);
  const auto limit = std::min<BootClock::duration>(deadline - BootClock::now(), 2 * core_->call_timeout());
  progress_.wait_for(mutex_, stop, limit, [this]() CONCLAVE_REQUIRES(mutex_) {
    return ended_ || wanted_ == stored_ || standing_ == Standing::kInterrupted || standing_ == Standing::kRefused;
  });
}

AdoptionReporter::Standing AdoptionReporter::standing() const {
  const MutexGuard lock(mutex_);
  const bool lapsed = standing_ == Standing::kVisible && !(session_ && session_->held());
  return lapsed ? Standing::kInterrupted : standing_;
}

std::string AdoptionReporter::id() const {
  if (core_->forked()) return given_id_;
  const MutexGuard lock(mutex_);
  return id_;
}

void AdoptionReporter::advance() {
  const MutexGuard lock(mutex_);
  advance_locked();
}

void AdoptionReporter::advance_locked() {
  if (ended_ || busy_ || !wanted_ || core_->closed()) return;
  const std::string record = *wanted_;
  if (session_ && !session_->held()) {
    drop_session("no keepalive was acknowledged within its TTL");
    return pause(backoff_.next());
  }
  if (!session_) return opener_->open();
  check_foreign_changes();
  if (stored_ != record) write(record);
}

bool AdoptionReporter::needs_session() {
  const MutexGuard lock(mutex_);
  return wanted_ && !session_;
}

void AdoptionReporter::on_session(std::shared_ptr<SessionCore> session) {
  const MutexGuard lock(mutex_);
  session_ = std::move(session);
  if (!wanted_) drop_session("the release data is not readable");
  advance_locked();
}

void AdoptionReporter::on_grant_failed(const Error& error) {
  const MutexGuard lock(mutex_);
  note_failure(error);
}

void AdoptionReporter::write(const std::string& record) {
  busy_ = true;
  stored_.reset();  // unknown until the response arrives
  const LeaseId lease = session_->lease();
  core_->start(put_request(core_->keys(), keys_.instance(id_), record, {.lease = lease}, Effect::kIdempotent),
               core_->refresh_policy(),
               [self = shared_from_this(), lease, record, epoch = core_->history().epoch()](Result<Reply> reply) {
                 self->core_->loop().post([self, lease, record, epoch, reply = std::move(reply)] {
                   self->on_written(lease, record, epoch, reply);
                 });
               });
}

void AdoptionReporter::on_written(LeaseId lease, const std::string& record, std::uint64_t epoch,
                                  const Result<Reply>& reply) {
  const MutexGuard lock(mutex_);
  busy_ = false;
  if (!session_ || session_->lease() != lease) return advance_locked();
  if (!reply && reply.error().code == Code::kNotFound) {
    core_->log(LogLevel::kWarning, name_ + ": the lease of the adoption report is gone; reporting again");
    drop_session("the server reports that the lease is gone");
    return pause(backoff_.next());
  }
  if (!reply) {
    note_failure(reply.error());
    return pause((report_is_refused(reply.error()) ? refused_backoff_ : backoff_).next());
  }
  stored_ = record;
  stored_at_ = header_revision(reply->json);
  backoff_.reset();
  refused_backoff_.reset();
  if (std::exchange(warned_, false)) core_->log(LogLevel::kInfo, name_ + ": reporting adoption again");
  if (!watch_) {
    watch_.emplace(core_, WatchOptions{.key = keys_.instance(id_), .from = Revision{number(stored_at_) + 1}}, epoch,
                   weak_call(this, &AdoptionReporter::advance));
  }
  become(Standing::kVisible);
  advance_locked();
}

// Of two instances with one ID, the one that wrote last keeps it. A restarted program thus replaces its own stale
// report at once. Other changes include a delayed attempt of this instance overtaking a newer report.
void AdoptionReporter::check_foreign_changes() {
  if (!watch_) return;
  bool displaced = false;
  while (const auto batch = (*watch_)->try_next()) {
    if (batch->gap) stored_.reset();
    for (const Event& event : batch->events) {
      if (event.kv.mod_revision <= stored_at_) continue;
      stored_.reset();
      const LeaseId holder = event.kv.lease;
      displaced = holder != LeaseId{} && holder != session_->lease() && holder != former_lease_;
    }
  }
  if ((*watch_)->ended()) watch_.reset();  // the next write starts another
  if (displaced) change_id();
}

void AdoptionReporter::change_id() {
  const std::string taken = std::exchange(id_, given_id_ + "-" + random_hex(8));
  core_->log(LogLevel::kWarning, name_ + ": another instance reports as " + config::quote(taken) + "; continuing as " +
                                     config::quote(id_) + ". Give each instance its own ID");
  watch_.reset();
  become(Standing::kInterrupted);
}

void AdoptionReporter::note_failure(const Error& error) {
  if (ended_ || core_->closed()) return;
  const bool refused = report_is_refused(error);
  if (!std::exchange(warned_, true) || (refused && standing_ != Standing::kRefused)) {
    const std::string remedy = error.code == Code::kPermissionDenied
                                   ? "; grant write permission for " + config::printable(keys_.instances(), 400)
                                   : "";
    core_->log(LogLevel::kWarning,
               name_ + ": cannot report adoption, so this instance takes no new canary: " + error.message + remedy);
  }
  if (refused && stored_at_ != Revision{}) drop_session("the report can no longer be updated");
  if (standing_ != Standing::kRefused) become(refused ? Standing::kRefused : Standing::kInterrupted);
}

void AdoptionReporter::pause(std::chrono::milliseconds delay) {
  busy_ = true;
  core_->loop().at(after(delay), weak_call(this, &AdoptionReporter::resume));
}

void AdoptionReporter::resume() {
  const MutexGuard lock(mutex_);
  busy_ = false;
  advance_locked();
}

void AdoptionReporter::drop_session(const std::string& why) {
  watch_.reset();
  stored_.reset();
  stored_at_ = {};
  if (standing_ == Standing::kVisible) standing_ = Standing::kInterrupted;
  if (const auto session = std::move(session_)) {
    former_lease_ = session->lease();
    session->lose(why, true, LogLevel::kInfo);
  }
}

void AdoptionReporter::become(Standing standing) {
  progress_.notify_all();
  if (std::exchange(standing_, standing) != standing) core_->loop().post(on_change_);
}

}  // namespace conclave::inline v1::internal
