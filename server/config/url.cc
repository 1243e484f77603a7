#include "config/url.h"

#include <algorithm>

#include "base/text.h"

namespace config {

Result<std::vector<Url>> parse_urls(std::string_view text) {
  std::vector<Url> urls;
  for (const std::string& item : split_at(',', text)) {
    TRY_ASSIGN(auto url, parse_url(item));
    urls.push_back(std::move(url));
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
