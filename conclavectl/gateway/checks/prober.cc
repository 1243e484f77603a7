#include "gateway/checks/prober.h"

#include <absl/time/clock.h>

#include <utility>

#include "base/pause.h"
#include "gateway/checks/port_claims.h"
#include "gateway/definition/format.h"
#include "serve/mutex_lock.h"

namespace gateway {
namespace {

constexpr std::chrono::milliseconds kScheduleTick{100};
constexpr std::chrono::seconds kRetryDelay{2};
constexpr std::chrono::seconds kResultAgeMax{10};
constexpr std::chrono::seconds kOverdueAfter{30};

// A check that was replaced or removed meanwhile stays as it is.
Edit edit_check(const ActiveCheck& check, const ProbeResult& result) {
  return [id = check.id, target = check.target, result,
          now_ms = absl::ToUnixMillis(absl::Now())](StoredDefinition& stored) {
    const auto own = std::ranges::find(stored.checks.active, id, &ActiveCheck::id);
    if (own == stored.checks.active.end() || own->target != target) return Effect{};
    const std::vector<std::string> addresses = own->addresses;
    Effect effect = apply_result(*own, result, now_ms);
    if (own->addresses != addresses && !own->addresses.empty()) stored.port.release();  // its host name has moved
    return effect;
  };
}

}  // namespace

bool Prober::Job::overdue(TimePoint now) const {
  return now > concluded + check->interval + check->target.timeout + kOverdueAfter;
}

Prober::Prober(conclave::Client client, const ServiceView& services, ProberSite site, const std::string& ca_file,
               std::function<bool()> has_users, Log log)
    : client_(std::move(client)),
      services_(services),
      site_(std::move(site)),
      has_users_(std::move(has_users)),
      log_(std::move(log)),
      writes_("check-results", site_.networks.empty() ? 1 : 8, SIZE_MAX),
      runner_(site_.networks, nullptr, ca_file),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Prober::accept(const std::string& address, Checks& checks) const {
  if (checks.active.empty()) return;
  if (site_.networks.empty())
    refuse(
        Code::kInvalidArgument,
        "HTTP, TCP and GRPC checks are off; start the gateway with --check-networks, or use a TTL check (with Spring, "
        "set spring.cloud.consul.discovery.heartbeat.enabled=true)");
  for (ActiveCheck& check : checks.active) {
    // Consul's agent runs beside the instance, so localhost means the instance's host.
    const std::string host = probe::validate(check.target).or_throw();
    if (!probe::is_local_host(host) && !probe::is_same_host(host, address))
      refuse(Code::kInvalidArgument, "the check's host " + excerpt(host) + " must be the instance's Address, " +
                                         excerpt(address) +
                                         ", because the gateway probes only that address, within its --check-networks");
    check.gateway_host = site_.host;
    check.networks = site_.networks.text();
  }
  if (probe::is_ip_address(address) && !site_.networks.allows(address))
    refuse(Code::kInvalidArgument, "cannot check " + excerpt(address) +
                                       ": the address is outside the gateway's --check-networks, or link-local");
  require_result_permission(client_);
}

void Prober::run(const std::stop_token& stop) {
  std::unique_ptr<Roster> roster;
  std::shared_ptr<const DefinitionTable> assigned;
  TimePoint next_join;
  while (wait_unless_stopped(kScheduleTick, stop)) {
    const auto catalog = services_.catalog();
    if (!catalog || (!roster && site_.networks.empty() && catalog->definitions()->services.empty())) continue;
    try {
      if (!roster) roster = std::make_unique<Roster>(client_, site_);
      if (denied_.exchange(false)) roster->leave();
      const bool roster_changed = roster->update();
      if (std::exchange(assigned, catalog->definitions()) != catalog->definitions() || roster_changed)
        assign(*assigned, *roster, roster_changed);
      start_due(roster->own_key());
      review(catalog, roster->own_key());
      if (std::chrono::steady_clock::now() < next_join) continue;
      next_join = std::chrono::steady_clock::now() + kRetryDelay;
      roster->join(stop);
    } catch (const conclave::Exception& failure) {
      if (!stop.stop_requested()) report(failure.error().message);
    }
  }
  if (roster) roster->leave();
}

void Prober::assign(const DefinitionTable& table, const Roster& roster, bool roster_changed) {
  const serve::MutexLock lock(mutex_);
  const TimePoint now = std::chrono::steady_clock::now();
  auto before = std::exchange(jobs_, {});
  for (const auto& [service, definitions] : table.services) {
    for (const auto& definition : definitions) {
      for (const ActiveCheck& check : definition->checks.active) {
        const std::pair key{definition_key(*definition), check.id};
        SharedJob& job = jobs_[key] = std::move(before[key]);
        if (job && job->definition == definition && !roster_changed) continue;
        const std::string prober = roster.prober_of(definition->instance, check);
        if (!job || job->prober != prober || job->check->target != check.target ||
            job->check->interval != check.interval ||
            job->definition->instance.address != definition->instance.address ||
            job->definition->created != definition->created ||
            (check.awaits_result() && !job->check->awaits_result())) {
          // A registration gets a tick to finish, and the checks of a takeover are spread out.
          const auto ticks = check.awaits_result() ? 1 : std::min(check.interval, kRetryDelay) / kScheduleTick;
          job =
              std::make_shared<Job>(Job{.prober = prober,
                                        .due = now + kScheduleTick * absl::Uniform<std::int64_t>(random_, 1, ticks + 1),
                                        .concluded = now});
        }
        job->definition = definition;
        job->check = &check;
      }
    }
  }
}

// At the limit, the checks that have waited longest go first. Hosts that are down hold a slot for the whole timeout,
// so failing checks leave some to the others.
void Prober::start_due(const std::string& own_key) {
  const serve::MutexLock lock(mutex_);
  const TimePoint now = std::chrono::steady_clock::now();
  std::vector<SharedJob> due;
  std::vector<const Definition*> probed;
  std::vector<const Definition*> unprobed;
  for (const auto& [key, job] : jobs_) {
    const bool own = !own_key.empty() && job->prober == own_key;
    if (own) probed.push_back(job->definition.get());
    if (job->prober.empty() || (own && job->overdue(now))) unprobed.push_back(job->definition.get());
    if (own && !job->busy && job->due <= now) due.push_back(job);
  }
  probed_ = static_cast<std::size_t>(std::unique(probed.begin(), probed.end()) - probed.begin());
  unprobed_ = static_cast<std::size_t>(std::unique(unprobed.begin(), unprobed.end()) - unprobed.begin());
  std::ranges::sort(due, {}, &Job::due);
  for (const SharedJob& job : due) {
    const bool failing = job->check->health.level == conclave::HealthLevel::kCritical;
    if (in_flight_ >= kProbesInFlightMax - (failing ? kProbesInFlightMax / 4 : 0)) continue;
    ++in_flight_;
    job->busy = true;
    job->due = std::max(job->due, now - kScheduleTick) + job->check->interval;
    runner_.start(
        job->definition->instance.address, job->check->target,
        [this, job, now](const probe::Outcome& outcome) { conclude(job, outcome, now); }, job->check->addresses);
  }
}

void Prober::conclude(const SharedJob& job, const probe::Outcome& outcome, TimePoint started) {
  using Kind = probe::Outcome::Kind;
  const serve::MutexLock lock(mutex_);
  const TimePoint now = std::chrono::steady_clock::now();
  const ActiveCheck& check = *job->check;
  --in_flight_;
  job->busy = false;
  if (outcome.remote) connectivity_.reached = std::max(connectivity_.reached, started);
  if (!outcome.addresses.empty()) connectivity_.resolved = std::max(connectivity_.resolved, started);
  const auto current = jobs_.find({definition_key(*job->definition), check.id});
  if (current == jobs_.end() || current->second != job) return;
  job->reached = job->reached || outcome.kind == Kind::kProbed;
  // A gateway in other networks may be unable to find a healthy instance.
  if (outcome.kind == Kind::kInconclusive || (!job->reached && check.networks != site_.networks.text())) {
    job->due = std::min(job->due, now + kRetryDelay);
    return report(excerpt(job->definition->instance.id) + ": " + outcome.health.reason);
  }
  const Edit edit = edit_check(check, job->series.add(check, outcome, connectivity_, now));
  const bool lacks_record =
      !job->definition->checks.ttl && services_.catalog()->find_instance(job->definition->instance) == nullptr;
  if (StoredDefinition copy = *job->definition; !lacks_record && edit(copy).kind == Effect::Kind::kNone) {
    job->concluded = now;
    return;
  }
  job->busy = true;
  writes_.submit([this, job, own_key = job->prober, definition = job->definition, edit, now] {
    const bool stored = store(own_key, *definition, edit, now + kResultAgeMax);
    const serve::MutexLock relock(mutex_);
    job->busy = false;
    if (stored) job->concluded = now;
    if (!stored) job->due = std::min(job->due, now + kRetryDelay);
  });
}

void Prober::review(const std::shared_ptr<const Catalog>& catalog, const std::string& own_key) {
  const TimePoint now = std::chrono::steady_clock::now();
  if (revising_ != 0 || now < next_review_.load()) return;
  review_ports(catalog, now);
  review_overrides(catalog);
  review_unprobed(own_key, now);
}

void Prober::review_ports(const std::shared_ptr<const Catalog>& catalog, TimePoint now) {
  const bool users = has_users_();
  const auto changes = catalog == settled_[users].lock() ? PortChanges() : find_port_changes(*catalog, users);
  if (changes.empty()) settled_[users] = catalog;
  next_review_ = now + 2 * kScheduleTick + 5 * (std::chrono::steady_clock::now() - now);  // at most a fifth of a core
  for (const auto& [definition, use] : changes) {
    revise({catalog, definition}, [use](StoredDefinition& stored) {
      for (ActiveCheck& check : stored.checks.active) {  // the other instance may have passed them
        if (stored.port.is_taken() && !use.is_taken() && check.failing_since_ms == 0)
          check.health = NamedCheck().health;
      }
      stored.port = use;
      return Effect{Effect::Kind::kChanged, use.is_taken() ? "is critical: " + use.health().reason : ""};
    });
  }
}

// Without heartbeats, nothing else would copy a changed override into the record.
void Prober::review_overrides(const std::shared_ptr<const Catalog>& catalog) {
  const auto steering = [](const conclave::Instance& of) { return std::tuple(of.draining, of.weight, of.usable()); };
  const auto before = std::exchange(reviewed_, catalog);
  for (const Service& service : catalog->services()) {
    if (before && service.index <= before->index()) continue;
    for (const conclave::Instance& listed : service.list->instances) {
      const conclave::Instance* old = before ? before->find_instance(listed) : nullptr;
      const StoredDefinition* definition = catalog->definitions()->find(listed);
      if (definition != nullptr && !definition->checks.ttl &&
          steering(old != nullptr ? *old : definition->instance) != steering(listed))
        revise({catalog, definition}, [](StoredDefinition& /*stored*/) { return Effect{}; });
    }
  }
}

void Prober::review_unprobed(const std::string& own_key, TimePoint now) {
  const serve::MutexLock lock(mutex_);
  for (const auto& [key, job] : jobs_) {
    const Checks& checks = job->definition->checks;  // with a TTL check, heartbeats show whether the instance runs
    if (!job->overdue(now) || (!job->prober.empty() && job->prober != own_key) || checks.ttl || job->check->unprobed ||
        job->check->health.level == conclave::HealthLevel::kCritical)
      continue;
    revise(job->definition, [index = job->check - checks.active.data()](StoredDefinition& stored) {
      stored.checks.active[index].unprobed = true;
      return Effect{Effect::Kind::kChanged, std::string("has an unknown health: ") + kUnprobedReason};
    });
  }
}

// If the definition changes first, the next review decides again.
void Prober::revise(std::shared_ptr<const StoredDefinition> seen, Edit edit) {
  ++revising_;
  writes_.submit(
      [this, seen = std::move(seen), edit = std::move(edit), deadline = next_review_.load() + kResultAgeMax] {
        const auto unless_changed = [&](StoredDefinition& now) {
          return now.revision == seen->revision ? edit(now) : Effect{};
        };
        if (next_review_.load() < deadline) store("", *seen, unless_changed, deadline);
        --revising_;
      });
}

// The checks of one instance often change together, so their writes conflict.
bool Prober::store(const std::string& own_key, const Definition& definition, const Edit& edit, TimePoint deadline) {
  for (std::size_t attempt = 0;
       attempt <= definition.checks.active.size() && std::chrono::steady_clock::now() < deadline; ++attempt) {
    try {
      store_edit(client_, own_key, definition, edit, log_);
      return true;
    } catch (const conclave::Exception& failure) {
      if (failure.error().code == Code::kAborted) continue;
      if (failure.error().code == Code::kPermissionDenied || failure.error().code == Code::kInternal) {
        denied_ = true;
        next_review_ = std::chrono::steady_clock::now() + kOverdueAfter;  // the server audits each denial
      }
      report(failure.error().message);
      break;
    }
  }
  return false;
}

void Prober::report(const std::string& problem) {
  if (std::chrono::steady_clock::now() < next_report_.load()) return;
  next_report_ = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  log_("cannot update the health of instances, which keep their last results: " + problem);
}

}  // namespace gateway
