// Quotes text as a JSON string, for responses and log lines.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

enum class JsonStyle : uint8_t {
  kWire,  // byte-compatible with etcd's gateway
  kLog,   // also escapes replacement characters and everything that a terminal or viewer would act on
};

// Appends `text` with its quotes. Each byte of invalid UTF-8 becomes U+FFFD.
void append_json_string(std::string& out, std::string_view text, JsonStyle style = JsonStyle::kWire);
