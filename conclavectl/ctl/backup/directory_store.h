#pragma once

#include "ctl/backup/store.h"

namespace ctl::backup {

// Keeps backups in a directory, which the first upload creates.
std::unique_ptr<Store> open_directory(const std::string& path);

}  // namespace ctl::backup
