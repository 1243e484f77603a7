// The fields at the start of a snapshot file (docs/internals/format-snapshot.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ctl::backup {

struct SnapshotStart {
  static constexpr std::size_t kManifestOffset = 32 + 16;  // after the file header and a chunk header
  static constexpr std::size_t kBytes = kManifestOffset + 32;

  std::uint64_t cluster_id = 0;
  std::uint64_t revision = 0;

  // Nothing unless `bytes` has the first kBytes of a snapshot of Conclave.
  static std::optional<SnapshotStart> parse(std::string_view bytes) {
    if (bytes.size() < kBytes || !bytes.starts_with("CNCLSNAP")) return std::nullopt;
    const auto field = [&](std::size_t index) {
      std::uint64_t value = 0;
      for (std::size_t i = 8; i-- > 0;)
        value = value << 8U | static_cast<unsigned char>(bytes[kManifestOffset + 8 * index + i]);
      return value;
    };
    return SnapshotStart{.cluster_id = field(0), .revision = field(3)};
  }
};

}  // namespace ctl::backup
