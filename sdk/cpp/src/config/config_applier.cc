#include "config/config_applier.h"

#include <exception>

#include "codec/codec.h"
#include "config/set_content.h"
#include "config/text.h"
#include "runtime/exception_type.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::uint64_t kCanaryBit = 1;
constexpr std::uint64_t kDriftBit = 2;
constexpr int kReleaseShift = 2;

}  // namespace

// An instance that publishers cannot see takes no canary. An outage alone does not take a canary away from it, because
// the canary may have been promoted meanwhile.
bool ConfigApplier::may_run_canary(const releases::CanaryRecord& canary) const {
  const AdoptionReporter::Standing standing = reporter_->standing();
  const bool runs_it = running_ && running_->release.canary && running_->release.number == canary.number;
  return standing == AdoptionReporter::Standing::kVisible ||
         (runs_it && standing != AdoptionReporter::Standing::kRefused);
}

std::optional<ConfigApplier::Choice> ConfigApplier::apply(const ConfigView& view, bool again) {
  reports_ = view.state.has_value();
  const releases::StateRecord state = view.state.value_or(releases::StateRecord{});
  Choice choice;

  if (view.canary && !running_ && reporter_->standing() == AdoptionReporter::Standing::kUntried) {
    report();  // become visible first, so that the program can start with the canary
    return std::nullopt;
  }
  if (view.canary && state.canary && may_run_canary(*state.canary)) {
    const Result<releases::Values>& content = *view.canary;
    const Offer canary{.values = {content.value_or(releases::Values{}), view.live.revision, view.live.resets},
                       .digest = state.canary->digest,
                       .release = {.number = state.canary->number, .canary = true}};
    refused_canary_ = attempt(canary, content ? Status{} : fail(content.error()), again, choice);
    if (!refused_canary_) {
      refused_live_.reset();
      return choice;
    }
    if (!running_ && hooks_.call.stop.stop_requested()) return std::nullopt;  // open() was stopped
  }

  const std::string digest = releases::digest_of(view.live.values);
  const Offer live{.values = view.live,
                   .digest = digest,
                   .release = {.number = state.live, .drift = state.live != 0 && digest != state.digest}};
  refused_live_ = attempt(live, check_not_emptied(view), again, choice);
  if (!view.canary || !state.canary || (refused_canary_ && refused_canary_->release != state.canary->number))
    refused_canary_.reset();
  if (refused_live_) {
    choice.accepted = fail(refused_live_->why);
    const bool wiped = view.live.values.empty() && state.last == 0;  // the canary was lost, not aborted
    if (running_ && running_->release.canary && !wiped) leave_canary(view);
    return choice;
  }
  if (!last_live_ || !last_live_->same_as(live)) save(live.values);
  last_live_ = live;
  return choice;
}

// Whether the cluster once had these keys, so that a client has deleted them.
bool ConfigApplier::history_has(const Offer& former, const ConfigView& view) const {
  const RangeOptions range{
      .key = hooks_.prefix, .prefix = true, .revision = former.values.revision, .count_only = true};
  const auto reply =
      core_.call(range_request(core_.keys(), range), {.timeout = std::chrono::seconds(2), .stop = hooks_.call.stop});
  if (reply) return decode_range(reply->json, core_.keys()).count != 0;
  // The revision may be compacted. A reloader that has followed the cluster since then would have noticed a reset.
  return former.source == ViewSource::kServer && former.values.resets == view.live.resets;
}

// Deleting the last key restores the defaults, but losing the cluster's data does not. A release is never empty.
Status ConfigApplier::check_not_emptied(const ConfigView& view) const {
  if (hooks_.allow_empty || !view.live.values.empty()) return {};
  const bool only_canaries = view.state && view.state->live == 0 && view.state->last != 0;
  const bool loses_canary = running_ && running_->release.canary && !only_canaries;
  const Result<Offer> former = last_live_ ? *last_live_ : load();
  if (!loses_canary && (!former || former->values.values.empty())) return {};
  const bool released = view.state && view.state->live != 0;
  if (!loses_canary && !released && history_has(*former, view)) return {};
  return fail(
      Code::kFailedPrecondition,
      hooks_.prefix +
          ": the prefix no longer has any keys; restore them, or set allow_empty to give up the previous values");
}

std::optional<ConfigApplier::Refusal> ConfigApplier::attempt(const Offer& offer, const Status& usable, bool again,
                                                             Choice& choice) {
  // The same content in a later release is validated again: the cause may have been temporary.
  bool retry = false;
  for (const std::optional<Refusal>& known : {refused_canary_, refused_live_}) {
    if (!known || known->release != offer.reported_number() || known->digest != offer.digest) continue;
    retry = again && known->why.code == Code::kUnavailable;
    if (!retry) return known;
  }
  const bool same = !again && running_ && running_->same_as(offer);
  std::string thrown;
  const Status installed = !usable || same ? usable : install(offer.values, offer.source, &thrown);
  if (installed) {
    run(offer);
    return std::nullopt;
  }
  if (!retry || installed.error().code != Code::kUnavailable) choice.rejections.push_back(installed.error());
  return Refusal{
      .release = offer.reported_number(),
      .digest = offer.digest,
      .why = installed.error(),
      .reported = thrown.empty() ? installed.error().message : hooks_.prefix + ": bind or validate threw " + thrown};
}

// The canary is over, but the live keys are not acceptable. Returns to the last live values that were.
void ConfigApplier::leave_canary(const ConfigView& view) {
  if (running_ && view.state && view.state->live == running_->release.number &&
      view.state->digest == running_->digest) {
    Offer promoted = *running_;  // and changed directly afterwards
    promoted.release.canary = false;
    save(promoted.values);
    last_live_ = promoted;
    return run(std::move(promoted));
  }
  Result<Offer> former = last_live_ ? *last_live_ : load();
  if (!former) return;  // there is nothing else to run; the report shows both facts
  former->values.revision = view.live.revision;
  former->values.resets = view.live.resets;
  if (install(former->values, former->source)) run(std::move(*former));
}

bool ConfigApplier::apply_cache_file() {
  const auto cached = load();
  if (!cached && cached.error().code != Code::kNotFound) core_.log(LogLevel::kWarning, cached.error().message);
  if (!cached || !install(cached->values, cached->source)) return false;
  last_live_ = *cached;
  run(*cached);
  return true;
}

Result<ConfigApplier::Offer> ConfigApplier::load() const {
  const auto cached = read_config(hooks_.cache_file, hooks_.prefix);
  if (!cached) return fail(cached.error());
  return Offer{.values = *cached, .digest = releases::digest_of(cached->values), .source = ViewSource::kDisk};
}

std::pair<std::string, std::uint64_t> ConfigApplier::content() const {
  if (!running_) return {};
  return {running_->digest, running_->values.resets};
}

std::shared_ptr<const void> ConfigApplier::snapshot() const CONCLAVE_ANNOTATE(no_thread_safety_analysis) {
  if (core_.forked()) return sets_[current_];  // the mutex may be locked forever
  const MutexGuard lock(mutex_);
  return sets_[current_];
}

void ConfigApplier::run(Offer offer) {
  release_ = static_cast<std::uint64_t>(offer.release.number) << kReleaseShift |
             (offer.release.canary ? kCanaryBit : 0) | (offer.release.drift ? kDriftBit : 0);
  running_ = std::move(offer);
}

RunningRelease ConfigApplier::release() const {
  const std::uint64_t packed = release_;
  return {.number = static_cast<std::int64_t>(packed >> kReleaseShift),
          .canary = (packed & kCanaryBit) != 0,
          .drift = (packed & kDriftBit) != 0};
}

void ConfigApplier::report() {
  if (!hooks_.adoption) return;
  if (!reports_) return reporter_->set(std::nullopt);
  releases::ReportRecord record{.labels = hooks_.adoption->labels, .accepts_canary = true};
  if (running_) {
    record.release = running_->reported_number();
    record.digest = running_->digest;
  }
  if (const std::optional<Refusal>& refusal = refused_canary_ ? refused_canary_ : refused_live_)
    record.rejected = {.release = refusal->release, .digest = refusal->digest, .reason = refusal->reported};
  reporter_->set(releases::encode(record));
}

// An exception from the application's code rejects the set.
Result<std::shared_ptr<const void>> ConfigApplier::call_build(const ConfigSet& set, ViewSource source,
                                                              std::uint64_t resets, std::string* thrown) const {
  try {
    return hooks_.build(set, source, resets);
  } catch (const std::exception& e) {
    if (thrown != nullptr) *thrown = exception_type(e);
    const auto* own = dynamic_cast<const Exception*>(&e);
    return caused_by("bind or validate threw",
                     {.message = e.what(), .text = own != nullptr ? own->error().text : nullptr});
  } catch (...) {
    return fail(Code::kInvalidArgument, "bind or validate threw");
  }
}

void ConfigApplier::warn_of_unread(const ConfigSet& set) {
  std::vector<std::string> unread = set.unread();
  if (unread == unread_) return;
  unread_ = std::move(unread);
  if (unread_.empty()) return;
  std::string names;
  for (const std::string& name : unread_) names += (names.empty() ? "" : "; ") + name;
  core_.log(LogLevel::kWarning,
            "configuration " + config::quote(hooks_.prefix) + " has keys that no field reads: " + names);
}

Status ConfigApplier::install(const ConfigValues& state, ViewSource source, std::string* thrown) {
  if (state.values.empty() && source == ViewSource::kServer) {
    core_.log(LogLevel::kWarning, "configuration: there are no keys below the prefix " + config::quote(hooks_.prefix) +
                                      "; check its spelling, including a leading \"/\"");
  }
  const ConfigSet set = config::set_below(hooks_.prefix, state.values, state.revision);
  auto built = call_build(set, source, state.resets, thrown);
  if (!built) {
    Error why = std::move(built.error());
    why.message = hooks_.prefix + (config::is_alphanumeric(hooks_.prefix.back()) ? ": " : "") + why.message;
    return fail(std::move(why));
  }
  warn_of_unread(set);
  const MutexGuard lock(mutex_);
  const std::size_t next = 1 - current_;
  sets_[next] = std::move(*built);
  sets_[current_.exchange(next)] = nullptr;
  from_disk_ = source == ViewSource::kDisk ? core_.connection().serving_from_cache() : nullptr;
  return {};
}

void ConfigApplier::save(const ConfigValues& state) {
  if (hooks_.cache_file.empty()) return;
  if (state.values.empty() && !hooks_.allow_empty) {
    // After a start with a mistyped prefix, the file still holds the values of the right one.
    if (const auto cached = load(); !cached && cached.error().code == Code::kInvalidArgument)
      return core_.log(LogLevel::kWarning, "cannot write the configuration cache file: " + cached.error().message);
  }
  if (auto written = write_config(hooks_.cache_file, hooks_.prefix, state); !written) {
    core_.log(LogLevel::kWarning, "cannot write the configuration cache file: " + written.error().message);
  }
}

}  // namespace conclave::inline v1::internal
