// What is fixed in the files of a store, for good or for a format version. docs/internals/format-store.md says it in
// words.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/advice.h"

namespace store {

inline constexpr const char* kDatabaseName = "store.db";
inline constexpr const char* kWalName = "store.db-wal";         // SQLite's choice: the database's name and a suffix
inline constexpr const char* kUnfinishedName = "store.db.new";  // a database that is being made

// SQLite fixes page size, reserved bytes and auto_vacuum with the first table.
inline constexpr size_t kPageBytes = 4096;
inline constexpr size_t kReservedBytes = 8;  // CRC32C, page number
inline constexpr size_t kChecksumOffset = kPageBytes - kReservedBytes;

inline constexpr uint32_t kApplicationId = 0x436f6e63;  // "Conc"
// In the database header's user_version: the oldest format whose programs can read the files in the upper half, the
// format in the lower.
inline constexpr uint32_t kFormat = 4;  // the newest that this build reads

// The tables that a store gets with their first row.
struct OptionalTables {
  bool auth = false;       // format 2. A release that ignored it would serve the data without authentication
  bool row_hash = false;   // format 3. Derived data, which any release may ignore
  bool client = false;     // format 4. A release that ignored it would apply repeated writes again
  bool token = false;      // in any format. A release that ignores it makes clients log in again
  bool token_ttl = false;  // in any format. A release that ignores it applies its own TTL to all tokens

  constexpr uint32_t user_version() const {
    const uint32_t oldest_reader = client ? 4 : auth ? 2 : 1;
    return oldest_reader << 16 | std::max(row_hash ? 3U : 1U, oldest_reader);
  }
};

// Of SQLite's database header (https://sqlite.org/fileformat2.html, 1.3).
inline constexpr size_t kUserVersionOffset = 60;
inline constexpr size_t kApplicationIdOffset = 68;

// Of SQLite's -wal (the same page, 4.1). Frames count from 1.
inline constexpr size_t kWalHeaderBytes = 32;
inline constexpr size_t kFrameHeaderBytes = 24;
inline constexpr size_t kFrameBytes = kFrameHeaderBytes + kPageBytes;
inline constexpr uint64_t frame_offset(uint64_t frame) { return kWalHeaderBytes + (frame - 1) * kFrameBytes; }
inline constexpr uint64_t wal_bytes_of(uint64_t frames) { return frames == 0 ? 0 : frame_offset(frames + 1); }

inline constexpr const char* kAdviceDamage =
    "; the file is corrupt or cannot be accessed: check the disk and the permissions. " CONCLAVE_RECOVERY_ADVICE;

// An integer as SQLite keeps them on disk.
inline uint32_t load_big32(const void* from) {
  const auto* bytes = static_cast<const uint8_t*>(from);
  return static_cast<uint32_t>(bytes[0]) << 24 | static_cast<uint32_t>(bytes[1]) << 16 |
         static_cast<uint32_t>(bytes[2]) << 8 | bytes[3];
}

}  // namespace store
