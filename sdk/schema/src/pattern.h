// A schema's regular expression, run by PCRE2 with limits on work, depth and memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "conclave/result.h"

struct pcre2_real_code_8;

namespace conclave::inline v1::internal {

// Immutable; safe from all threads.
class Pattern {
 public:
  enum class Match : std::uint8_t { kYes, kNo, kLimitExceeded };

  static Result<Pattern> compile(std::string_view source);

  // Searches all of `text`, and adds its effort to `work`. Stops when that exceeds `work_max`. Text that is not UTF-8
  // matches nothing.
  Match search(std::string_view text, std::size_t& work, std::size_t work_max) const;

 private:
  std::shared_ptr<const pcre2_real_code_8> code_;
  std::size_t work_per_step_ = 0;
};

}  // namespace conclave::inline v1::internal
