#include "cmd/request_timer.h"

#include <algorithm>
#include <array>
#include <optional>

#include "api/rpc.pb.h"
#include "base/code_name.h"
#include "base/log.h"

namespace {

using Nanos = std::chrono::nanoseconds;

// The key that identifies a request in the log. Values are never logged.
using KeyReader = std::string_view (*)(const http::Message&);

template <class Request>
std::string_view key_field(const http::Message& request) {
  return static_cast<const Request&>(request).key();
}

std::string_view first_txn_key(const http::Message& request) {
  const auto& txn = static_cast<const etcdserverpb::TxnRequest&>(request);
  if (txn.compare_size() > 0) return txn.compare(0).key();
  if (txn.success_size() == 0) return {};
  const etcdserverpb::RequestOp& first = txn.success(0);
  if (first.has_request_put()) return first.request_put().key();
  return first.has_request_range() ? first.request_range().key() : first.request_delete_range().key();
}

KeyReader key_reader_of(std::string_view method) {
  if (method == "Range") return key_field<etcdserverpb::RangeRequest>;
  if (method == "Put") return key_field<etcdserverpb::PutRequest>;
  if (method == "DeleteRange") return key_field<etcdserverpb::DeleteRangeRequest>;
  return method == "Txn" ? first_txn_key : nullptr;
}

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
  KeyReader key = nullptr;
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
        before_(timer.activity_, began_) {
    if (method.key != nullptr) key_bytes_ = method.key(*call.request).copy(key_.data(), key_.size());
  }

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
         {"key", std::string_view(key_.data(), key_bytes_)},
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
  std::array<char, 128> key_{};  // its beginning
  size_t key_bytes_ = 0;
};

http::UnaryHandler RequestTimer::wrap(const std::string& method, http::UnaryHandler handler) {
  const size_t slash = method.rfind('/');
  const std::string name = method.substr(slash + 1);
  Method timed{.name = method,
               .key = key_reader_of(name),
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
          metrics::exponential_buckets(0.001, 2, 14), {success, {"type", name}});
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
  const Method* kept = methods_.emplace_back(std::make_shared<const Method>(std::move(timed))).get();
  return [this, kept, handler = std::move(handler)](http::UnaryCall&& call) {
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
