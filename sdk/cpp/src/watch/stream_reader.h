// Decodes the messages of one watch stream, and passes each to its watch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "watch/line_cutter.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

// Called by one transport thread at a time, while the client is alive.
class StreamReader {
 public:
  StreamReader(Core& core, const Carrier& carrier)
      : core_(core), hub_(watch_hub(core)), id_(carrier.id), endpoint_(carrier.endpoint), known_(carrier.known) {}

  void on_data(std::string_view piece);
  void on_done(const HttpReply& reply);

 private:
  using Verdict = std::optional<StreamFailure>;  // nothing: the stream is still usable

  bool note_bytes(std::string_view piece);  // false if the stream is closed
  Verdict on_line(std::string_view line);
  Verdict on_oversized(std::string_view start);
  Verdict on_created(const Json& result);
  Verdict on_canceled(const Json& result, const std::shared_ptr<WatchCore>& watch);
  void on_progress(const Json& result);
  Verdict on_error(int status, std::string_view body);
  StreamFailure log_in_again(const Error& why);
  StreamFailure refuse_largest(Error why);
  void refuse_all(const Error& why);
  void lose(const StreamFailure& failure);
  bool needs_login(const Error& error) const;
  std::shared_ptr<WatchCore> watch_of(std::int64_t watch_id);

  Core& core_;
  WatchHub& hub_;
  const std::uint64_t id_;
  const std::size_t endpoint_;
  const History::Known known_;
  const TimePoint opened_at_ = BootClock::now();
  LineCutter lines_;
  bool confirmed_ = false;  // a watch
  bool works_ = false;      // it has sent more than confirmations
};

}  // namespace conclave::inline v1::internal
