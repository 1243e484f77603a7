// Decides where a read runs by what it turns out to read. It is first tried on the calling thread with a small budget,
// and repeated on the threads for large reads if it exceeds that.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "mvcc/read_budget.h"
#include "rpc/reads/range_pages.h"
#include "rpc/services/context.h"

namespace rpc {

// The budget of a call's first attempt. The calls of a batch share one.
class SmallReadBudget {
 public:
  static constexpr int64_t kHeldBytes = 2 * kSmallReadBytes;
  static constexpr int64_t kReadBytes = 4 * kSmallReadBytes;  // about a millisecond

  SmallReadBudget(const Context& context, const http::CallInfo& info)
      : context_(context), batch_read_bytes_(info.batch_read_bytes) {}

  // Runs read(budget). Returns nothing if it has to be repeated by context.large->
  template <class Read>
  std::optional<Status> attempt(const Read& read) const {
    if (context_.large == nullptr) {
      auto whole = mvcc::ReadBudget::of_request(context_.member.options().response_bytes_max);
      return read(whole);
    }
    const int64_t left = kReadBytes - (batch_read_bytes_ ? batch_read_bytes_->load(std::memory_order_relaxed) : 0);
    if (left <= 0) return std::nullopt;
    mvcc::ReadBudget budget(kHeldBytes, left);
    Status status = read(budget);
    if (batch_read_bytes_) batch_read_bytes_->fetch_add(budget.read_bytes(), std::memory_order_relaxed);
    if (!status && budget.exceeded()) return std::nullopt;
    return status;
  }

 private:
  const Context& context_;
  std::shared_ptr<std::atomic<int64_t>> batch_read_bytes_;
};

// A response that is built in one step, within the limits of --max-response-bytes.
template <class Response, class Fill>
class WholeRead final : public LargeRead {
 public:
  WholeRead(const Context& context, Fill fill) : context_(context), fill_(std::move(fill)) {}
  Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) override {
    auto budget = mvcc::ReadBudget::of_request(context_.member.options().response_bytes_max);
    Response response;
    TRY(fill_(reader, budget, &response));
    to.add(response);
    return true;
  }
  void restart() override {}
  bool whole() const override { return true; }

 private:
  const Context& context_;
  const Fill fill_;
};

// fill(reader, budget, response) builds the response with its header, and fails if it needs more budget.
// make_large(fill) returns the LargeRead that produces the same response.
template <class Response, class Fill, class MakeLarge>
void serve_read(Context& context, const http::CallInfo& info, bool serializable, http::Reply reply, Fill fill,
                MakeLarge make_large) {
  constexpr size_t kUnbudgetedBytes = 4096;
  const auto io_thread = info.io_thread == http::kNoIoThread ? std::thread::id() : std::this_thread::get_id();
  auto read = [&context, small = SmallReadBudget(context, info), connection = info.peer, io_thread,
               fill = std::move(fill), make_large](mvcc::Reader& reader, http::Reply answer) {
    alignas(std::max_align_t) char block[1024];  // holds a response with one key
    google::protobuf::Arena arena(block, sizeof block);
    auto& response = *static_cast<Response*>(Response::default_instance().New(&arena));
    const auto status = small.attempt([&](mvcc::ReadBudget& budget) { return fill(reader, budget, &response); });
    if (!status) return context.large->submit(make_large(fill), std::move(answer), connection);
    if (!*status) return refuse_read(context, std::move(answer), status->error());
    // A connection stops starting calls while its output is full, which bounds the responses made on its I/O thread.
    // Reads that waited for a read index have all started by then, so they use the response budget.
    const bool waited = std::this_thread::get_id() != io_thread;
    if (!waited || context.large == nullptr || response.ByteSizeLong() <= kUnbudgetedBytes)
      return answer.send_now(response);
    context.large->send_or_submit(response, make_large(fill), std::move(answer), connection);
  };
  with_reader(context, info.io_thread, serializable, std::move(reply), std::move(read));
}

// For a response that cannot be produced in parts.
template <class Response, class Fill>
void serve_whole_read(Context& context, const http::CallInfo& info, bool serializable, http::Reply reply, Fill fill) {
  serve_read<Response>(context, info, serializable, std::move(reply), std::move(fill), [&context](const Fill& same) {
    return std::make_unique<WholeRead<Response, Fill>>(context, same);
  });
}

}  // namespace rpc
