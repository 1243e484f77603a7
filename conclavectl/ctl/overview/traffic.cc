#include "ctl/overview/traffic.h"

#include <algorithm>
#include <future>
#include <utility>

#include "serve/mutex_lock.h"

namespace ctl {
namespace {

constexpr std::chrono::seconds kSampleInterval{2};
constexpr std::size_t kPointsKept = 300;
constexpr std::size_t kProbesKept = 15;

// Lock and Campaign wait by design, and would hide the latency of everything else.
Buckets request_latency(const MetricsPage& page) {
  Buckets buckets;
  for (const auto& bucket : page.samples("etcd_server_request_duration_seconds_bucket")) {
    const std::string type = bucket.label("type");
    if (type != "Lock" && type != "Campaign") buckets[bucket.upper_bound()] += bucket.value;
  }
  return buckets;
}

std::optional<double> probe_quantile(std::deque<double> probes, double rank) {
  if (probes.empty()) return std::nullopt;
  std::ranges::sort(probes);
  return probes[static_cast<std::size_t>(rank * static_cast<double>(probes.size()))];
}

Json scaled(std::optional<double> value, double factor) { return value ? Json(*value * factor) : Json(); }

}  // namespace

TrafficSampler::TrafficSampler(const conclave::ClientOptions& options, Roster& roster)
    : connections_(options), roster_(roster), thread_([this] {
        absl::Time next;
        do {
          next = absl::Now() + absl::FromChrono(kSampleInterval);
          sample();
        } while (!stop_.WaitForNotificationWithDeadline(next));
      }) {}

TrafficSampler::~TrafficSampler() {
  stop_.Notify();
  thread_.join();
}

std::optional<TrafficSampler::Reading> TrafficSampler::read_member(const std::string& endpoint) {
  const conclave::CallOptions call{.timeout = kSampleInterval};
  const auto member = connections_.connect(endpoint);
  const auto metrics = member ? member->fetch("/metrics", call) : conclave::fail(member.error());
  if (!metrics) {
    roster_.record_no_response(endpoint);
    return std::nullopt;
  }
  Reading reading{.time = std::chrono::steady_clock::now()};
  const MetricsPage page(metrics->body);
  roster_.record_metrics(endpoint, page);
  if (metrics->status != 200) return std::nullopt;
  for (const auto& handled : page.samples("grpc_server_handled_total")) reading.requests += handled.value;
  reading.latency = request_latency(page);
  if (!reading.latency.empty()) return reading;
  const auto began = std::chrono::steady_clock::now();
  if (const auto health = member->fetch("/health", call); health && health->status == 200)
    reading.probe_seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  return reading;
}

void TrafficSampler::sample() {
  std::map<std::string, std::future<std::optional<Reading>>> running;
  for (const std::string& endpoint : roster_.endpoints())
    running.try_emplace(endpoint, std::async(std::launch::async, [this, endpoint] { return read_member(endpoint); }));
  const auto before = std::exchange(previous_, {});
  Point point{.time_ms = absl::ToUnixMillis(absl::Now())};
  Buckets latency;
  bool probed = false;
  for (auto& [endpoint, future] : running) {
    const std::optional<Reading> now = future.get();
    if (!now) continue;
    previous_[endpoint] = *now;
    if (now->probe_seconds) probes_.push_back(*now->probe_seconds);
    probed = probed || now->probe_seconds;
    const auto then = before.find(endpoint);
    if (then == before.end() || now->requests < then->second.requests) continue;  // new or restarted
    const std::chrono::duration<double> elapsed = now->time - then->second.time;
    point.rate = point.rate.value_or(0) + (now->requests - then->second.requests) / elapsed.count();
    for (const auto& [bound, count] : now->latency) latency[bound] += count;
    for (const auto& [bound, count] : then->second.latency) latency[bound] -= count;
  }
  while (probes_.size() > (probed ? kProbesKept : 0)) probes_.pop_front();
  point.p50_seconds = latency.empty() ? probe_quantile(probes_, 0.5) : bucket_quantile(latency, 0.5);
  point.p99_seconds = latency.empty() ? probe_quantile(probes_, 0.99) : bucket_quantile(latency, 0.99);
  const serve::MutexLock lock(mutex_);
  if (point.rate) from_requests_ = !latency.empty();
  if (points_.size() == kPointsKept) points_.pop_front();
  points_.push_back(point);
}

Json TrafficSampler::columns() const {
  const serve::MutexLock lock(mutex_);
  Json columns = {{"latency_source", from_requests_ ? "requests" : "probes"}};
  for (const char* name : {"time_ms", "requests_per_second", "p50_ms", "p99_ms"}) columns[name] = Json::array();
  for (const Point& point : points_) {
    columns["time_ms"].push_back(point.time_ms);
    columns["requests_per_second"].push_back(scaled(point.rate, 1));
    columns["p50_ms"].push_back(scaled(point.p50_seconds, 1000));
    columns["p99_ms"].push_back(scaled(point.p99_seconds, 1000));
  }
  return columns;
}

}  // namespace ctl
