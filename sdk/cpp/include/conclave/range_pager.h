// Reads a large range in pages, in ascending key order.
//
//   conclave::RangePager pager(client, {.key = "orders/", .prefix = true, .limit = 500});
//   while (!pager.done()) process(pager.next().or_throw().kvs);
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "conclave/client.h"

namespace conclave {
inline namespace v1 {

enum class PageRevision : std::uint8_t {
  kFirst,   // all pages show the revision of the first; kOutOfRange once it is compacted
  kLatest,  // each page shows the current revision, unless RangeOptions names one
};

// Overrides RangeOptions for one page.
struct PageOptions {
  std::int64_t limit = 0;
  std::string range_end = {};  // ends the page early; etcd visits all keys of a requested range whatever the limit
  std::optional<CallOptions> call = std::nullopt;
};

// For one thread at a time.
class RangePager {
 public:
  // `range.limit` (1000 if zero) and `range.call` apply to each page.
  RangePager(Client client, RangeOptions range, PageRevision revision = PageRevision::kFirst);

  bool done() const { return done_; }
  // Reads a page, which may be empty. It can be repeated after an error. kInvalidArgument for `count_only`, a negative
  // limit or another sort order; kFailedPrecondition after the last page.
  Result<RangeResult> next(const PageOptions& page = {});
  void skip_past(std::string prefix);  // continues after the keys that begin with `prefix`; never moves back

  const std::string& position() const { return rest_.key; }  // where the next page starts
  Revision revision() const { return rest_.revision; }       // of all pages; zero until it is fixed

 private:
  bool ends_after(const std::string& range_end) const;

  Client client_;
  RangeOptions rest_;
  PageRevision mode_;
  bool done_ = false;
};

}  // namespace v1
}  // namespace conclave
