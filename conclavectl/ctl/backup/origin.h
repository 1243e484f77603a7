// A backup's origin tells apart installations that have the same cluster ID. It is stored in the name of a marker
// file, so that a listing shows it without a request per backup (docs/internals/format-backups.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ctl/backup/store.h"

namespace ctl::backup {

bool is_origin_label(const std::string& text);
std::string host_label();                             // this machine's name, as a valid label
std::string origin_file(const StoredBackup& backup);  // the marker's name within the location

// Collects the backups and their origins from the files of a location.
class Listing {
 public:
  // Ignores foreign files. Calls `size` only for a backup, which is left out if the result is empty.
  void add(const std::string& file, const std::function<std::optional<std::uint64_t>()>& size);
  std::vector<StoredBackup> finish();

 private:
  std::vector<StoredBackup> backups_;
  std::map<std::string, std::string> origins_;  // by the backup's name
};

}  // namespace ctl::backup
