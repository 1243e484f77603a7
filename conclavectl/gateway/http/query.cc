#include "gateway/http/query.h"

#include <absl/random/random.h>
#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>

#include <algorithm>
#include <set>

#include "conclave/text.h"
#include "gateway/support/text.h"

namespace gateway {

std::string Query::text(const std::string& name) const {
  const auto found = fields_.find(name);
  return found == fields_.end() ? "" : found->second;
}

std::vector<std::string> Query::texts(const std::string& name) const {
  std::vector<std::string> values;
  for (auto [field, end] = fields_.equal_range(name); field != end; ++field) {
    if (!field->second.empty()) values.push_back(field->second);
  }
  return values;
}

bool Query::flag(const std::string& name) const {
  bool set = has(name);
  if (const std::string value = text(name); !value.empty() && !absl::SimpleAtob(value, &set))
    refuse(Code::kInvalidArgument, "the parameter " + name + " must be true or false");
  return set;
}

Index Query::index() const {
  Index index = 0;
  if (const std::string value = text("index"); !value.empty() && !absl::SimpleAtoi(value, &index))
    refuse(Code::kInvalidArgument, "the parameter index must be the X-Consul-Index of an earlier response");
  return index;
}

std::chrono::nanoseconds Query::wait() const {
  const std::string value = text("wait");
  auto wait = conclave::duration_from_text(value.empty() || value == "0" ? "0s" : value);
  if (!wait) refuse(Code::kInvalidArgument, "the parameter wait must be a duration such as 30s");
  if (wait->count() <= 0) wait = std::chrono::minutes(5);
  const auto limited = std::min<std::chrono::nanoseconds>(*wait, std::chrono::minutes(10));
  thread_local absl::InsecureBitGen random;
  return limited + std::chrono::nanoseconds(absl::Uniform<std::int64_t>(random, 0, limited.count() / 16 + 1));
}

void Query::refuse_others(const std::vector<std::string>& supported, const std::string& datacenter) const {
  static const std::set<std::string> common = {"",      "token", "dc",         "stale", "cached",
                                               "index", "wait",  "consistent", "pretty"};
  static const std::set<std::string> unset_if_empty = {"filter", "near", "node-meta", "ns", "partition", "peer", "tag"};
  (void)flag("pretty");  // validates
  if (flag("consistent") && (flag("stale") || flag("cached")))
    refuse(Code::kInvalidArgument, "the parameter consistent cannot be combined with stale or cached");
  for (const auto& [name, value] : fields_) {
    if (name == "dc" && !value.empty() && !absl::EqualsIgnoreCase(value, datacenter))
      refuse(Code::kInvalidArgument,
             "dc: unknown datacenter " + excerpt(value) + "; the gateway's --datacenter is " + datacenter);
    if (!common.contains(name) && std::ranges::count(supported, name) == 0 &&
        !(value.empty() && unset_if_empty.contains(name)))
      refuse(Code::kInvalidArgument,
             "the parameter " + excerpt(name.substr(0, name.find_first_of("=:"))) + " is not supported on this route");
  }
}

std::optional<Credentials> read_credentials(const serve::HttpRequest& request) {
  std::string token = Query(request.query).text("token");
  if (token.empty()) token = request.header("x-consul-token");
  const std::string authorization = request.header("authorization");
  if (token.empty() && authorization.empty()) return std::nullopt;
  if (token.empty()) {
    const std::string value(absl::StripAsciiWhitespace(authorization.substr(authorization.find(' ') + 1)));
    if (absl::StartsWithIgnoreCase(authorization, "Bearer ")) token = value;
    if (absl::StartsWithIgnoreCase(authorization, "Basic ")) absl::Base64Unescape(value, &token);
  }
  const std::size_t colon = token.find(':');
  return colon == std::string::npos ? Credentials{} : Credentials{token.substr(0, colon), token.substr(colon + 1)};
}

}  // namespace gateway
