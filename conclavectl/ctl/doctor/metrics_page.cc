#include "ctl/doctor/metrics_page.h"

#include <cmath>
#include <cstdlib>
#include <sstream>

namespace ctl {

std::string MetricsPage::Sample::label(const std::string& name) const {
  const std::string opening = "," + name + "=\"";
  const std::size_t found = ("," + labels).find(opening);
  if (found == std::string::npos) return {};
  const std::size_t begin = found + opening.size() - 1;
  return labels.substr(begin, labels.find('"', begin) - begin);
}

double MetricsPage::Sample::upper_bound(const std::string& name) const {
  const double bound = std::strtod(label(name).c_str(), nullptr);
  return std::isnan(bound) ? 0 : bound;
}

MetricsPage::MetricsPage(std::string_view text) {
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    const std::size_t name_end = line.find_first_of("{ ");
    if (line.starts_with('#') || name_end == std::string::npos) continue;
    const std::size_t labels_end = line[name_end] == '{' ? line.rfind('}') : name_end;
    if (labels_end == std::string::npos || labels_end < name_end) continue;
    const char* number = line.c_str() + labels_end + 1;
    char* number_end = nullptr;
    Sample sample{.labels = {}, .value = std::strtod(number, &number_end)};
    if (number_end == number || !(std::abs(sample.value) < 1e18)) continue;  // callers convert values to integers
    if (labels_end > name_end) sample.labels = line.substr(name_end + 1, labels_end - name_end - 1);
    samples_[line.substr(0, name_end)].push_back(std::move(sample));
  }
}

const std::vector<MetricsPage::Sample>& MetricsPage::samples(const std::string& name) const {
  static const std::vector<Sample> none;
  const auto found = samples_.find(name);
  return found == samples_.end() ? none : found->second;
}

std::optional<double> MetricsPage::value(const std::string& name) const {
  if (samples(name).empty()) return std::nullopt;
  return samples(name).front().value;
}

std::vector<std::string> MetricsPage::stalled_parts() const {
  std::vector<std::string> parts;
  for (const Sample& part : samples("conclave_member_stalled")) {
    if (part.value > 0) parts.push_back(part.label("part"));
  }
  return parts;
}

Buckets MetricsPage::buckets(const std::string& name, const std::string& bound_label) const {
  Buckets counts;
  for (const Sample& bucket : samples(name)) counts[bucket.upper_bound(bound_label)] += bucket.value;
  return counts;
}

std::optional<double> bucket_quantile(const Buckets& buckets, double rank) {
  if (buckets.empty() || buckets.rbegin()->second <= 0) return std::nullopt;
  const double wanted = rank * buckets.rbegin()->second;
  double lower = 0;
  double below = 0;
  for (const auto& [upper, count] : buckets) {
    if (!std::isfinite(upper)) break;
    if (count >= wanted) return lower + (upper - lower) * (wanted - below) / (count - below);
    lower = upper;
    below = count;
  }
  return lower;
}

}  // namespace ctl
