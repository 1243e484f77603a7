#include "cmd/request_timer.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "api/once.pb.h"
#include "base/code_name.h"
#include "base/log.h"

namespace {

using Nanos = std::chrono::nanoseconds;

// The writes that /conclavepb.Once/Write can enclose.
constexpr std::array<std::pair<conclavepb::WriteRequest::RequestCase, const char*>, 5> kEnclosedWrites = {
    {{conclavepb::WriteRequest::kRequestPut, "Put"},
     {conclavepb::WriteRequest::kRequestDeleteRange, "DeleteRange"},
     {conclavepb::WriteRequest::kRequestTxn, "Txn"},
     {conclavepb::WriteRequest::kRequestLeaseGrant, "LeaseGrant"},
     {conclavepb::WriteRequest::kRequestLeaseRevoke, "LeaseRevoke"}}};

struct ActivityTotals {
  ActivityTotals(const member::Activity& activity, Nanos now)
      : no_leader(activity.no_leader.total(now)),
        wal_sync(activity.wal_sync.total(now)),
        apply(activity.apply.total(now)),
        store_pause(activity.store_pause.total(now)) {}
  Nanos no_leader;
  Nanos wal_sync;
  Nanos apply;
  Nanos store_pause;
};

}  // namespace

struct RequestTimer::Method {
  std::string name;
  std::string operation;                              // the last part of the name, or the enclosed write
  bool may_wait = false;                              // takes long by design
  std::array<metrics::Histogram*, 2> execution = {};  // on failure and success
  std::array<metrics::Histogram*, 2> total = {};
  metrics::Histogram* handling = nullptr;
};

class RequestTimer::TimedReply final : public http::ReplyTarget {
 public:
  TimedReply(RequestTimer& timer, const Method& method, http::UnaryCall& call)
      : timer_(timer),
        method_(method),
        peer_(call.info.peer),
        reply_(std::move(call.reply)),
        began_(timer.clock_.monotonic()),
        before_(timer.activity_, began_) {}

  void answer(uint64_t /*call*/, http::Answer answer) override {
    finish(answer ? nullptr : &answer.error());
    reply_.send(std::move(answer));
  }
  void answer_now(uint64_t /*call*/, const http::Message& response) override {
    finish(nullptr);
    reply_.send_now(response);
  }
  void answer_part(uint64_t /*call*/, std::shared_ptr<const http::Encoded> part, bool last) override {
    if (last) finish(nullptr);
    reply_.send_part(std::move(part), last);
  }
  void mark_wait(bool waiting) override { wait_.set(waiting, timer_.clock_.monotonic()); }
  void mark_repeatable_elsewhere(uint64_t /*call*/) override { reply_.mark_repeatable_elsewhere(); }
  void describe(const std::string& user, std::string_view key) override {
    user_ = user;
    key_bytes_ = key.copy(key_.data(), key_.size());
  }
  bool wanted(uint64_t /*call*/) const override { return reply_.wanted(); }
  bool surely_wanted(uint64_t /*call*/) const override { return reply_.surely_wanted(); }
  http::Codec codec() const override { return reply_.codec(); }

 private:
  void finish(const Error* error) {
    const Nanos now = timer_.clock_.monotonic();
    const Nanos took = now - began_;
    const size_t outcome = error == nullptr ? 1 : 0;
    const auto observe = [](metrics::Histogram* histogram, Nanos time) {
      if (histogram != nullptr) histogram->observe(metrics::to_seconds(time));
    };
    observe(method_.execution.at(outcome), took - wait_.total(now));
    observe(method_.total.at(outcome), took);
    observe(method_.handling, took);
    const bool slow = took > timer_.options_.slow_from && !method_.may_wait;
    const auto dropped = slow ? timer_.log_limit_.admit(now) : std::nullopt;
    if (dropped || log_enabled(LogLevel::kDebug)) write_log(error, now, dropped);
  }

  // The member's states overlap, and include work for other requests. One of them is named as the cause if it lasted
  // for most of the wait.
  void write_log(const Error* error, Nanos now, std::optional<uint64_t> dropped) const {
    const ActivityTotals after(timer_.activity_, now);
    const Nanos took = now - began_;
    const Nanos waited = wait_.total(now);
    const auto during = [&](Nanos ActivityTotals::*state) {
      return std::clamp(after.*state - before_.*state, Nanos(0), took);
    };
    const std::array<std::pair<Nanos, const char*>, 5> causes = {
        {{during(&ActivityTotals::no_leader), "the member had no leader"},
         {during(&ActivityTotals::wal_sync), "syncing the Raft log to disk"},
         {during(&ActivityTotals::apply), "applying entries to the store"},
         {during(&ActivityTotals::store_pause), "a checkpoint of the store"},
         {waited / 2, "waiting for other members"}}};
    const char* cause = std::ranges::max_element(causes, {}, &std::pair<Nanos, const char*>::first)->second;
    log(dropped ? LogLevel::kWarn : LogLevel::kDebug, dropped ? "slow request" : "request",
        {{"method", method_.name},
         {"operation", method_.operation},
         {"key", std::string_view(key_.data(), key_bytes_)},
         {"user", user_},
         {"client", peer_->address},
         {"result", code_name(error == nullptr ? Code::kOk : error->code)},
         {"took_ms", metrics::to_millis(took)},
         {"mostly", waited > took / 2 ? cause : "executing the request and sending its response"},
         {"consensus_ms", metrics::to_millis(waited)},
         {"execute_ms", metrics::to_millis(took - waited)},
         {"no_leader_ms", metrics::to_millis(causes[0].first)},
         {"wal_sync_ms", metrics::to_millis(causes[1].first)},
         {"apply_ms", metrics::to_millis(causes[2].first)},
         {"store_pause_ms", metrics::to_millis(causes[3].first)},
         {"lines_dropped", dropped.value_or(0)}});
  }

  RequestTimer& timer_;
  const Method& method_;
  const std::shared_ptr<const http::Peer> peer_;
  http::Reply reply_;
  const Nanos began_;
  const ActivityTotals before_;
  member::Stopwatch wait_;
  std::string user_;
  std::array<char, 128> key_{};  // its beginning
  size_t key_bytes_ = 0;
};

const RequestTimer::Method* RequestTimer::add_method(const std::string& method, const char* enclosed_write) {
  const size_t slash = method.rfind('/');
  const std::string name = method.substr(slash + 1);
  Method timed{.name = method,
               .operation = enclosed_write != nullptr ? enclosed_write : name,
               .may_wait = name == "Lock" || name == "Campaign" || name == "Defragment"};
  for (size_t outcome = 0; outcome < 2; ++outcome) {
    const metrics::Label success{"success", outcome == 1 ? "true" : "false"};
    if (name == "Range") {
      timed.execution.at(outcome) = &registry_.histogram("etcd_server_range_duration_seconds",
                                                         "Time to read a range, without the wait for a read index.",
                                                         metrics::exponential_buckets(0.0001, 2, 20), {success});
    }
    if (options_.extensive) {
      timed.total.at(outcome) = &registry_.histogram(
          "etcd_server_request_duration_seconds", "Latency of unary requests, by type and outcome.",
          metrics::exponential_buckets(0.001, 2, 14), {success, {"type", timed.operation}});
    }
  }
  if (name == "Hash" || name == "HashKV") {
    timed.execution[1] = &registry_.histogram(
        name == "Hash" ? "etcd_mvcc_hash_duration_seconds" : "etcd_mvcc_hash_rev_duration_seconds",
        "Time to compute a hash that a client requested.", metrics::exponential_buckets(0.01, 2, 15));
  }
  if (options_.extensive) {
    timed.handling = &registry_.histogram(
        "grpc_server_handling_seconds", "Latency of unary calls.",
        {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10},
        {{"grpc_method", name}, {"grpc_service", method.substr(1, slash - 1)}, {"grpc_type", "unary"}});
  }
  return methods_.emplace_back(std::make_shared<const Method>(std::move(timed))).get();
}

http::UnaryHandler RequestTimer::wrap(const std::string& method, http::UnaryHandler handler) {
  std::map<int, const Method*> enclosed;
  if (method == "/conclavepb.Once/Write") {
    for (const auto& [kind, operation] : kEnclosedWrites) enclosed[kind] = add_method(method, operation);
  }
  return [this, own = add_method(method, nullptr), enclosed, handler = std::move(handler)](http::UnaryCall&& call) {
    const Method* kept = own;
    if (!enclosed.empty()) {
      const auto found = enclosed.find(static_cast<const conclavepb::WriteRequest&>(*call.request).request_case());
      if (found != enclosed.end()) kept = found->second;
    }
    const http::Reply::Deadline deadline = call.reply.deadline();
    call.reply = http::Reply(std::make_shared<TimedReply>(*this, *kept, call), 0, deadline);
    handler(std::move(call));
  };
}

http::StreamOpener RequestTimer::wrap(const std::string& method, http::StreamOpener open) {
  return [method, open = std::move(open)](http::StreamStart start) {
    if (log_enabled(LogLevel::kDebug)) log_debug("stream", {{"method", method}, {"client", start.info.peer->address}});
    return open(std::move(start));
  };
}
