#include "document/jsonc.h"

#include <fnmatch.h>

#include <algorithm>
#include <vector>

#include "document/text.h"
#include "runtime/classic_locale.h"

namespace conclave::inline v1::internal::config {
namespace {

bool is_jsonc_name(std::string_view name) {
  constexpr const char* kPatterns[] = {"*/appsettings*",     "*/launchsettings.json",
                                       "*/[jt]sconfig*",     "*/.vscode/*",
                                       "*/launch.json",      "*/tasks.json",
                                       "*devcontainer.json", "*-color-theme.json",
                                       "*-icon-theme.json",  "*language-configuration.json"};
  const std::string path = "/" + std::string(name);
  const ClassicLocale classic;
  return std::ranges::any_of(kPatterns,
                             [&](const char* pattern) { return fnmatch(pattern, path.c_str(), FNM_CASEFOLD) == 0; });
}

// Zero if no comment starts here, and npos if it is never closed.
std::size_t comment_length(std::string_view rest) {
  if (rest.starts_with("//")) return std::min(rest.find_first_of("\r\n"), rest.size());
  if (!rest.starts_with("/*")) return 0;
  const std::size_t end = rest.find("*/", 2);
  return end == rest.npos ? end : end + 2;
}

}  // namespace

std::string plain_json(std::string_view name, std::string text) {
  bool jsonc = is_jsonc_name(name);
  std::vector<std::size_t> trailing_commas;
  char previous = '[';
  std::size_t comma = text.npos;  // set if the previous token is a comma, and not the first of its collection
  for (std::size_t at = 0; (at = text.find_first_not_of(kWhiteSpace, at)) != text.npos;) {
    const std::size_t comment = comment_length(std::string_view(text).substr(at));
    if (comment == text.npos) break;
    if (comment != 0) {
      std::replace_if(
          &text[at], &text[at + comment], [](char c) { return c != '\r' && c != '\n'; }, ' ');
      jsonc = true;
      continue;
    }
    const char c = text[at];
    if ((c == ']' || c == '}') && comma != text.npos) trailing_commas.push_back(comma);
    comma = c == ',' && previous != '[' && previous != '{' ? at : text.npos;
    previous = c;
    ++at;
    if (c != '"') continue;
    while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2 : 1;
    ++at;
  }
  if (jsonc) {
    for (const std::size_t at : trailing_commas) text[at] = ' ';
  }
  return text;
}

}  // namespace conclave::inline v1::internal::config
