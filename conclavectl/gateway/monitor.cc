#include "gateway/monitor.h"

#include <absl/strings/substitute.h>

#include <algorithm>
#include <utility>

#include "base/log_queue.h"
#include "base/pause.h"

namespace gateway {
namespace {

// Empty once everything has been loaded.
std::string why_not_ready(const Backend& backend) {
  if (!backend.services.catalog()) return "the services are not loaded yet";
  for (const KeyView& view : backend.keys) {
    if (!view.table()) return "the keys below " + excerpt(view.prefix()) + " are not loaded yet";
  }
  return backend.callers.authentication() == Callers::Authentication::kUnknown
             ? "it is not known yet whether authentication is enabled"
             : "";
}

std::chrono::duration<double> staleness_of(const Backend& backend) {
  auto staleness = backend.services.source().staleness();
  for (const KeyView& view : backend.keys) staleness = std::max(staleness, view.staleness());
  return staleness;
}

std::string why_not_healthy(const Backend& backend) {
  std::string problem = why_not_ready(backend);
  if (problem.empty() && staleness_of(backend).count() > 0) return "cannot follow the cluster; serving stale data";
  return problem;
}

// A count of zero reveals a wrong prefix.
std::string describe_load(const Backend& backend) {
  std::string text = absl::Substitute("loaded $0 instances from $1", backend.services.catalog()->instances(),
                                      excerpt(backend.services.source().prefix()));
  for (const KeyView& view : backend.keys)
    absl::SubstituteAndAppend(&text, ", $0 keys from $1", view.table()->find("", true).size(), excerpt(view.prefix()));
  return text;
}

Resource probe_result(const std::string& problem) {
  if (!problem.empty()) refuse(Code::kUnavailable, problem);
  return {.content_type = "text/plain", .render = [] { return "ok\n"; }};
}

// The metrics need no credentials, so they name only services that a caller without credentials may list.
bool may_name_services(const Backend& backend) {
  try {
    return backend.callers.find(std::nullopt)
        ->may(conclave::AuthAccess::kRead, backend.services.source().prefix(), true);
  } catch (const conclave::Exception&) {
    return false;
  }
}

// By the labels of their series. The series without labels always exists, and has the services that are not named.
std::map<std::string, int> count_recent_losses(const std::vector<conclave::LostInstance>& losses, bool named) {
  constexpr std::chrono::minutes kRecent{10};
  constexpr std::size_t kServicesMax = 100;
  std::map<std::string, int> counts{{"", 0}};
  for (const conclave::LostInstance& loss : losses) {
    if (loss.age >= kRecent) continue;
    const std::string labels = "{service_name=\"" + loss.service + "\"}";  // valid names need no escaping
    const bool fits = counts.size() <= kServicesMax || counts.contains(labels);
    ++counts[named && fits ? labels : ""];
  }
  return counts;
}

// Logs the losses after the first `reported`, and returns the new total.
std::uint64_t log_losses(const Backend& backend, std::uint64_t reported, const Log& log) {
  constexpr std::uint64_t kLinesMax = 20;
  std::uint64_t total = reported;
  std::uint64_t lines = 0;
  for (const conclave::LostInstance& loss : backend.services.source().lost_instances()) {
    total = loss.number;
    if (loss.number <= reported || lines == kLinesMax) continue;
    log("lost the instance " + excerpt(loss.id) + " of the service " + excerpt(loss.service) +
        ": it expired without draining");
    ++lines;
  }
  if (total > reported + lines) log(absl::Substitute("lost $0 more instances", total - reported - lines));
  return total;
}

std::string metrics_text(const Backend& backend, const Traffic& traffic) {
  std::string text;
  const auto describe = [&](const char* name, const char* type, const char* help) {
    absl::SubstituteAndAppend(&text, "# HELP conclave_gateway_$0 $1\n# TYPE conclave_gateway_$0 $2\n", name, help,
                              type);
  };
  const auto gauge = [&](const char* name, const char* help, const auto& value) {
    describe(name, "gauge", help);
    absl::SubstituteAndAppend(&text, "conclave_gateway_$0 $1\n", name, value);
  };
  const auto counters = [&](const char* name, const char* help, const auto& counts) {
    describe(name, "counter", help);
    for (const auto& [code, count] : counts)
      absl::SubstituteAndAppend(&text, "conclave_gateway_$0{code=\"$1\"} $2\n", name, code, count);
  };
  gauge("staleness_seconds", "Time for which the gateway could not follow the cluster; +Inf before the first load.",
        why_not_ready(backend).empty() ? std::to_string(staleness_of(backend).count()) : "+Inf");
  if (const auto catalog = backend.services.catalog()) {
    std::size_t unreadable = 0;
    for (const Service& service : catalog->services()) unreadable += service.list->unreadable;
    gauge("services", "Services in the catalog.", catalog->services().size());
    gauge("instances", "Instances in the catalog, whatever their health.", catalog->instances());
    gauge("unreadable_records", "Service records that cannot be read.", unreadable);
  }
  // Not a counter, because increase() misses the first sample of a series.
  describe("lost_instances", "gauge", "Instances that expired without draining in the last 10 minutes, up to 1,000.");
  for (const auto& [labels, count] :
       count_recent_losses(backend.services.source().lost_instances(), may_name_services(backend)))
    absl::SubstituteAndAppend(&text, "conclave_gateway_lost_instances$0 $1\n", labels, count);
  gauge("probed_instances", "Instances whose active checks this gateway runs.", backend.prober.probed());
  gauge("unprobed_instances", "Instances with active checks that no gateway runs, or that are overdue at this one.",
        backend.prober.unprobed());
  gauge("blocked_queries", "Requests that wait for a change.", traffic.blocked_queries);
  counters("http_responses_total", "HTTP responses by status.", traffic.http_responses);
  counters("dns_queries_total", "DNS queries by result.", traffic.dns_queries);
  describe("log_lines_lost_total", "counter", "Log lines that a blocked or failing output did not take.");
  absl::SubstituteAndAppend(&text, "conclave_gateway_log_lines_lost_total $0\n", lost_log_lines());
  return text;
}

}  // namespace

std::vector<Route> monitoring_routes(std::function<Traffic()> traffic) {
  const auto live = [](const Call& /*call*/) { return probe_result(""); };
  const auto ready = [](const Call& call) { return probe_result(why_not_ready(call.backend)); };
  const auto healthy = [](const Call& call) { return probe_result(why_not_healthy(call.backend)); };
  const auto metrics = [traffic = std::move(traffic)](const Call& call) {
    return Resource{.content_type = "text/plain; version=0.0.4",
                    .render = [&] { return metrics_text(call.backend, traffic()); }};
  };
  return {{.path = "/livez", .is_public = true, .read = live},
          {.path = "/readyz", .is_public = true, .read = ready},
          {.path = "/health", .is_public = true, .read = healthy},
          {.path = "/metrics", .is_public = true, .read = metrics}};
}

std::jthread start_monitor(const Backend& backend, std::deque<KeyView>& keys, bool anonymous_dns, const Log& log) {
  return std::jthread([&backend, &keys, anonymous_dns, log](const std::stop_token& stop) {
    std::string logged;
    bool loaded = false;
    std::uint64_t losses = 0;
    // The first rounds are short, so that the gateway is soon ready.
    for (std::chrono::milliseconds pause(20); wait_unless_stopped(pause, stop);
         pause = std::min(pause * 2, std::chrono::milliseconds(1000))) {
      const conclave::Status reached = backend.callers.refresh({.timeout = std::chrono::seconds(3), .stop = stop});
      for (KeyView& view : keys) view.refresh();
      if (why_not_ready(backend).empty() && !std::exchange(loaded, true)) log(describe_load(backend));
      losses = log_losses(backend, losses, log);
      std::string state = why_not_healthy(backend);
      if (!reached) {
        state += (state.empty() ? "cannot follow users and roles: " : ": ") + reached.error().message;
        if (is_login_failure(reached.error())) state += "; check the gateway's --user and password";
      } else if (state.empty()) {
        state = "following the cluster";
        if (!anonymous_dns && backend.callers.authentication() == Callers::Authentication::kEnabled)
          state += "; it has authentication enabled, so DNS queries are refused without --anonymous-dns";
      }
      if (!stop.stop_requested() && std::exchange(logged, state) != state) log(state);
    }
  });
}

}  // namespace gateway
