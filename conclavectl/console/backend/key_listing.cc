#include "console/backend/key_listing.h"

#include <algorithm>
#include <chrono>

#include "conclave/auth.h"
#include "conclave/range_pager.h"
#include "conclave/text.h"

namespace console {
namespace {

constexpr unsigned kByteValues = 256;
constexpr std::size_t kEntriesPerPage = 100;
constexpr std::size_t kEntriesPerPageMin = 10;  // however long they take
constexpr std::chrono::milliseconds kListingTimeMax{300};

KeyEntry entry_of(const conclave::KeyValue& kv, std::size_t prefix_size, bool flat) {
  const std::size_t slash = flat ? std::string::npos : kv.key.find('/', prefix_size);
  if (slash == std::string::npos) return {.key = kv.key, .mod_revision = kv.mod_revision};
  return {.key = kv.key.substr(0, slash + 1), .directory = true};
}

std::string first_key_after(const KeyEntry& entry) {
  return entry.directory ? conclave::prefix_end(entry.key) : entry.key + '\0';
}

// The beginning that the last two entries share, and the next one probably does.
std::string shared_beginning(const std::vector<KeyEntry>& entries, const std::string& prefix) {
  if (entries.size() < 2) return prefix;
  const std::string& last = entries.back().key;
  return {last.begin(), std::ranges::mismatch(last, entries[entries.size() - 2].key).in1};
}

// Ends the range `span` values after the cursor's first byte below the prefix.
std::string end_of_span(const std::string& prefix, const std::string& cursor, unsigned span) {
  const unsigned last = cursor.size() > prefix.size() ? static_cast<unsigned char>(cursor[prefix.size()]) + span : span;
  return last < kByteValues ? prefix + static_cast<char>(last) : conclave::prefix_end(prefix);
}

}  // namespace

std::int64_t count_keys(const conclave::Client& client, const std::string& prefix) {
  const conclave::AuthRange range = conclave::AuthRange::prefix(prefix);
  return client.range({.key = range.key, .range_end = range.range_end, .count_only = true}).or_throw().count;
}

// Each large subdirectory costs one request, and etcd and Conclave 0.1.0 visit all keys of a requested range whatever
// the limit. So requests cover only a window around the cursor, which widens when it is exhausted.
KeyPage list_keys(const conclave::Client& client, const std::string& prefix, const std::string& from, bool flat) {
  const auto deadline = std::chrono::steady_clock::now() + kListingTimeMax;
  const conclave::AuthRange whole = conclave::AuthRange::prefix(prefix);
  std::string cursor = std::max(from, whole.key);
  std::string window = prefix;
  unsigned span = kByteValues;  // narrows a window that is the whole prefix
  KeyPage page;
  if (cursor != whole.key) page.count = count_keys(client, prefix);
  conclave::RangePager pager(client, {.key = cursor, .range_end = whole.range_end, .keys_only = true},
                             conclave::PageRevision::kLatest);
  while (!pager.done()) {
    cursor = pager.position();
    const std::string end = window == prefix ? end_of_span(prefix, cursor, span) : conclave::prefix_end(window);
    const auto found = pager.next({.limit = kEntriesPerPage + 1, .range_end = end}).or_throw();
    if (cursor == whole.key) page.count = found.count;
    for (const conclave::KeyValue& kv : found.kvs) {
      if (kv.key < cursor) continue;  // inside the latest subdirectory
      if (page.entries.size() == kEntriesPerPage ||
          (page.entries.size() >= kEntriesPerPageMin && &kv == found.kvs.data() &&
           std::chrono::steady_clock::now() > deadline)) {
        page.next = cursor;
        return page;
      }
      page.entries.push_back(entry_of(kv, prefix.size(), flat));
      cursor = first_key_after(page.entries.back());
      if (page.entries.back().directory) pager.skip_past(page.entries.back().key);
    }
    if (found.more) {
      window = shared_beginning(page.entries, prefix);
      span = 1;
    } else {
      if (window == prefix) span = std::min(2 * span, kByteValues);
      window.resize(prefix.size() + (window.size() - prefix.size()) * 7 / 8);
    }
  }
  return page;
}

}  // namespace console
