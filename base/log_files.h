// The files among the outputs of log.h.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"

std::vector<std::string> log_files(const LogOptions& options);

// For log rotation; thread-safe. If a file cannot be opened, this logs an error and keeps writing to the previous one.
void reopen_log_files();
