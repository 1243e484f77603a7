#include "config/redaction.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace conclave::inline v1::internal {
namespace {

constexpr std::string_view kValueMask = "<value>";

// A value may contain quotes itself, so everything between the outermost ones is replaced.
std::string without_quoted(std::string text) {
  const std::size_t begin = text.find('"');
  if (begin == text.npos) return text;
  const bool closed = std::ranges::count(text, '"') % 2 == 0;
  return text.replace(begin, closed ? text.rfind('"') + 1 - begin : text.npos, kValueMask);
}

}  // namespace

ErrorText ErrorText::value(std::string_view text) {
  ErrorText marked(kValueMask);
  marked.complete_ = text;
  return marked;
}

ErrorText& ErrorText::operator+=(const ErrorText& more) {
  complete_ += more.complete_;
  redacted_ += more.redacted_;
  return *this;
}

tl::unexpected<Error> caused_by(const std::string& subject, const Error& cause) {
  auto error = fail(Code::kInvalidArgument, subject + ": " + cause.message);
  error.value().text = cause.text;
  return error;
}

tl::unexpected<Error> config::invalid(ErrorText text) {
  auto error = fail(Code::kInvalidArgument, text.complete());
  error.value().text = std::make_shared<const ErrorText>(std::move(text));
  return error;
}

std::string config::without_values(const Error& error) {
  const std::string& message = error.message;
  const std::size_t begin = error.text ? message.find(error.text->complete()) : message.npos;
  if (begin == message.npos) return without_quoted(message);
  return without_quoted(message.substr(0, begin)) + error.text->redacted() +
         without_quoted(message.substr(begin + error.text->complete().size()));
}

}  // namespace conclave::inline v1::internal
