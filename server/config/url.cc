#include "config/url.h"

#include <algorithm>

namespace config {

Result<std::vector<Url>> parse_urls(std::string_view text) {
  std::vector<Url> urls;
  for (bool more = true; more;) {
    const size_t comma = text.find(',');
    more = comma != std::string_view::npos;
    TRY_ASSIGN(auto url, parse_url(text.substr(0, comma)));
    urls.push_back(std::move(url));
    text.remove_prefix(more ? comma + 1 : text.size());
  }
  std::sort(urls.begin(), urls.end(), [](const Url& a, const Url& b) { return a.text < b.text; });
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

std::string join(const std::vector<Url>& urls) {
  std::string joined;
  for (const Url& url : urls) joined.append(joined.empty() ? "" : ",").append(url.text);
  return joined;
}

}  // namespace config
