// The samples of a /metrics page, in Prometheus' text format.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ctl {

using Buckets = std::map<double, double>;  // cumulative counts by upper bound

// Interpolates within a bucket, as PromQL's histogram_quantile does. Nothing if the histogram is empty.
std::optional<double> bucket_quantile(const Buckets& buckets, double rank);

class MetricsPage {
 public:
  struct Sample {
    std::string labels;  // as on the page, without the braces
    double value = 0;
    std::string label(const std::string& name) const;          // empty if absent; the value must not contain a quote
    double upper_bound(const std::string& name = "le") const;  // of a histogram's bucket
  };

  explicit MetricsPage(std::string_view text);  // skips lines that it cannot read

  const std::vector<Sample>& samples(const std::string& name) const;
  std::optional<double> value(const std::string& name) const;                              // of the first sample
  bool is_from_conclave() const { return samples_.contains("conclave_store_wal_bytes"); }  // of any release
  std::vector<std::string> stalled_parts() const;                                          // "log", "store"
  Buckets buckets(const std::string& name, const std::string& bound_label) const;

 private:
  std::map<std::string, std::vector<Sample>> samples_;
};

}  // namespace ctl
