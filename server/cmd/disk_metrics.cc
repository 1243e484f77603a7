#include "cmd/disk_metrics.h"

#include <filesystem>

#include "member/data/data_folder.h"

void add_disk_metrics(metrics::Registry& registry, const member::Options& options) {
  const std::vector<std::pair<std::string, std::string>> directories = {{"data", options.data_dir},
                                                                        {"wal", member::wal_folder(options)}};
  registry.gauges("conclave_disk_available_bytes", "Free space that the member can use.", [directories] {
    std::vector<metrics::Sample> samples;
    for (const auto& [name, path] : directories) {
      std::error_code error;
      const auto space = std::filesystem::space(path, error);
      if (!error) samples.push_back({{{"directory", name}}, static_cast<double>(space.available)});
    }
    return samples;
  });
}
