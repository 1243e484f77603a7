#include "client/metrics.h"

#include <algorithm>
#include <charconv>

namespace conclave::inline v1::internal {

namespace {

std::string number_text(double value) {
  char text[32];
  return {text, std::to_chars(text, text + sizeof text, value, std::chars_format::general, 10).ptr};
}

std::string label(std::string_view name, std::string_view value) {
  return std::string(name) + "=\"" + std::string(value) + "\"";
}

}  // namespace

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

void Metrics::finished(const CallReport& report) {
  const double seconds = std::chrono::duration<double>(report.duration).count();
  const auto bucket = std::lower_bound(kBucketSeconds.begin(), kBucketSeconds.end(), seconds) - kBucketSeconds.begin();
  std::scoped_lock lock(mutex_);
  Method& method = methods_[report.method];
  ++method.outcomes[report.error ? to_string(report.error->code) : "ok"];
  method.attempts += static_cast<std::uint64_t>(report.attempts);
  ++method.buckets[static_cast<std::size_t>(bucket)];
  method.seconds += seconds;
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
  for (const auto& [name, method] : methods_) {
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < method.buckets.size(); ++i) {
      count += method.buckets[i];
      const std::string limit = i < kBucketSeconds.size() ? number_text(kBucketSeconds[i]) : "+Inf";
      text.sample(label("method", name) + "," + label("le", limit), static_cast<double>(count), "_bucket");
    }
    text.sample(label("method", name), method.seconds, "_sum");
    text.sample(label("method", name), static_cast<double>(count), "_count");
  }
  text.family("conclave_client_sessions_lost_total", "counter", "Sessions that were lost unexpectedly.");
  text.sample({}, static_cast<double>(sessions_lost_.load()));
}

}  // namespace conclave::inline v1::internal
