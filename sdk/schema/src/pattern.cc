#include "pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <charconv>
#include <string>

namespace conclave::inline v1::internal {
namespace {

constexpr std::uint32_t kMatchLimit = 10'000'000;
constexpr std::uint32_t kDepthLimit = 1'000'000;
constexpr std::uint32_t kHeapLimitKiB = 32 * 1024;
constexpr std::size_t kScannedBytesPerUnit = 4;
constexpr std::size_t kWorkPerStep = 6;

// ECMAScript's syntax and meanings, as JSON Schema specifies. PCRE2's match limit starts again at every position of the
// text and ignores scanning, so it does not bound a search. The automatic callouts let count_work do that.
constexpr std::uint32_t kCompileOptions = PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_ALLOW_EMPTY_CLASS |
                                          PCRE2_MATCH_UNSET_BACKREF | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;

struct SearchProgress {
  std::size_t work = 0;
  std::size_t work_max = 0;
  std::size_t work_per_step = 0;
  std::size_t offset = 0;
};

int count_work(pcre2_callout_block* step, void* data) {
  auto& progress = *static_cast<SearchProgress*>(data);
  const auto [low, high] = std::minmax(progress.offset, step->current_position);
  progress.work += progress.work_per_step + (high - low) / kScannedBytesPerUnit;
  progress.offset = step->current_position;
  return progress.work > progress.work_max ? PCRE2_ERROR_CALLOUT : 0;
}

// One step of "a{5000}" can scan 4,999 bytes and fail without having moved.
std::size_t largest_repeat_count(std::string_view source) {
  std::uint16_t largest = 0;
  for (std::size_t at = source.find('{'); at != source.npos; at = source.find('{', at + 1)) {
    std::uint16_t count = 0;
    std::from_chars(source.data() + at + 1, source.data() + source.size(), count);
    largest = std::max(largest, count);
  }
  return largest;
}

template <class T>
std::unique_ptr<T, void (*)(T*)> owned(T* object, void (*release)(T*)) {
  return {object, release};
}

}  // namespace

Result<Pattern> Pattern::compile(std::string_view source) {
  const auto context = owned(pcre2_compile_context_create(nullptr), pcre2_compile_context_free);
  if (!context) return fail(Code::kResourceExhausted, "out of memory");
  pcre2_set_newline(context.get(), PCRE2_NEWLINE_ANYCRLF);
  int error = 0;
  PCRE2_SIZE offset = 0;
  pcre2_code* code = pcre2_compile(reinterpret_cast<PCRE2_SPTR>(source.data()), source.size(), kCompileOptions, &error,
                                   &offset, context.get());
  if (code == nullptr) {
    PCRE2_UCHAR message[160] = {};
    pcre2_get_error_message(error, message, sizeof message);
    return fail(Code::kInvalidArgument,
                reinterpret_cast<const char*>(message) + (" at offset " + std::to_string(offset)));
  }
  Pattern pattern;
  pattern.code_ = owned(code, pcre2_code_free);
  pattern.work_per_step_ = kWorkPerStep + largest_repeat_count(source) / kScannedBytesPerUnit;
  return pattern;
}

Pattern::Match Pattern::search(std::string_view text, std::size_t& work, std::size_t work_max) const {
  const auto context = owned(pcre2_match_context_create(nullptr), pcre2_match_context_free);
  const auto data = owned(pcre2_match_data_create(1, nullptr), pcre2_match_data_free);
  if (!context || !data) return Match::kLimitExceeded;
  SearchProgress progress{
      .work = work + text.size() / kScannedBytesPerUnit, .work_max = work_max, .work_per_step = work_per_step_};
  pcre2_set_match_limit(context.get(), kMatchLimit);
  pcre2_set_depth_limit(context.get(), kDepthLimit);
  pcre2_set_heap_limit(context.get(), kHeapLimitKiB);
  pcre2_set_callout(context.get(), count_work, &progress);
  const int result =
      pcre2_match(code_.get(), reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(), 0, 0, data.get(), context.get());
  work = progress.work;
  if (result >= 0) return Match::kYes;
  const bool not_utf8 = result <= PCRE2_ERROR_UTF8_ERR1 && result >= PCRE2_ERROR_UTF8_ERR21;
  return result == PCRE2_ERROR_NOMATCH || not_utf8 ? Match::kNo : Match::kLimitExceeded;
}

}  // namespace conclave::inline v1::internal
