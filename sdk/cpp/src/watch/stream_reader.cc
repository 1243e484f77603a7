#include "watch/stream_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/calls/proxy_reply.h"
#include "client/login.h"
#include "codec/codec.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

using Actions = StreamPlan::Actions;
using WeakWatches = std::vector<StreamWatches::Weak>;

constexpr std::int64_t kAllWatches = -1;  // the ID in the response to a progress request
constexpr std::chrono::seconds kHeartbeatTimeout{3};
constexpr std::size_t kMessageHeadBytesMax = 4096;  // the fields before the events

bool permanent(Code code) {
  return usual_outcome(code) == Outcome::kNeverWorks || code == Code::kNotFound || code == Code::kFailedPrecondition;
}

}  // namespace

void StreamReader::on_data(std::string_view piece) {
  if (!note_bytes(piece)) return;
  core_.endpoints().heard();
  Verdict failure;
  lines_.add(
      piece, core_.tuning().watch_message_bytes,
      [&](std::string_view line) {
        if (!failure && !line.empty()) failure = on_line(line);
      },
      [&](std::string_view start) {
        if (!failure) failure = on_oversized(start);
      });
  if (failure) lose(*failure);
}

// A heartbeat is an empty line. It proves the connection, but not that the watches are up to date. The first one
// precedes every confirmation, which sets the timer.
bool StreamReader::note_bytes(std::string_view piece) {
  const bool announced = piece.starts_with('\n') && !confirmed_ && lines_.partial().empty();
  const bool has_message = piece.find_first_not_of('\n') != std::string_view::npos;
  return hub_.with_plan([&](StreamPlan& plan) {
    Carrier* const carrier = plan.find(id_);
    if (carrier == nullptr) return false;
    if (has_message) carrier->heard_at = BootClock::now();
    carrier->transfer_at = piece.ends_with('\n') ? TimePoint{} : carrier->heard_at;
    if (announced && carrier->stream && carrier->stream->duplex()) plan.duplex().confirm(endpoint_);
    if (announced || carrier->heartbeat_by != kNever) carrier->heartbeat_by = after(kHeartbeatTimeout);
    return true;
  });
}

void StreamReader::on_done(const HttpReply& reply) {
  if (!hub_.with_plan([this](const StreamPlan& plan) { return plan.find(id_) != nullptr; })) return;
  Verdict failure = StreamFailure{.cause = reply.status == 0 ? "could not be opened" : "ended",
                                  .detail = reply.failure,
                                  .member_at_fault = !reply.local};
  if (reply.status != 0 && reply.status != kHttpOk) {
    failure = on_error(reply.status, reply.body);
  } else if (reply.failure.empty() && !lines_.partial().empty()) {
    failure = on_error(kHttpOk, lines_.partial());
  }
  if (failure) lose(*failure);
}

void StreamReader::lose(const StreamFailure& failure) {
  hub_.change([&](StreamPlan& plan, Actions& actions) { plan.lose(actions, id_, failure); });
}

// `body` is not a watch response. A permanent error ends the watches, and the stream with them.
StreamReader::Verdict StreamReader::on_error(int status, std::string_view body) {
  const auto parsed = Json::parse(body);
  const auto from_member = parsed ? decode_error(*parsed) : std::nullopt;
  Error error = from_member ? *from_member : proxy_error(status, body);
  if (needs_login(error)) return log_in_again(error);
  if (from_member && is_request_too_large(error)) return refuse_largest(std::move(error));
  if (!permanent(error.code)) {
    if (!from_member) return StreamFailure{.cause = "got an invalid response", .detail = error.message};
    return StreamFailure{.cause = "failed", .detail = printable_excerpt(error.message)};
  }
  error.outcome = Outcome::kNeverWorks;
  error.endpoint = core_.endpoints().url(endpoint_);
  if (!from_member && error.code != Code::kInvalidArgument) core_.endpoints().bad(endpoint_, error.message);
  refuse_all(error);
  return std::nullopt;
}

bool StreamReader::needs_login(const Error& error) const { return core_.login() != nullptr && Login::concerns(error); }

StreamFailure StreamReader::log_in_again(const Error& why) {
  if (Login* const login = core_.login()) login->stream_broke();
  return {.cause = "is being authorized again", .detail = why.message, .member_at_fault = false};
}

// The member ends the whole stream for one oversized request, and does not say which. The other watches reopen.
StreamFailure StreamReader::refuse_largest(Error why) {
  const WeakWatches unconfirmed = hub_.with_plan([this](const StreamPlan& plan) {
    const Carrier* const carrier = plan.find(id_);
    return carrier != nullptr ? carrier->watches.unconfirmed() : WeakWatches();
  });
  StreamPlan::Watches asked;
  for (const auto& weak : unconfirmed) asked.push_back(weak.lock());
  if (!asked.empty() && std::ranges::find(asked, nullptr) == asked.end()) {  // otherwise it may be gone already
    why.outcome = Outcome::kNeverWorks;
    why.endpoint = core_.endpoints().url(endpoint_);
    std::ranges::max(asked, {}, &WatchCore::range_bytes)->refuse(id_, why);
  }
  return {.cause = "is being reopened without an oversized watch", .member_at_fault = false};
}

void StreamReader::refuse_all(const Error& why) {
  WeakWatches watches;
  hub_.change([&](StreamPlan& plan, Actions& actions) {
    Carrier* const carrier = plan.find(id_);
    if (carrier == nullptr) return;
    carrier->suspect = true;  // so that it is not kept for further watches
    watches = carrier->watches.all();
    plan.close_if_empty(actions, *carrier);
  });
  for (const auto& weak : watches)
    if (const auto watch = weak.lock()) watch->refuse(id_, why);
}

std::shared_ptr<WatchCore> StreamReader::watch_of(std::int64_t watch_id) {
  return hub_.with_plan([&](const StreamPlan& plan) {
    const Carrier* const carrier = plan.find(id_);
    return carrier != nullptr ? carrier->watches.find(watch_id).lock() : nullptr;
  });
}

StreamReader::Verdict StreamReader::on_line(std::string_view line) {
  const auto message = Json::parse_response(line);
  if (!message || !message->has("result") || !has_header(*message)) return on_error(kHttpOk, line);
  const Json& result = (*message)["result"];
  if (result["created"].boolean()) return on_created(result);
  if (!std::exchange(works_, true)) hub_.with_plan([](StreamPlan& plan) { plan.failures().reset(); });

  const std::int64_t watch_id = result["watch_id"].integer();
  if (result["canceled"].boolean()) return on_canceled(result, watch_of(watch_id));
  core_.history().heard(header_revision(result), known_, false);
  if (result["events"].items().empty()) {
    on_progress(result);
  } else if (const auto watch = watch_of(watch_id)) {
    watch->on_events(id_, result);
  }
  return std::nullopt;
}

// The watch ID precedes the events, so the start of a message shows which watch it is for.
StreamReader::Verdict StreamReader::on_oversized(std::string_view start) {
  start = start.substr(0, kMessageHeadBytesMax);
  const auto head = Json::parse(std::string(start.substr(0, start.find("\"events\""))) + "\"events\":[]}}");
  if (!head || !head->has("result") || !has_header(*head))
    return StreamFailure{.cause = "got an invalid response", .detail = "a message exceeds the size limit"};
  if (const auto watch = watch_of((*head)["result"]["watch_id"].integer())) watch->on_oversized(id_);
  return std::nullopt;
}

StreamReader::Verdict StreamReader::on_created(const Json& result) {
  if (!core_.endpoints().belongs(endpoint_, header_cluster(result), opened_at_))
    return StreamFailure{.cause = "reached a member of another cluster"};
  core_.endpoints().good(endpoint_);
  if (const Error refusal = decode_cancel_reason(result["cancel_reason"].text()); needs_login(refusal))
    return log_in_again(refusal);
  const Revision revision = header_revision(result);
  core_.history().heard(revision, known_, false);

  std::optional<std::shared_ptr<WatchCore>> confirmed = nullptr;
  hub_.change([&](StreamPlan& plan, Actions& actions) {
    if (Carrier* const carrier = plan.find(id_))
      confirmed = plan.confirm(actions, *carrier, result["watch_id"].integer());
  });
  if (!confirmed) return StreamFailure{.cause = "confirmed an unknown watch"};
  confirmed_ = true;
  const std::shared_ptr<WatchCore>& watch = *confirmed;
  if (!watch) return std::nullopt;
  if (result["canceled"].boolean()) return on_canceled(result, watch);
  watch->on_created(id_, number(revision));
  return std::nullopt;
}

StreamReader::Verdict StreamReader::on_canceled(const Json& result, const std::shared_ptr<WatchCore>& watch) {
  hub_.with_plan([&](const StreamPlan& plan) {
    if (Carrier* const carrier = plan.find(id_)) carrier->watches.canceled_by_member(result["watch_id"].integer());
  });
  if (!watch) return std::nullopt;
  if (const std::int64_t compacted = result["compact_revision"].integer(); compacted > 0) {
    watch->on_compacted(id_, compacted);
    return std::nullopt;
  }
  Error error = decode_cancel_reason(result["cancel_reason"].text());
  if (!result["created"].boolean()) {
    // A new login may restore access, for example after authentication was enabled. If not, the new stream refuses.
    if (error.code == Code::kPermissionDenied || Login::concerns(error)) return log_in_again(error);
    return StreamFailure{.cause = "was cancelled by the member", .detail = printable_excerpt(error.message)};
  }
  error.endpoint = core_.endpoints().url(endpoint_);
  watch->refuse(id_, error);
  return std::nullopt;
}

// Everything up to the header's revision has been sent.
void StreamReader::on_progress(const Json& result) {
  const std::int64_t watch_id = result["watch_id"].integer();
  const WeakWatches watches = hub_.with_plan([&](const StreamPlan& plan) {
    Carrier* const carrier = plan.find(id_);
    if (carrier == nullptr) return WeakWatches();
    if (watch_id != kAllWatches) return WeakWatches{carrier->watches.find(watch_id)};
    carrier->progress_at = BootClock::now();
    return carrier->watches.confirmed();
  });
  for (const auto& weak : watches)
    if (const auto watch = weak.lock()) watch->on_progress(id_, number(header_revision(result)));
}

}  // namespace conclave::inline v1::internal
