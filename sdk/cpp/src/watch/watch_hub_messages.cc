// What the streams of watches say, and whom it is for.
#include <algorithm>
#include <utility>

#include "client/core.h"
#include "client/proxy_reply.h"
#include "codec/codec.h"
#include "watch/watch_core.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::int64_t kAllWatches = -1;  // the id in an answer to a progress request
constexpr std::chrono::seconds kHeartbeatTimeout{3};
constexpr std::size_t kMessageHeadBytesMax = 4096;  // the fields before the events

bool permanent(Code code) {
  return usual_outcome(code) == Outcome::kNeverWorks || code == Code::kNotFound || code == Code::kFailedPrecondition;
}

}  // namespace

void WatchHub::on_data(std::uint64_t id, std::string_view piece) {
  CarrierPtr carrier;
  {
    std::scoped_lock lock(mutex_);
    carrier = find(id);
    if (!carrier) return;
    // A heartbeat is an empty line. It proves the connection, but not that the watches are up to date.
    if (piece.find_first_not_of('\n') != std::string_view::npos) carrier->heard_at = BootClock::now();
    const bool announced = piece.starts_with('\n') && !carrier->confirmed && carrier->lines.partial().empty();
    if (announced && carrier->stream && carrier->stream->duplex()) duplex_.confirm(carrier->endpoint);
    if (announced || carrier->heartbeat_by != kNever) carrier->heartbeat_by = after(kHeartbeatTimeout);
  }
  core_.endpoints().heard();
  bool good = true;
  carrier->lines.add(
      piece, core_.tuning().watch_message_bytes,
      [&](std::string_view line) { good = good && (line.empty() || on_line(*carrier, line)); },
      [&](std::string_view start) { good = good && on_oversized(*carrier, start); });
  if (!good) change([&](After& after) { lose(after, id, carrier->failure); });
}

void WatchHub::on_done(std::uint64_t id, const HttpReply& reply) {
  CarrierPtr carrier;
  {
    std::scoped_lock lock(mutex_);
    carrier = find(id);
  }
  if (!carrier) return;
  if (reply.status != 0 && reply.status != kHttpOk) {
    if (on_error(*carrier, reply.status, reply.body)) return;
  } else if (reply.failure.empty() && !carrier->lines.partial().empty()) {
    if (on_error(*carrier, kHttpOk, carrier->lines.partial())) return;
  } else {
    unusable(*carrier, {.cause = reply.status == 0 ? "could not be opened" : "ended",
                        .detail = reply.failure,
                        .member_at_fault = !reply.local});
  }
  change([&](After& after) { lose(after, id, carrier->failure); });
}

// `body` is not a watch response. A permanent error ends the watches, and the stream with them.
bool WatchHub::on_error(Carrier& carrier, int status, std::string_view body) {
  const auto parsed = Json::parse(body);
  const auto from_member = parsed ? decode_error(*parsed) : std::nullopt;
  Error error = from_member ? *from_member : proxy_error(status, body);
  if (needs_login(error)) return reopen_with_valid_token(carrier, error);
  if (from_member && is_request_too_large(error)) return refuse_largest(carrier, std::move(error));
  if (!permanent(error.code)) {
    if (!from_member) return unusable(carrier, {.cause = "got an invalid response", .detail = error.message});
    return unusable(carrier, {.cause = "failed", .detail = printable_excerpt(error.message)});
  }
  error.outcome = Outcome::kNeverWorks;
  error.endpoint = core_.endpoints().url(carrier.endpoint);
  if (!from_member && error.code != Code::kInvalidArgument) core_.endpoints().bad(carrier.endpoint, error.message);
  end_all(carrier, error);
  return true;
}

bool WatchHub::unusable(Carrier& carrier, Failure failure) {
  carrier.failure = std::move(failure);
  return false;
}

bool WatchHub::needs_login(const Error& error) const { return core_.login() != nullptr && Login::concerns(error); }

bool WatchHub::reopen_with_valid_token(Carrier& carrier, const Error& why) {
  if (Login* const login = core_.login()) login->stream_broke();
  return unusable(carrier, {.cause = "is being authorized again", .detail = why.message, .member_at_fault = false});
}

// The member ends the whole stream for one oversized request, and does not say which. The other watches reopen.
bool WatchHub::refuse_largest(Carrier& carrier, Error why) {
  std::vector<std::shared_ptr<WatchCore>> asked;
  change([&](After&) {
    for (const auto& weak : carrier.watches.unconfirmed()) asked.push_back(weak.lock());
  });
  unusable(carrier, {.cause = "is being reopened without an oversized watch", .member_at_fault = false});
  if (asked.empty() || std::ranges::find(asked, nullptr) != asked.end()) return false;  // it may be gone already
  why.outcome = Outcome::kNeverWorks;
  why.endpoint = core_.endpoints().url(carrier.endpoint);
  std::ranges::max(asked, {}, &WatchCore::range_bytes)->refuse(carrier.id, why);
  return false;
}

void WatchHub::end_all(Carrier& carrier, const Error& why) {
  std::vector<StreamWatches::Weak> watches;
  change([&](After& after) {
    carrier.suspect = true;  // so that it is not kept for further watches
    watches = carrier.watches.all();
    close_if_empty(after, carrier);
  });
  for (const auto& weak : watches)
    if (const auto watch = weak.lock()) watch->refuse(carrier.id, why);
}

std::shared_ptr<WatchCore> WatchHub::watch_of(const Carrier& carrier, std::int64_t watch_id) const {
  std::scoped_lock lock(mutex_);
  return carrier.watches.find(watch_id).lock();
}

bool WatchHub::on_line(Carrier& carrier, std::string_view line) {
  const auto message = Json::parse_response(line);
  if (!message || !message->has("result") || !has_header(*message)) return on_error(carrier, kHttpOk, line);
  const Json& result = (*message)["result"];
  if (result["created"].boolean()) return on_created(carrier, result);
  if (!std::exchange(carrier.works, true)) change([this](After&) { works(); });
  const std::int64_t id = result["watch_id"].integer();
  if (result["canceled"].boolean()) return on_cancelled(carrier, result, watch_of(carrier, id));
  if (result["events"].items().empty()) {
    on_progress(carrier, result);
    return true;
  }
  core_.history().heard(header_revision(result), carrier.known, false);
  if (const auto watch = watch_of(carrier, id)) watch->on_events(carrier.id, result);
  return true;
}

// The watch ID precedes the events, so the start of a message shows which watch it is for.
bool WatchHub::on_oversized(Carrier& carrier, std::string_view start) {
  start = start.substr(0, kMessageHeadBytesMax);
  const auto head = Json::parse(std::string(start.substr(0, start.find("\"events\""))) + "\"events\":[]}}");
  if (!head || !head->has("result") || !has_header(*head))
    return unusable(carrier, {.cause = "got an invalid response", .detail = "a message exceeds the size limit"});
  if (const auto watch = watch_of(carrier, (*head)["result"]["watch_id"].integer())) watch->on_oversized(carrier.id);
  return true;
}

// The answers come in the order of the requests.
bool WatchHub::on_created(Carrier& carrier, const Json& result) {
  if (!core_.endpoints().belongs(carrier.endpoint, header_cluster(result)))
    return unusable(carrier, {.cause = "reached a member of another cluster"});
  core_.endpoints().good(carrier.endpoint);
  if (const Error refusal = decode_cancel_reason(result["cancel_reason"].text()); needs_login(refusal))
    return reopen_with_valid_token(carrier, refusal);
  const Revision revision = header_revision(result);
  core_.history().heard(revision, carrier.known, false);
  const std::int64_t id = result["watch_id"].integer();
  std::optional<StreamWatches::Weak> requested;
  std::shared_ptr<WatchCore> watch;
  bool counts = false;
  change([&](After& after) {
    requested = carrier.watches.confirm(id);
    if (!requested) return;
    watch = requested->lock();
    const auto found = seats_.find(watch.get());
    if (found == seats_.end() || found->second.asked != carrier.id) return abandon(carrier, id);
    counts = true;
    carrier.suspect = false;
    report_recovery(carrier);
    --carrier.asked;
    ++carrier.carried;
    found->second.asked = 0;
    const CarrierPtr before = find(std::exchange(found->second.carrier, carrier.id));
    const std::int64_t id_before = std::exchange(found->second.watch_id, id);
    if (before) {
      --before->carried;
      abandon(*before, id_before);
      if (before->empty()) erase(after, before->id);
    }
    if (carrier.asked == 0) check_later();
  });
  if (!requested) return unusable(carrier, {.cause = "confirmed an unknown watch"});
  carrier.confirmed = true;
  if (!counts) return true;
  if (result["canceled"].boolean()) return on_cancelled(carrier, result, watch);
  watch->on_created(carrier.id, number(revision));
  return true;
}

bool WatchHub::on_cancelled(Carrier& carrier, const Json& result, const std::shared_ptr<WatchCore>& watch) {
  change([&](After&) { carrier.watches.canceled_by_member(result["watch_id"].integer()); });
  if (!watch) return true;
  if (const std::int64_t compacted = result["compact_revision"].integer(); compacted > 0) {
    watch->on_compacted(carrier.id, compacted);
    return true;
  }
  Error error = decode_cancel_reason(result["cancel_reason"].text());
  if (!result["created"].boolean()) {
    // A new login may restore access, for example after authentication was enabled. If not, the new stream refuses.
    if (error.code == Code::kPermissionDenied || Login::concerns(error)) return reopen_with_valid_token(carrier, error);
    return unusable(carrier, {.cause = "was cancelled by the member", .detail = printable_excerpt(error.message)});
  }
  error.endpoint = core_.endpoints().url(carrier.endpoint);
  watch->refuse(carrier.id, error);
  return true;
}

// All up to the header's revision has been sent.
void WatchHub::on_progress(Carrier& carrier, const Json& result) {
  const Revision revision = header_revision(result);
  core_.history().heard(revision, carrier.known, false);
  const std::int64_t id = result["watch_id"].integer();
  std::unique_lock lock(mutex_);
  if (id == kAllWatches) carrier.progress_at = BootClock::now();
  const auto watches = id == kAllWatches ? carrier.watches.confirmed() : std::vector{carrier.watches.find(id)};
  lock.unlock();
  for (const auto& weak : watches)
    if (const auto watch = weak.lock()) watch->on_progress(carrier.id, number(revision));
}

}  // namespace conclave::inline v1::internal
