// The parsed command line. A malformed value throws Failure (kBadArguments) with the option's name.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ctl {

class Arguments {
 public:
  // In order of precedence.
  enum class Source : std::uint8_t { kCommandLine, kConclaveVariable, kEtcdctlVariable, kDefault };
  struct Setting {
    std::vector<std::string> values = {};  // never empty; several if the option was repeated
    Source source = Source::kDefault;
    std::string origin = {};  // for messages: "--limit" or the variable's name
  };

  std::vector<std::string> positional;  // includes the words after "--"
  std::optional<std::size_t> dashes;    // how many positional arguments precede "--", if it was used
  std::map<std::string, Setting> settings;

  // These take the name of a declared option, without dashes.
  const Setting& setting(const std::string& name) const;
  bool given(const std::string& name) const { return setting(name).source != Source::kDefault; }
  const std::string& text(const std::string& name) const { return setting(name).values.back(); }
  bool flag(const std::string& name) const;
  std::int64_t integer(const std::string& name) const;  // not negative; 0 without a value or default
  std::chrono::milliseconds duration(const std::string& name) const;
  std::vector<std::string> list(const std::string& name) const;  // all values, split at commas and white space

  void forbid_together(const std::string& first_flag, const std::string& second_flag) const;
};

// `what` names the value in the error message.
std::int64_t parse_number(std::string_view text, const std::string& what);  // decimal, not negative
std::uint64_t parse_hex_id(std::string_view text, const std::string& what);
std::chrono::milliseconds parse_duration(std::string_view text, const std::string& what);  // "500ms", "1m30s"

std::string_view trim(std::string_view text);  // removes white space and a byte order mark

}  // namespace ctl
