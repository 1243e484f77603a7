#include "client/metrics.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "codec/utf8.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::array<double, 14> kCallSeconds{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05,
                                              0.1,    0.25,  0.5,    1,     2.5,  5,     10};
constexpr std::array<double, 14> kLockSeconds{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                                              0.25,  1,      2.5,   10,   30,    120,  600};

std::string number_text(double value) {
  if (std::isinf(value)) return "+Inf";
  char text[32];
  return {text, std::to_chars(text, text + sizeof text, value, std::chars_format::general, 15).ptr};  // fits a revision
}

}  // namespace

std::string label(std::string_view name, std::string_view value) {
  std::string text = std::string(name) + "=\"";
  for (const char c : escape_controls(value)) {
    if (c == '"' || c == '\\') text += '\\';
    text += c;
  }
  return text + '"';
}

void MetricsText::family(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  text_ += "# HELP " + name_ + ' ' + std::string(help) + "\n# TYPE " + name_ + ' ' + std::string(type) + '\n';
}

void MetricsText::sample(std::string_view labels, double value, std::string_view suffix) {
  text_ += name_;
  text_ += suffix;
  if (!labels.empty()) text_ += '{' + std::string(labels) + '}';
  text_ += ' ' + number_text(value) + '\n';
}

void Histogram::add(std::chrono::nanoseconds duration) {
  const double seconds = std::chrono::duration<double>(duration).count();
  ++counts_[static_cast<std::size_t>(std::ranges::lower_bound(bounds_, seconds) - bounds_.begin())];
  sum_ += seconds;
}

void Histogram::write(MetricsText& text, const std::string& labels) const {
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < counts_.size(); ++i) {
    count += counts_[i];
    const std::string bound = i < bounds_.size() ? number_text(bounds_[i]) : "+Inf";
    text.sample(labels + "," + label("le", bound), static_cast<double>(count), "_bucket");
  }
  text.sample(labels, sum_, "_sum");
  text.sample(labels, static_cast<double>(count), "_count");
}

Metrics::Calls::Calls() : durations(kCallSeconds) {}

void Metrics::finished(const CallReport& report) {
  std::scoped_lock lock(mutex_);
  Calls& calls = methods_[report.method];
  ++calls.outcomes[report.error ? to_string(report.error->code) : "ok"];
  calls.attempts += static_cast<std::uint64_t>(report.attempts);
  calls.durations.add(report.duration);
}

void Metrics::waited(std::string_view kind, std::string_view result, std::chrono::nanoseconds duration) {
  const std::scoped_lock lock(mutex_);
  waits_.try_emplace({kind, result}, kLockSeconds).first->second.add(duration);
}

void Metrics::held(std::string_view kind, std::chrono::nanoseconds duration) {
  const std::scoped_lock lock(mutex_);
  holds_.try_emplace(kind, kLockSeconds).first->second.add(duration);
}

void Metrics::acquired(std::string_view kind) {
  const std::scoped_lock lock(mutex_);
  losses_.try_emplace(kind);
}

void Metrics::lost(std::string_view kind) {
  const std::scoped_lock lock(mutex_);
  ++losses_[kind];
}

void Metrics::write(MetricsText& text) const {
  std::scoped_lock lock(mutex_);
  text.family("conclave_client_calls_total", "counter", "Finished calls.");
  for (const auto& [name, method] : methods_)
    for (const auto& [code, count] : method.outcomes)
      text.sample(label("method", name) + "," + label("code", code), static_cast<double>(count));
  text.family("conclave_client_attempts_total", "counter", "Requests sent, including retries.");
  for (const auto& [name, method] : methods_) text.sample(label("method", name), static_cast<double>(method.attempts));
  text.family("conclave_client_call_duration_seconds", "histogram", "Duration of calls, including retries.");
  for (const auto& [name, method] : methods_) method.durations.write(text, label("method", name));
  text.family("conclave_client_lock_wait_seconds", "histogram",
              "Time that acquisitions of locks, permits and leaderships took.");
  for (const auto& [labels, waits] : waits_)
    waits.write(text, label("kind", labels.first) + "," + label("result", labels.second));
  text.family("conclave_client_lock_hold_seconds", "histogram", "Time from an acquisition to its release.");
  for (const auto& [kind, holds] : holds_) holds.write(text, label("kind", kind));
  text.family("conclave_client_locks_lost_total", "counter", "Locks, permits, claims and leaderships that were lost.");
  for (const auto& [kind, count] : losses_) text.sample(label("kind", kind), static_cast<double>(count));
  text.family("conclave_client_sessions_lost_total", "counter", "Sessions that were lost unexpectedly.");
  text.sample({}, static_cast<double>(sessions_lost_.load()));
}

}  // namespace conclave::inline v1::internal
