#include "recipes/queue_items.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "conclave/text.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kRandomIdDigits = 16;      // hexadecimal, from this SDK
constexpr std::size_t kTimestampDigitsMax = 19;  // Unix nanoseconds, from the Go client; fewer if its clock was reset
constexpr std::string_view kPriorityIdShape = "#####/################";
constexpr std::string_view kPriorityIdEnd = "65536";

constexpr std::int64_t kFirstScanPageKeys = 16;
constexpr std::int64_t kScanPageKeysMax = 4096;
constexpr std::int64_t kScanPageGrowth = 4;
constexpr int kScansMax = 4;  // a compaction or a restore ends a scan

bool by_priority(const QueueOrder& order) { return order.by == SortTarget::kKey; }

std::string_view item_id(const QueueOrder& order, const KeyValue& kv) {
  return std::string_view(kv.key).substr(order.name.size() + 1);
}

// How many leading characters of `id` fit the ID of a PriorityQueue's item.
std::size_t fitting_length(std::string_view id) {
  const auto fits = [](char c, char shape) { return shape == '#' ? c >= '0' && c <= '9' : c == shape; };
  return static_cast<std::size_t>(std::ranges::mismatch(id, kPriorityIdShape, fits).in1 - id.begin());
}

}  // namespace

// The keys of locks and elections can have the same names, but they have leases.
bool is_item(const QueueOrder& order, const KeyValue& kv) {
  const std::string_view id = item_id(order, kv);
  if (kv.lease != LeaseId{}) return false;
  if (by_priority(order))
    return id.size() == kPriorityIdShape.size() && fitting_length(id) == id.size() && id < kPriorityIdEnd;
  const char* digits = id.size() == kRandomIdDigits ? "0123456789abcdef" : "0123456789";
  return id.size() >= kRandomIdDigits && id.size() <= kTimestampDigitsMax &&
         id.find_first_not_of(digits) == std::string_view::npos;
}

HeadSearch::HeadSearch(Core& core, const QueueOrder& order)
    : core_(core), order_(order), floor_(core.queue_floors().get(order.name, core.history().epoch())) {}

RangeOptions HeadSearch::request() const {
  return {.key = order_.name + "/0",
          .range_end = order_.name + "/" + std::string(by_priority(order_) ? kPriorityIdEnd : "g"),
          .limit = 1,
          .order = SortOrder::kAscend,
          .sort_by = order_.by,
          .min_mod_revision = by_priority(order_) ? Revision{} : floor_.revision};
}

Task<Result<QueueHead>> HeadSearch::finish(const RangeResult* response, Revision at, Limit limit) {
  Result<QueueHead> head = QueueHead{.item = std::nullopt, .at = at};
  if (response != nullptr && !response->kvs.empty()) head->item = response->kvs.front();
  bool found = !head->item || is_item(order_, *head->item);
  for (int scans = 0; scans < kScansMax; ++scans) {
    if (const std::uint64_t epoch = core_.history().epoch(); epoch != floor_.epoch) {
      found = found && floor_.revision == Revision{};  // otherwise the floor may have hidden restored items
      floor_ = core_.queue_floors().get(order_.name, epoch);
    }
    if (found) break;
    head = co_await scan(limit);
    found = head || head.error().code != Code::kOutOfRange;
  }
  co_return head;
}

// Lists the keys at one revision, without their values, until it reaches an item.
Task<Result<QueueHead>> HeadSearch::scan(Limit limit) {
  RangeOptions page = request();
  page.keys_only = true;
  page.limit = kFirstScanPageKeys;
  for (bool more = true; more;) {
    auto listed = co_await read_range(core_, page, limit);
    if (!listed) co_return fail(std::move(listed.error()));
    if (page.revision == Revision{}) page.revision = listed->revision;
    for (const KeyValue& listed_key : listed->kvs) {
      if (!is_item(order_, listed_key)) continue;
      const RangeOptions whole{.key = listed_key.key, .revision = page.revision};
      auto read = co_await read_range(core_, whole, limit);
      if (!read) co_return fail(std::move(read.error()));
      if (read->kvs.empty() || !is_item(order_, read->kvs.front())) continue;  // etcd 3.7 lists no leases
      raise_floor(listed_key.mod_revision);
      QueueHead head{.item = std::move(read->kvs.front()), .at = page.revision};
      co_return head;
    }
    more = listed->more && !listed->kvs.empty() && turn_page(page, listed->kvs.back());
  }
  raise_floor(Revision{number(page.revision) + 1});
  QueueHead empty{.item = std::nullopt, .at = page.revision};
  co_return empty;
}

bool HeadSearch::turn_page(RangeOptions& page, const KeyValue& last) {
  // The keys of one transaction share their revision, so a page must be able to hold them all.
  const bool stuck = last.mod_revision == page.min_mod_revision;
  if (stuck || page.limit < kScanPageKeysMax) page.limit *= kScanPageGrowth;
  if (!by_priority(order_)) {
    page.min_mod_revision = last.mod_revision;
    raise_floor(last.mod_revision);
    return true;
  }
  // No item shares the beginning of `last` up to its first character that does not fit.
  const std::size_t misfit = order_.name.size() + 1 + fitting_length(item_id(order_, last));
  page.key = misfit < last.key.size() ? prefix_end(last.key.substr(0, misfit + 1)) : last.key + '\0';
  return page.key < page.range_end;
}

// Only for a Queue, whose new items always follow the keys that were skipped.
void HeadSearch::raise_floor(Revision revision) {
  if (by_priority(order_)) return;
  floor_.revision = revision;
  core_.queue_floors().set(order_.name, floor_);
}

}  // namespace conclave::inline v1::internal
