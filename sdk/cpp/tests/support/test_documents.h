// Helpers for the tests of configuration documents.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "conclave/document.h"

namespace conclave::testing {

using DocumentValues = std::map<std::string, std::string, std::less<>>;

// The values of a document, or its error under the name "error".
inline DocumentValues values_of(const Result<ConfigSet>& set) {
  return set ? set->values() : DocumentValues{{"error", set.error().message}};
}

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "accepted" : result.error().message;
}

inline std::string repeated(std::string_view text, std::size_t count) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

}  // namespace conclave::testing
