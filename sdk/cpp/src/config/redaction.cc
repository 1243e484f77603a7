#include "config/redaction.h"

#include <algorithm>

#include "config/text.h"

namespace conclave::inline v1::internal::config {

std::string without_values(std::string message) {
  constexpr std::string_view kMask = "<value>";
  // A quoted value may contain further quotes, or be cut with "..." before the closing one. The TOML parser uses both
  // kinds of quotes.
  const char* quotes = message.find("not TOML: ") == message.npos ? "\"" : "\"'";
  if (const std::size_t begin = message.find_first_of(quotes); begin != message.npos) {
    std::size_t end = message.find_last_of(quotes) + 1;
    if (const std::size_t cut = message.rfind("..."); cut != message.npos && cut >= end) end = cut + 3;
    message.replace(begin, end - begin, kMask);
  }
  // Not quoted are a number or collection after its name, and a password that YAML takes for an alias or a tag.
  for (std::size_t space = message.find(' ', 1); space != message.npos; space = message.find(' ', space + 1)) {
    const std::string word =
        message.substr(space + 1, std::min(message.find(' ', space + 1), message.size()) - space - 1);
    if (word.empty() || word.ends_with(':')) continue;
    const bool is_subject = message[space - 1] == ':' && (is_digit(word[0]) || word.find_first_of("+-.[{") == 0);
    if (is_subject || (word.size() > 1 && word.find_first_of("*!") == 0))
      message.replace(space + 1, word.size(), kMask);
  }
  return message;
}

}  // namespace conclave::inline v1::internal::config
