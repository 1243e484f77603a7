// nlohmann/json, compiled into the namespace conclave_nlohmann. The linker then cannot mix its inline functions with
// those of the application's copy, whatever version and options that has.
#pragma once

#include <langinfo.h>

#include <optional>
#include <string_view>

#include "runtime/classic_locale.h"

#define nlohmann conclave_nlohmann
#include <nlohmann/json.hpp>
#undef nlohmann

namespace conclave::inline v1::internal {

// Calls the library's SAX parser, which supports a locale only if its decimal point is one byte. Other locales stay
// active, because the parser calls localeconv(), whose result all threads of the application share.
template <class... Arguments>
bool parse_json_events(Arguments... arguments) {
  std::optional<ClassicLocale> classic;
  if (std::string_view(::nl_langinfo(RADIXCHAR)).size() != 1) classic.emplace();
  return conclave_nlohmann::json::sax_parse(arguments...);
}

}  // namespace conclave::inline v1::internal
