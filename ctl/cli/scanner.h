// Separates options from other words. This is the only user of CLI11.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ctl/cli/command.h"

namespace ctl {

struct ScannedWords {
  std::map<std::string, std::vector<std::string>> values;  // by option name; "true" for a bare flag
  std::vector<std::string> rest;                           // positional arguments and unknown options, unchanged
  std::string error;                                       // empty on success
};

// `words` must not contain "--". With `stop_at_positional`, all words from the first positional one on go to `rest`.
ScannedWords scan_words(const std::vector<Option>& options, const std::vector<std::string>& words,
                        bool stop_at_positional);

}  // namespace ctl
