#include "pattern.h"

// PCRE2 compiles a counted group by copying it, and its 8-bit library limits the result to 64 KiB.
#define PCRE2_CODE_UNIT_WIDTH 32
#include <pcre2.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "conclave/text.h"
#include "pattern_syntax.h"

namespace conclave::inline v1::internal {

struct CompiledPattern {
  std::shared_ptr<const pcre2_code> code;
  std::size_t bytes = 0;
  // Work that PCRE2 does between two callouts:
  std::size_t longest_scan = 0;                    // "a{5000}" can scan 4,999 characters and fail without moving
  std::map<std::size_t, std::size_t> group_exits;  // leaving "(a){1,5000}" closes up to 5,000 groups; by end offset
};

namespace {

constexpr std::uint32_t kMatchLimit = 10'000'000;
constexpr std::uint32_t kDepthLimit = 1'000'000;
constexpr std::uint32_t kHeapLimitKiB = 32 * 1024;
constexpr std::size_t kScannedPerUnit = 4;
constexpr std::size_t kWorkPerStep = 6;

// ECMAScript's syntax and meanings, as JSON Schema specifies. PCRE2's match limit starts again at every position of the
// text and ignores scanning, so it does not bound a search. The automatic callouts let count_work do that.
constexpr std::uint32_t kCompileOptions = PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_ALLOW_EMPTY_CLASS |
                                          PCRE2_MATCH_UNSET_BACKREF | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;

struct SearchProgress {
  const CompiledPattern& pattern;
  std::size_t work = 0;
  std::size_t work_max = 0;
  std::size_t offset = 0;
  std::size_t steps = 0;
};

int count_work(pcre2_callout_block* step, void* data) {
  auto& progress = *static_cast<SearchProgress*>(data);
  const auto [low, high] = std::minmax(progress.offset, step->current_position);
  std::size_t scanned = high - low + std::min(progress.pattern.longest_scan, step->subject_length);
  const auto& exits = progress.pattern.group_exits;
  if (const auto group = exits.find(step->pattern_position); group != exits.end())
    scanned += std::min(group->second, progress.steps);
  progress.work += kWorkPerStep + scanned / kScannedPerUnit;
  progress.offset = step->current_position;
  ++progress.steps;
  return progress.work > progress.work_max ? PCRE2_ERROR_CALLOUT : 0;
}

// The code points of valid UTF-8, and a final zero.
std::vector<PCRE2_UCHAR> code_points(std::string_view text) {
  std::vector<PCRE2_UCHAR> points;
  points.reserve(text.size() + 1);
  for (const unsigned char byte : text) {
    const int ones = std::countl_one(byte);
    if (ones != 1) points.push_back(0);
    points.back() = (points.back() << 6U) | (byte & (0x7FU >> ones));
  }
  points.push_back(0);
  return points;
}

void measure_repeats(const std::vector<PCRE2_UCHAR>& source, CompiledPattern& pattern) {
  for (std::size_t open = 1; open < source.size(); ++open) {
    if (source[open] != '{') continue;
    std::size_t at = open;
    const auto next_count = [&] {
      std::size_t count = 0;
      for (++at; source[at] >= '0' && source[at] <= '9'; ++at)
        count = std::min<std::size_t>(count * 10 + source[at] - '0', UINT16_MAX);
      return count;
    };
    const std::size_t least = next_count();
    const std::size_t most = source[at] == ',' ? next_count() : least;
    if (source[at++] != '}') continue;
    if (source[open - 1] == ')') {
      pattern.group_exits[source[at] == '?' || source[at] == '+' ? at + 1 : at] = most;
    } else {
      pattern.longest_scan = std::max(pattern.longest_scan, least);
    }
  }
}

template <class T>
std::unique_ptr<T, void (*)(T*)> owned(T* object, void (*release)(T*)) {
  return {object, release};
}

Result<std::shared_ptr<const CompiledPattern>> compile_pcre2(std::string_view source) {
  const auto allocate = [](std::size_t bytes, void*) {
    return bytes <= kCompiledPatternBytesMax ? std::malloc(bytes) : nullptr;
  };
  const auto release = [](void* block, void*) { std::free(block); };
  const auto memory = owned(pcre2_general_context_create(allocate, release, nullptr), pcre2_general_context_free);
  const auto context = owned(pcre2_compile_context_create(memory.get()), pcre2_compile_context_free);
  if (!memory || !context) return fail(Code::kResourceExhausted, "out of memory");
  // With ANYCRLF, no match starts between CR and LF.
  pcre2_set_newline(context.get(), has_inline_flag(source, 'm') ? PCRE2_NEWLINE_ANYCRLF : PCRE2_NEWLINE_LF);
  pcre2_set_compile_extra_options(context.get(), PCRE2_EXTRA_ALT_BSUX | PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
  const auto points = code_points(source);
  // PCRE2 10.42 assumes that two negated categories have no character in common.
  const bool negates = source.find("\\P") != source.npos || source.find("\\p{^") != source.npos;
  const std::uint32_t options = kCompileOptions | (negates ? PCRE2_NO_AUTO_POSSESS : 0);
  int error = 0;
  PCRE2_SIZE offset = 0;
  pcre2_code* code = pcre2_compile(points.data(), points.size() - 1, options, &error, &offset, context.get());
  if (code == nullptr) {
    if (error == PCRE2_ERROR_HEAP_FAILED) error = PCRE2_ERROR_PATTERN_TOO_LARGE;
    PCRE2_UCHAR message[160] = {};
    pcre2_get_error_message(error, message, std::size(message));
    return fail(Code::kInvalidArgument, std::string(message, std::ranges::find(message, 0U)));
  }
  CompiledPattern pattern;
  pattern.code = owned(code, pcre2_code_free);
  pcre2_pattern_info(code, PCRE2_INFO_SIZE, &pattern.bytes);
  measure_repeats(points, pattern);
  return std::make_shared<const CompiledPattern>(std::move(pattern));
}

}  // namespace

Result<Pattern> Pattern::compile(std::string_view source) {
  const std::string exact_source = to_pcre2(source, Dot::kExact);
  const std::string native_source = to_pcre2(source, Dot::kNative);
  const auto exact = compile_pcre2(exact_source);
  if (!exact) return fail(exact.error());
  const auto native = native_source == exact_source ? exact : compile_pcre2(native_source);
  if (!native) return fail(native.error());
  Pattern pattern;
  pattern.exact_dot_ = *exact;
  pattern.native_dot_ = *native;
  return pattern;
}

std::size_t Pattern::bytes() const { return exact_dot_->bytes + (native_dot_ != exact_dot_ ? native_dot_->bytes : 0); }

Pattern::Match Pattern::search(std::string_view text, std::size_t& work, std::size_t work_max) const {
  work += text.size() / kScannedPerUnit;
  if (!is_utf8(text)) return Match::kNo;
  const auto context = owned(pcre2_match_context_create(nullptr), pcre2_match_context_free);
  const auto data = owned(pcre2_match_data_create(1, nullptr), pcre2_match_data_free);
  if (!context || !data) return Match::kLimitExceeded;
  const auto points = code_points(text);
  const bool dots_differ = std::ranges::any_of(
      points, [](PCRE2_UCHAR point) { return point == '\r' || point == 0x2028 || point == 0x2029; });
  SearchProgress progress{.pattern = dots_differ ? *exact_dot_ : *native_dot_, .work = work, .work_max = work_max};
  pcre2_set_match_limit(context.get(), kMatchLimit);
  pcre2_set_depth_limit(context.get(), kDepthLimit);
  pcre2_set_heap_limit(context.get(), kHeapLimitKiB);
  pcre2_set_callout(context.get(), count_work, &progress);
  const int result =
      pcre2_match(progress.pattern.code.get(), points.data(), points.size() - 1, 0, 0, data.get(), context.get());
  work = progress.work;
  if (result >= 0) return Match::kYes;
  return result == PCRE2_ERROR_NOMATCH ? Match::kNo : Match::kLimitExceeded;
}

}  // namespace conclave::inline v1::internal
