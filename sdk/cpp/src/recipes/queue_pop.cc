#include "recipes/queue_pop.h"

#include <utility>

#include "client/calls/kv_tasks.h"
#include "lock/write_protocol.h"
#include "recipes/grace.h"
#include "recipes/queue_consumer.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kComparedItemBytesMax = 1024;  // a pop does not send a larger item back

class PopConsumer final : public Consumer {
 public:
  PopConsumer(Core& core, QueueOrder order) : Consumer(core, std::move(order), Kind::kPop) {}

  std::optional<std::string> take_value() { return std::move(value_); }

 private:
  Task<Result<QueueHead>> read(std::size_t /*losses*/, Limit limit) override {
    HeadSearch search(core_, order_);
    const RangeOptions first = search.request();
    auto range = co_await read_range(core_, first, limit);
    if (!range) co_return fail(std::move(range.error()));
    co_return co_await search.finish(&*range, range->revision, limit);
  }

  Task<Result<bool>> take(QueueHead head, Head& next, std::size_t /*losses*/, Limit limit) override {
    HeadSearch search(core_, order_);
    auto taken = co_await delete_item(head.items.front(), head.at, search, limit);
    if (!taken) co_return fail(std::move(taken.error()));
    if (taken->done) {
      value_ = std::move(head.items.front().value);
      co_return true;
    }
    const RangeResult* first = taken->result.results.empty() ? nullptr : taken->result.results.front().range();
    auto found = co_await search.finish(first, taken->result.revision, limit);
    if (!found) co_return fail(std::move(found.error()));
    next = std::move(*found);
    co_return false;
  }

  // An item whose delete is abandoned is lost, so a delete that has started gets extra time. A new claim fails the
  // compare, because it rewrites the item.
  Task<Result<Changed>> delete_item(const KeyValue& item, Revision seen_at, const HeadSearch& next, Limit limit) {
    if (limit.stopped()) co_return fail(stopped_error());
    if (limit.expired()) co_return fail(Code::kDeadlineExceeded, "timed out waiting for an item");
    Change change{
        .key = item.key, .modified = item.mod_revision, .seen = seen_at, .receipt = "__" + order_.name + "/taken"};
    // After a restore, the same key and revision can belong to another item.
    if (item.value.size() <= kComparedItemBytesMax) change.when.push_back(compare::value(item.key) == item.value);
    change.then.push_back(op::del(item.key));
    change.otherwise.push_back(op::range(next.request()));
    const Grace grace(core_, limit);
    co_return co_await change_once(core_, change, grace.limit());
  }

  std::optional<std::string> value_;
};

}  // namespace

Task<Result<std::optional<std::string>>> pop_item(Core& core, QueueOrder order, bool wait, Limit limit) {
  PopConsumer consumer(core, std::move(order));
  auto popped = co_await consumer.compete(wait, limit);
  if (!popped) co_return fail(std::move(popped.error()));
  co_return consumer.take_value();
}

}  // namespace conclave::inline v1::internal
