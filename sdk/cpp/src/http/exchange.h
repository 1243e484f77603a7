// One request and its answer, whatever carries them: whether the request may have left, and a give-up that takes effect
// at once.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/dialer.h"
#include "http/transport.h"

namespace conclave::inline v1::internal {

class HttpExchange : public Stream, public std::enable_shared_from_this<HttpExchange> {
 public:
  // `data`: null for an answer that is wanted whole.
  HttpExchange(StreamRequest request, StreamData data, HttpDone done)
      : request_(std::move(request)), data_(std::move(data)), done_(std::move(done)) {}

  void set_header(std::string name, std::string value) { headers_.emplace_back(std::move(name), std::move(value)); }
  void refuse(HttpReply reply);  // instead of start()

  enum class After {
    kReusable,
    kClosed,     // after a whole response, or because the exchange was given up
    kDismissed,  // the member announced that it closes the connection, and did not process the request
    kFailed,     // refused, reset or closed without a whole response
    kStale,
  };
  // `finished` runs before `done`, and tells what became of the connection. kStale: it was closed while it was idle and
  // nothing has left; `done` does not run. Start again on another one.
  void start(std::shared_ptr<HttpConnection> connection, std::function<void(After)> finished);

  bool cancel() override;
  bool cancel_unsent() override;
  bool sent() const override { return phase_ == Phase::kSent; }
  bool transferring() const override;
  bool responding() const override { return responding_; }
  void finish() override;
  bool duplex() const override { return duplex_; }
  void send(std::string_view bytes) override;
  void pause() override { paused_ = true; }
  void resume() override;
  bool over() const { return over_; }

  // For the connection, one at a time.
  const StreamRequest& request() const { return request_; }
  const std::vector<std::pair<std::string, std::string>>& headers() const { return headers_; }
  bool lasting() const { return data_ != nullptr; }
  bool tail_ready() const { return tail_ready_; }
  bool paused() const { return paused_; }
  void when_resumed(std::function<void()> read_on);  // runs it once the exchange is not paused, or is cancelled
  bool leaving();     // right before the first byte. False: it was given up and must not be sent
  void on_untaken();  // what has left was thrown away: it counts as not sent
  void on_stale();
  void on_headers(int status, bool duplex = false);
  void on_body(std::string body);                                      // instead of the pieces, unless lasting()
  void on_piece(std::string_view piece);                               // may come before the headers
  void on_end(int status, std::string failure, bool reusable = true);  // status 0: see on_headers

 private:
  enum class Phase { kWaiting, kSent, kAbandoned };

  const StreamRequest request_;
  std::vector<std::pair<std::string, std::string>> headers_;
  const StreamData data_;
  HttpDone done_;
  std::function<void(After)> finished_;
  std::atomic<Phase> phase_{Phase::kWaiting};
  std::atomic<bool> over_{false};
  std::atomic<bool> tail_ready_{false};
  std::atomic<bool> responding_{false};
  std::atomic<bool> duplex_{false};
  std::atomic<bool> paused_{false};

  mutable std::mutex connection_mutex_;
  std::shared_ptr<HttpConnection> connection_;  // null before start() and after the end
  std::function<void()> read_on_;               // set while the connection waits for resume()

  std::mutex mutex_;  // held while `data_` runs
  int status_ = 0;
  std::string body_so_far_;
};

}  // namespace conclave::inline v1::internal
