// A schema's regular expression, run by PCRE2 with limits on work, depth and memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kCompiledPatternBytesMax = 32 << 20;

struct CompiledPattern;

// Immutable; safe from all threads.
class Pattern {
 public:
  enum class Match : std::uint8_t { kYes, kNo, kLimitExceeded };

  static Result<Pattern> compile(std::string_view source);  // ECMA-262 syntax, in valid UTF-8

  std::size_t bytes() const;

  // Searches all of `text`, and adds its effort to `work`. Stops when that exceeds `work_max`. Text that is not UTF-8
  // matches nothing.
  Match search(std::string_view text, std::size_t& work, std::size_t work_max) const;

 private:
  std::shared_ptr<const CompiledPattern> exact_dot_;  // see Dot
  std::shared_ptr<const CompiledPattern> native_dot_;
};

}  // namespace conclave::inline v1::internal
