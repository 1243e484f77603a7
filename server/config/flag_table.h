// Building blocks shared by the tables of supported flags.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/flag.h"

namespace config {

using Kind = Flag::Kind;
using Store = std::function<Result<bool>(Draft&, std::string_view)>;

inline Flag works(std::string_view group, std::string_view name, Kind kind, std::string_view initial,
                  std::string_view text, std::string_view legal, Store store) {
  return {.name = name,
          .kind = kind,
          .standing = Flag::Standing::kWorks,
          .group = group,
          .initial = initial,
          .text = text,
          .legal = legal,
          .values = {},
          .store = std::move(store)};
}

inline Store store_text(std::string Options::*member, bool may_be_empty) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    if (value.empty() && !may_be_empty) return false;
    draft.options.*member = value;
    return true;
  };
}

template <class Integer>
Store store_number(Integer Options::*member, uint64_t min, uint64_t max) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    const auto number = parse_number(value);
    if (!number || *number < 0) return false;
    const auto unsigned_number = static_cast<uint64_t>(*number);
    if (unsigned_number < min || unsigned_number > max) return false;
    draft.options.*member = static_cast<Integer>(unsigned_number);
    return true;
  };
}

inline Store store_switch(bool Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    draft.options.*member = *parse_switch(value);  // apply_flag() saw that it is one
    return true;
  };
}

// TLS, authentication, audit and HTTP access flags, in the order of --help.
std::vector<Flag> security_flags();

// Connection, backup, corruption check and monitoring flags, in the order of --help.
std::vector<Flag> operations_flags();

}  // namespace config
