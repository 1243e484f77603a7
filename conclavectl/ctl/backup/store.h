// The location that holds backups: a directory, or a prefix in a bucket. Errors throw Failure.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ctl/backup/name.h"

namespace ctl::backup {

// Receives the next bytes of a file. An exception ends the transfer and passes through.
using Sink = std::function<void(std::string_view bytes)>;

struct StoredBackup {
  Name name;
  std::uint64_t bytes = 0;
  std::string origin = {};  // empty if unknown
};

// A new file. It is invisible until commit(), and discarded if it is destroyed before.
class Upload {
 public:
  virtual ~Upload() = default;
  virtual void write(std::string_view bytes) = 0;
  virtual void commit() = 0;  // makes it durable; never replaces an existing file
};

// Names are relative to the location.
class Store {
 public:
  static constexpr std::chrono::hours kAbandonedAfter{24};

  virtual ~Store() = default;
  // The backups of one cluster, or of all if `cluster` is empty, in any order. A missing directory has none.
  virtual std::vector<StoredBackup> list(const std::string& cluster) = 0;
  virtual std::optional<std::uint64_t> size(const std::string& name) = 0;  // nothing if the file is absent
  virtual std::unique_ptr<Upload> create(const std::string& name, std::uint64_t approximate_bytes) = 0;
  virtual void read(const std::string& name, const Sink& sink) = 0;
  virtual void remove(const std::string& name) = 0;  // succeeds if the file is absent
  // Discards the cluster's unfinished uploads that began more than kAbandonedAfter ago.
  virtual void discard_abandoned(const std::string& cluster) = 0;
};

}  // namespace ctl::backup
