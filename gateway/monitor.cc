#include "gateway/monitor.h"

#include <absl/strings/substitute.h>
#include <absl/synchronization/notification.h>

#include <algorithm>
#include <utility>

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
  gauge("blocked_queries", "Requests that wait for a change.", traffic.blocked_queries);
  counters("http_responses_total", "HTTP responses by status.", traffic.http_responses);
  counters("dns_queries_total", "DNS queries by result.", traffic.dns_queries);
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
    absl::Notification stopped;
    const std::stop_callback on_stop(stop, [&] { stopped.Notify(); });
    std::string logged;
    bool loaded = false;
    // The first rounds are short, so that the gateway is soon ready.
    for (absl::Duration pause = absl::Milliseconds(20); !stopped.WaitForNotificationWithTimeout(pause);
         pause = std::min(pause * 2, absl::Seconds(1))) {
      const conclave::Status reached = backend.callers.refresh({.timeout = std::chrono::seconds(3), .stop = stop});
      for (KeyView& view : keys) view.refresh();
      if (why_not_ready(backend).empty() && !std::exchange(loaded, true)) log(describe_load(backend));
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
