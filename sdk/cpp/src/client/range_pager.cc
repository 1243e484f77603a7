#include "conclave/range_pager.h"

#include <algorithm>
#include <utility>

#include "conclave/text.h"

namespace conclave::inline v1 {

RangePager::RangePager(Client client, RangeOptions range, PageRevision revision)
    : client_(std::move(client)), rest_(std::move(range)), mode_(revision) {
  constexpr std::int64_t kDefaultLimit = 1000;
  if (rest_.limit == 0) rest_.limit = kDefaultLimit;
  if (rest_.range_end.empty() && std::exchange(rest_.prefix, false)) rest_.range_end = prefix_end(rest_.key);
}

Result<RangeResult> RangePager::next(const PageOptions& page) {
  if (done_) return fail(Code::kFailedPrecondition, "RangePager: there is no page after the last one");
  RangeOptions request = rest_;
  const bool ends_early = !page.range_end.empty() && ends_after(page.range_end);
  if (ends_early) request.range_end = page.range_end;
  if (page.limit != 0) request.limit = page.limit;
  if (page.call) request.call = *page.call;
  if (request.limit < 0) return fail(Code::kInvalidArgument, "RangePager: limit is negative");
  if (request.count_only) return fail(Code::kInvalidArgument, "RangePager: count_only is not supported");
  if (request.order == SortOrder::kDescend || request.sort_by != SortTarget::kKey)
    return fail(Code::kInvalidArgument, "RangePager: order and sort_by must be ascending by key");

  auto found = client_.range(std::move(request));
  if (!found) return found;
  if (rest_.revision > Revision{}) found->revision = rest_.revision;
  if (mode_ == PageRevision::kFirst) rest_.revision = found->revision;
  if (found->more && !found->kvs.empty()) {
    rest_.key = found->kvs.back().key + '\0';
  } else if (ends_early) {
    rest_.key = std::max(rest_.key, page.range_end);
  } else {
    done_ = true;
  }
  return found;
}

void RangePager::skip_past(std::string prefix) {
  const std::string end = prefix_end(std::move(prefix));
  if (!ends_after(end)) done_ = true;
  rest_.key = std::max(rest_.key, end);
}

bool RangePager::ends_after(const std::string& range_end) const {
  const std::string unbounded(1, '\0');
  if (range_end == unbounded) return false;
  return rest_.range_end.empty() ? range_end <= rest_.key : rest_.range_end == unbounded || range_end < rest_.range_end;
}

}  // namespace conclave::inline v1
