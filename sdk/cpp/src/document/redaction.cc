#include "document/redaction.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace conclave::inline v1::internal {
namespace {

constexpr std::string_view kValueMask = "<value>";

// Nothing marks the values in an application's own text, which may also repeat one of the SDK's messages. It loses
// everything between its outermost quotes, and the words that can be an unquoted value.
std::string mask_unmarked(std::string text) {
  const char* quotes = text.find("not TOML: ") == text.npos ? "\"" : "\"'";
  if (const std::size_t begin = text.find_first_of(quotes); begin != text.npos) {
    std::size_t end = text.find_last_of(quotes) + 1;
    if (const std::size_t cut = text.rfind("..."); cut != text.npos && cut >= end) end = cut + 3;
    text.replace(begin, end - begin, kValueMask);
  }
  // A number or collection after its name, and a password that YAML takes for an alias or a tag.
  for (std::size_t space = text.find(' ', 1); space != text.npos; space = text.find(' ', space + 1)) {
    const std::string word = text.substr(space + 1, std::min(text.find(' ', space + 1), text.size()) - space - 1);
    if (word.empty() || word.ends_with(':')) continue;
    const bool is_subject = text[space - 1] == ':' && word.find_first_of("0123456789+-.[{") == 0;
    if (is_subject || (word.size() > 1 && word.find_first_of("*!") == 0))
      text.replace(space + 1, word.size(), kValueMask);
  }
  return text;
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

tl::unexpected<Error> config::from_origin(const Origin* origin, Error error) {
  if (origin != nullptr) {
    auto text = error.text ? std::make_shared<ErrorText>(*error.text) : std::make_shared<ErrorText>();
    text->origin = *origin;
    error.text = std::move(text);
  }
  return fail(std::move(error));
}

const config::Origin* config::origin_of(const Error& error) {
  return error.text && error.text->origin ? &*error.text->origin : nullptr;
}

std::string config::without_values(const Error& error) {
  const std::string& message = error.message;
  const std::size_t begin = error.text ? message.find(error.text->complete()) : message.npos;
  if (begin == message.npos) return mask_unmarked(message);
  return mask_unmarked(message.substr(0, begin)) + error.text->redacted() +
         mask_unmarked(message.substr(begin + error.text->complete().size()));
}

}  // namespace conclave::inline v1::internal
