#include "http/router/batch.h"

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/thread.h"
#include "http/json/json_write.h"

namespace http {
namespace {

constexpr std::string_view kResendLine = R"({"resend":true})";
constexpr size_t kUsualLineBytes = 512;

// The outcome of one call: its text, or the encoded response of a write. That is not copied, because its memory is
// accounted for until it is destroyed.
struct BatchLine {
  std::string text = {};
  std::shared_ptr<const Encoded> encoded = {};
  bool empty() const { return text.empty() && encoded == nullptr; }
};

void send_batch_body(const std::vector<BatchLine>& lines, Reply reply) {
  auto text = std::make_shared<Encoded>();
  text->bytes = R"({"responses":)" + std::to_string(lines.size()) + "}\n";
  for (const BatchLine& line : lines) {
    if (line.encoded != nullptr) {
      reply.send_part(std::exchange(text, std::make_shared<Encoded>()), /*last=*/false);
      reply.send_part(line.encoded, /*last=*/false);
    }
    text->bytes.append(line.text).push_back('\n');
  }
  reply.send_part(std::move(text), /*last=*/true);
}

// Collects the responses, from any thread. The number of a call is its index.
class BatchResponses final : public ReplyTarget {
 public:
  BatchResponses(const std::vector<BatchedCall>& calls, Reply reply)
      : reply_(std::move(reply)), lines_(calls.size()), pending_(calls.size()) {
    kinds_.reserve(calls.size());
    for (const BatchedCall& call : calls) kinds_.push_back({call.method->batched.get(), call.read_only});
  }

  bool full() const { return read_bytes_.load(std::memory_order_relaxed) > kBatchReadBytesMax; }
  void skip(uint64_t call) { finish(call, {std::string(kResendLine)}, std::nullopt); }

  void answer(uint64_t call, Answer answer) override {
    if (answer) return answer_now(call, **answer);
    std::string line;
    json::append_error(line, answer.error());
    finish(call, {std::move(line)}, answer.error().code);
  }

  void answer_now(uint64_t call, const Message& response) override {
    if (kinds_[call].read_only && !reserve(response.ByteSizeLong())) return give_up(call);
    std::string line;
    line.reserve(kUsualLineBytes);
    json::append(line, response);
    finish(call, {std::move(line)}, Code::kOk);
  }

  // Only a read can have several parts.
  void answer_part(uint64_t call, std::shared_ptr<const Encoded> part, bool last) override {
    if (kinds_[call].read_only && (!reserve(part->bytes.size()) || !last)) return give_up(call);
    finish(call, kinds_[call].read_only ? BatchLine{part->bytes} : BatchLine{.encoded = std::move(part)}, Code::kOk);
  }

  bool wanted(uint64_t call) const override {
    const MutexLock lock(mutex_);
    return !has_ended(call) && reply_.wanted();
  }

  bool surely_wanted(uint64_t call) const override {
    const MutexLock lock(mutex_);
    return !has_ended(call) && reply_.surely_wanted();
  }

 private:
  struct Kind {
    CallCounts* counts;
    bool read_only;
  };

  bool has_ended(uint64_t call) const REQUIRES(mutex_) { return pending_ == 0 || !lines_[call].empty(); }

  bool reserve(size_t bytes) {
    return read_bytes_.fetch_add(bytes, std::memory_order_relaxed) + bytes <= kBatchReadBytesMax;
  }

  void give_up(uint64_t call) { finish(call, {std::string(kResendLine)}, Code::kCancelled); }

  // Only the first outcome of a call counts, because a read that was given up may send more. No `code`: it never began.
  void finish(uint64_t call, BatchLine line, std::optional<Code> code) {
    Reply reply;
    std::vector<BatchLine> lines;
    {
      const MutexLock lock(mutex_);
      if (has_ended(call)) return;
      lines_[call] = std::move(line);
      if (code == Code::kOk) kinds_[call].counts->add_shared(kCallSent);
      if (code) kinds_[call].counts->add_shared(kCallHandled + static_cast<size_t>(*code));
      if (--pending_ > 0) return;
      reply = std::move(reply_);
      lines.swap(lines_);
    }
    send_batch_body(lines, std::move(reply));
  }

  std::vector<Kind> kinds_;
  std::atomic<size_t> read_bytes_{0};
  mutable Mutex mutex_;
  Reply reply_ GUARDED_BY(mutex_);
  std::vector<BatchLine> lines_ GUARDED_BY(mutex_);  // each is empty until its call has ended
  size_t pending_ GUARDED_BY(mutex_);
};

}  // namespace

void run_batch(std::vector<BatchedCall> calls, CallInfo info, Reply reply) {
  if (calls.empty()) return send_batch_body({}, std::move(reply));
  info.batch_read_bytes = std::make_shared<std::atomic<int64_t>>(0);
  const auto responses = std::make_shared<BatchResponses>(calls, std::move(reply));
  for (size_t i = 0; i < calls.size(); ++i) {
    BatchedCall& call = calls[i];
    if (call.read_only && responses->full()) {
      responses->skip(i);
      continue;
    }
    call.method->batched->add_shared(kCallStarted);
    call.method->batched->add_shared(kCallReceived);
    call.method->handler(UnaryCall{std::move(call.request), info, Reply(responses, i, info.deadline)});
  }
}

}  // namespace http
