#include "ctl/commands/key_prefixes.h"

#include <algorithm>
#include <cctype>
#include <set>
#include <vector>

#include "conclave/auth.h"
#include "conclave/range_pager.h"
#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr int kKeyPrefixPagesMax = 20;
constexpr std::size_t kKeyPrefixesShownMax = 20;

// A denied search would be recorded in the audit log.
bool may_search_all_keys(Context& context) {
  const std::string& user = context.options().user;
  const conclave::AuthAdmin auth(context.client());
  if (user.empty() || !auth.status().value_or(conclave::AuthStatus{.enabled = true}).enabled) return true;
  return std::ranges::contains(auth.roles_of(user).value_or(std::vector<std::string>{}), "root");
}

// "prod/" for prod//services/a/1, and "prod" for the leased prod/services/a/1, but nothing for config/services/a.yaml.
std::string key_prefix_of(const conclave::KeyValue& kv, const std::string& root) {
  const std::size_t at = kv.key.find(root);
  if (at == 0 || at == std::string::npos) return "";
  const bool is_plausible = std::isalnum(static_cast<unsigned char>(kv.key[at - 1])) == 0 ||
                            kv.key.find('#', at) != std::string::npos ||
                            (kv.lease != conclave::LeaseId{} && kv.key.find('/', 1) == at);
  return is_plausible && !kv.key.starts_with("/config-releases/") ? kv.key.substr(0, at) : "";
}

// A directory that fills a page is skipped. A root begins with "/", so it sorts before its siblings' names.
std::set<std::string> search_key_prefixes(const conclave::Client& client, const std::string& root) {
  conclave::RangePager pager(client, {.key = "", .prefix = true, .keys_only = true}, conclave::PageRevision::kLatest);
  std::set<std::string> found;
  std::string previous;
  for (int pages = 0; pages < kKeyPrefixPagesMax && !pager.done(); ++pages) {
    const auto page = pager.next();
    if (!page || page->kvs.empty()) break;
    for (const conclave::KeyValue& kv : page->kvs) found.insert(key_prefix_of(kv, root));
    const std::string& last = page->kvs.back().key;
    const std::string common(last.begin(), std::ranges::mismatch(last, previous).in1);
    if (const std::string directory = common.substr(0, common.rfind('/') + 1); directory.size() > 1)
      pager.skip_past(directory);
    previous = last;
  }
  found.erase("");
  return found;
}

}  // namespace

void mention_key_prefixes(Context& context, const std::string& root, const std::string& what) {
  if (!context.options().key_prefix.empty() || !may_search_all_keys(context)) return;
  std::vector<std::string> options;
  for (const std::string& found : search_key_prefixes(context.client(), root)) {
    if (options.size() < kKeyPrefixesShownMax) options.push_back("--key-prefix " + shell_word(found));
  }
  if (!options.empty()) print_diagnostic("Other " + what + " are listed with: " + join(options, ", "));
}

}  // namespace ctl
