// Lists of URLs in flags.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/url.h"

namespace config {

using ::parse_url;
using ::Url;

// Comma separated, at least one; sorted by text and without repeats, as etcd keeps them (client/pkg/types/urls.go).
Result<std::vector<Url>> parse_urls(std::string_view text);

std::string join(const std::vector<Url>& urls);

}  // namespace config
