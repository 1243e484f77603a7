#include "recipes/queue_items.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "conclave/text.h"
#include "lock/lock_spec.h"
#include "lock/waiter.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kRandomIdDigits = 16;      // hexadecimal, from this SDK
constexpr std::size_t kTimestampDigitsMax = 19;  // Unix nanoseconds, from the Go client; fewer if its clock was reset
constexpr std::string_view kPriorityIdShape = "#####/################";
constexpr std::string_view kPriorityIdEnd = "65536";

constexpr std::size_t kSpareKeys = 4;  // of a first page, for new claims
constexpr std::size_t kSpareKeysBehindOthers = 16;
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
          .min_create_revision = by_priority(order_) ? Revision{} : floor_.revision};
}

Task<Result<QueueHead>> HeadSearch::finish(const RangeResult* response, Revision at, Limit limit) {
  if (response == nullptr || response->kvs.empty()) return settle(QueueHead{.at = at}, std::move(limit));
  const KeyValue& first = response->kvs.front();
  if (is_item(order_, first) && first.version == 1)
    return settle(QueueHead{.items = {first}, .at = at}, std::move(limit));
  needs_claims_ = is_item(order_, first);
  return settle(std::nullopt, std::move(limit));
}

Task<Result<QueueHead>> HeadSearch::list(std::size_t wanted, bool confirm, Limit limit) {
  wanted_ = wanted;
  confirm_ = confirm;
  needs_claims_ = true;
  return settle(std::nullopt, std::move(limit));
}

Task<Result<QueueHead>> HeadSearch::settle(std::optional<QueueHead> known, Limit limit) {
  bool found = known.has_value();
  Result<QueueHead> head = std::move(known).value_or(QueueHead());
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

// Lists the keys at one revision, without their values, until it reaches an unclaimed item.
Task<Result<QueueHead>> HeadSearch::scan(Limit limit) {
  seen_ = {};
  RangeOptions page = request();
  page.keys_only = true;
  page.limit = static_cast<std::int64_t>(floor_.claims + wanted_ + (confirm_ ? kSpareKeysBehindOthers : kSpareKeys));
  while (true) {
    auto listed = co_await read_page(page, limit);
    if (!listed) co_return fail(std::move(listed.error()));
    const auto was_claimed = [this](const KeyValue& kv) { return kv.version > 1 && is_item(order_, kv); };
    if (!needs_claims_ && std::ranges::any_of(listed->kvs, was_claimed)) {
      needs_claims_ = true;
      continue;
    }
    const bool more = listed->more && !listed->kvs.empty() && turn_page(page, listed->kvs.back());
    auto head = co_await unclaimed_in(std::move(*listed), page.revision, limit);
    if (!head) co_return head;
    remember(more ? page.min_create_revision : Revision{number(page.revision) + 1});
    if (head->items.empty() && !more) head->claimed = std::move(seen_.claimed);
    if (!head->items.empty() || !more) co_return head;
  }
}

// The first page decides the revision of the others.
Task<Result<RangeResult>> HeadSearch::read_page(RangeOptions& page, Limit limit) {
  Txn txn;
  txn.then(op::range(page));
  const bool with_claims = needs_claims_ && !seen_.claims;
  if (with_claims) {
    txn.then(
        op::range({.key = claims_prefix(order_.name), .prefix = true, .revision = page.revision, .keys_only = true}));
    // Otherwise an item that this client has just dropped would lose its place.
    Status released = co_await core_.releases().wait(order_.name, limit);
    if (!released) co_return fail(std::move(released.error()));
  }
  const auto read = co_await commit_txn(core_, txn, Effect::kNone, limit, Purpose::kRecipe);
  if (!read) co_return fail(read.error());
  const auto keys = range_result(read->result, 0);
  const auto claims = range_result(read->result, with_claims ? 1 : 0);
  if (!keys || !claims) co_return fail((keys ? claims : keys).error());
  if (page.revision == Revision{}) page.revision = read->result.revision;
  if (with_claims) {
    std::set<Revision>& tokens = seen_.claims.emplace();
    for (const KeyValue& claim : (*claims)->kvs) tokens.insert(claim.create_revision);
    seen_.claimed = (*claims)->kvs;
  }
  co_return **keys;
}

Task<Result<QueueHead>> HeadSearch::unclaimed_in(RangeResult page, Revision at, Limit limit) {
  QueueHead head{.at = at, .claims = seen_.claims ? seen_.claims->size() : 0};
  for (KeyValue& kv : page.kvs) {
    const bool claimed = kv.version > 1 && seen_.claims && seen_.claims->contains(kv.mod_revision);
    if (confirm_ && !claimed && head.items.empty() && is_item(order_, kv)) {
      const RangeOptions whole{.key = kv.key, .revision = at};
      auto read = co_await read_range(core_, whole, limit);
      if (!read) {
        remember(kv.create_revision);
        co_return fail(std::move(read.error()));
      }
      if (read->kvs.empty()) continue;
      kv = std::move(read->kvs.front());
    }
    if (!is_item(order_, kv)) {
      seen_.other_key_first = seen_.other_key_first || !seen_.first_item;
      continue;
    }
    if (!seen_.first_item) seen_.first_item = kv.create_revision;
    if (claimed) {
      seen_.claimed.push_back(std::move(kv));
    } else {
      head.items.push_back(std::move(kv));
    }
    if (head.items.size() == wanted_) break;
  }
  co_return head;
}

bool HeadSearch::turn_page(RangeOptions& page, const KeyValue& last) const {
  // The keys of one transaction share their revision, so a page must be able to hold them all.
  const bool stuck = last.create_revision == page.min_create_revision;
  if (stuck || page.limit < kScanPageKeysMax) page.limit *= kScanPageGrowth;
  if (!by_priority(order_)) {
    page.min_create_revision = last.create_revision;
    return true;
  }
  // No item shares the beginning of `last` up to its first character that does not fit.
  const std::size_t misfit = order_.name.size() + 1 + fitting_length(item_id(order_, last));
  page.key = misfit < last.key.size() ? prefix_end(last.key.substr(0, misfit + 1)) : last.key + '\0';
  return page.key < page.range_end;
}

// Only a Queue has a floor, because its new items always follow the keys that were skipped. A claimed item may return,
// so the floor does not pass it.
void HeadSearch::remember(Revision unlisted) {
  if (seen_.other_key_first && !by_priority(order_)) floor_.revision = seen_.first_item.value_or(unlisted);
  floor_.claims = seen_.claims ? seen_.claims->size() : 0;
  core_.queue_floors().set(order_.name, floor_);
}

}  // namespace conclave::inline v1::internal
