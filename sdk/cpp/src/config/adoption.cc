#include "config/adoption.h"

#include <algorithm>
#include <utility>

#include "conclave/text.h"
#include "config/text.h"
#include "runtime/host.h"

namespace conclave::inline v1::internal {
namespace {

constexpr std::size_t kInstanceIdMax = 128;
constexpr std::size_t kInstanceLabelsMax = 32;
constexpr std::size_t kInstanceLabelBytesMax = 256;

constexpr std::uint64_t kCanaryBit = 1;
constexpr std::uint64_t kDriftBit = 2;
constexpr int kReleaseShift = 2;

Status check_report_text(const std::string& subject, const std::string& text, std::size_t bytes_max) {
  const bool control = std::ranges::any_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
  if (text.size() <= bytes_max && !control && is_utf8(text)) return {};
  return fail(Code::kInvalidArgument, "adoption: " + subject + " " + config::quote(text) + " must be at most " +
                                          std::to_string(bytes_max) + " bytes of UTF-8 without control characters");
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

Adoption::Adoption(std::shared_ptr<Core> core, const ReloaderHooks& hooks, AdoptionOptions options)
    : core_(std::move(core)), prefix_(hooks.prefix), settle_(hooks.settle), options_(std::move(options)) {}

void Adoption::start(Signals signals) {
  signals_ = std::move(signals);
  const auto weak = weak_from_this();
  // The current view may be from before an outage, or selected by a former ID, so the state is read again.
  reporter_ = std::make_shared<AdoptionReporter>(core_, prefix_, options_.id, options_.ttl, [weak] {
    if (const auto self = weak.lock()) self->follower_->refresh();
  });
  ReleaseFollower::Hooks hooks;
  hooks.selected = [reporter = reporter_, labels = options_.labels](const releases::Selector& selector) {
    return releases::selects(selector, reporter->id(), labels);
  };
  hooks.on_view = [weak](ReleaseView view) {
    if (const auto self = weak.lock()) self->on_view(std::move(view));
  };
  hooks.on_trouble = signals_.on_trouble;
  follower_ = std::make_shared<ReleaseFollower>(core_, prefix_, settle_, std::move(hooks));
  closer_ = core_->on_close([reporter = reporter_, follower = follower_] {
    follower->end();
    reporter->end();
  });
  follower_->refresh();
}

void Adoption::end() {
  core_->forget_close(closer_);
  follower_->end();
  reporter_->end();
}

void Adoption::on_view(ReleaseView view) {
  {
    const MutexGuard lock(mutex_);
    view_ = std::make_shared<const ReleaseView>(std::move(view));
  }
  signals_.on_news();
}

// An instance that publishers cannot see takes no canary. An outage alone does not take a canary away from it, because
// the canary may have been promoted meanwhile.
bool Adoption::may_run_canary(const releases::CanaryRecord& canary) const {
  const AdoptionReporter::Standing standing = reporter_->standing();
  const bool runs_it = running_ && running_->release.canary && running_->release.number == canary.number;
  return standing == AdoptionReporter::Standing::kVisible ||
         (runs_it && standing != AdoptionReporter::Standing::kRefused);
}

std::optional<Adoption::Choice> Adoption::choose(const Actions& actions) {
  std::shared_ptr<const ReleaseView> view;
  {
    const MutexGuard lock(mutex_);
    view = view_;
  }
  if (!view) return std::nullopt;
  reports_ = view->state.has_value();
  const releases::StateRecord state = view->state.value_or(releases::StateRecord{});
  Choice choice{.revision = view->live.revision};

  if (view->canary && !running_ && reporter_->standing() == AdoptionReporter::Standing::kUntried) {
    report();  // become visible first, so that the program can start with the canary
    return std::nullopt;
  }
  if (view->canary && state.canary && may_run_canary(*state.canary)) {
    const Result<releases::Values>& content = *view->canary;
    const Offer canary{.values = {content.value_or(releases::Values{}), view->live.revision, view->live.resets},
                       .digest = state.canary->digest,
                       .release = {.number = state.canary->number, .canary = true}};
    refused_canary_ = attempt(canary, content ? Status{} : fail(content.error()), actions, choice);
    if (!refused_canary_) {
      refused_live_.reset();
      return choice;
    }
  }

  const std::string digest = releases::digest_of(view->live.values);
  const Offer live{.values = view->live,
                   .digest = digest,
                   .release = {.number = state.live, .drift = state.live != 0 && digest != state.digest}};
  refused_live_ = attempt(live, {}, actions, choice);
  if (!view->canary || !state.canary || (refused_canary_ && refused_canary_->release != state.canary->number))
    refused_canary_.reset();
  if (refused_live_) {
    choice.accepted = fail(refused_live_->why);
    if (running_ && running_->release.canary) leave_canary(*view, actions);
    return choice;
  }
  if (!last_live_ || last_live_->digest != digest || last_live_->source != ViewSource::kServer)
    actions.save(live.values);
  last_live_ = live;
  return choice;
}

std::optional<Adoption::Refusal> Adoption::attempt(const Offer& offer, const Status& usable, const Actions& actions,
                                                   Choice& choice) {
  // The same content in a later release is validated again: the cause may have been temporary.
  for (const std::optional<Refusal>& known : {refused_canary_, refused_live_}) {
    if (known && known->release == offer.reported_number() && known->digest == offer.digest) return known;
  }
  const bool same = running_ && running_->digest == offer.digest && running_->values.resets == offer.values.resets &&
                    running_->source == offer.source;
  const Status installed = !usable || same ? usable : actions.install(offer.values, offer.source);
  if (installed) {
    run(offer);
    return std::nullopt;
  }
  choice.rejections.push_back(installed.error());
  return Refusal{.release = offer.reported_number(), .digest = offer.digest, .why = installed.error()};
}

// The canary is over, but the live keys are not acceptable. Returns to the last live values that were.
void Adoption::leave_canary(const ReleaseView& view, const Actions& actions) {
  if (running_ && view.state && view.state->live == running_->release.number &&
      view.state->digest == running_->digest) {
    Offer promoted = *running_;  // and changed directly afterwards
    promoted.release.canary = false;
    actions.save(promoted.values);
    last_live_ = promoted;
    return run(std::move(promoted));
  }
  std::optional<Offer> former = last_live_;
  if (!former) {
    const auto cached = actions.load();
    if (!cached) return;  // there is nothing else to run; the report shows both facts
    former = Offer{.values = *cached, .digest = releases::digest_of(cached->values), .source = ViewSource::kDisk};
  }
  former->values.revision = view.live.revision;
  former->values.resets = view.live.resets;
  if (actions.install(former->values, former->source)) run(std::move(*former));
}

void Adoption::running_from_disk(const ConfigValues& values) {
  last_live_ = Offer{.values = values, .digest = releases::digest_of(values.values), .source = ViewSource::kDisk};
  run(*last_live_);
}

void Adoption::run(Offer offer) {
  release_ = static_cast<std::uint64_t>(offer.release.number) << kReleaseShift |
             (offer.release.canary ? kCanaryBit : 0) | (offer.release.drift ? kDriftBit : 0);
  running_ = std::move(offer);
}

RunningRelease Adoption::release() const {
  const std::uint64_t packed = release_;
  return {.number = static_cast<std::int64_t>(packed >> kReleaseShift),
          .canary = (packed & kCanaryBit) != 0,
          .drift = (packed & kDriftBit) != 0};
}

void Adoption::report() {
  if (!reports_) return reporter_->set(std::nullopt);
  releases::ReportRecord record{.labels = options_.labels, .accepts_canary = true};
  if (running_) {
    record.release = running_->reported_number();
    record.digest = running_->digest;
  }
  if (const std::optional<Refusal>& refusal = refused_canary_ ? refused_canary_ : refused_live_)
    record.rejected = {.release = refusal->release, .digest = refusal->digest, .reason = refusal->why.message};
  reporter_->set(releases::encode(record));
}

}  // namespace conclave::inline v1::internal
