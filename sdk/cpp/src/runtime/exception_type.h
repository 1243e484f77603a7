// Describes an application's exception in records that are stored in the cluster.
#pragma once

#include <cxxabi.h>

#include <cstdlib>
#include <exception>
#include <memory>
#include <string>
#include <typeinfo>

namespace conclave::inline v1::internal {

// Returns a name such as "std::runtime_error". Unlike what(), it cannot quote a secret.
inline std::string exception_type(const std::exception& error) {
  const char* const mangled = typeid(error).name();
  const std::unique_ptr<char, void (*)(void*)> name(abi::__cxa_demangle(mangled, nullptr, nullptr, nullptr), std::free);
  return name ? name.get() : mangled;
}

}  // namespace conclave::inline v1::internal
