// Answers that may be large are made here, on threads of their own: an io thread is to read what is small, and to move
// bytes. Each answer is made in parts of some hundred KiB, one after another for all that are under way, so that a
// short one does not wait for a long one.
//
// Memory: a part is charged to its connection (response_budget.h) until the socket has taken it. A response that is
// over budget waits without holding a thread, a reader or a concurrency slot. (A client that reads almost nothing is
// disconnected: http's kPartsProgressBytes.)
//
// Threads: any may submit. What becomes of an answer is the business of one thread of the pool at a time. Must outlive
// the server's stop(): a part that is dropped tells the pool.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "api/rpc.pb.h"
#include "base/result.h"
#include "http/router/handler.h"
#include "mvcc/mvcc.h"
#include "rpc/reads/response_budget.h"

namespace rpc {

// How an answer is made.
class LargeRead {
 public:
  virtual ~LargeRead() = default;
  // Adds the next piece. True: that was the last one.
  virtual Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) = 0;
  // Begins again, and with what is published then unless the request says otherwise. Nothing of it was sent.
  virtual void restart() = 0;
  // It is one large piece: to be begun only while there is room.
  virtual bool whole() const { return false; }
  // It replaces a stream message that was consumed: charged to the budget, but never delayed by it.
  virtual bool refills_stream() const { return false; }
  // Others have their turn after each piece, and the next one has a reader of its own: much is read, little is sent.
  virtual bool one_piece_a_turn() const { return false; }
};

class LargeReads {
 public:
  static constexpr size_t kThreads = 2;
  static constexpr size_t kInterleavedMax = 32;     // runnable multi-part responses; further ones start later
  static constexpr size_t kWaitingMax = 20'000;     // beyond: "etcdserver: too many requests"
  static constexpr size_t kPartBytes = 512 * 1024;  // from here on a part is sent

  struct Parts {
    std::function<std::unique_ptr<mvcc::Reader>()> reader;
    std::function<void(const Error&)> damaged;  // a read found damage
  };
  explicit LargeReads(Parts parts);
  ~LargeReads();
  LargeReads(const LargeReads&) = delete;
  LargeReads& operator=(const LargeReads&) = delete;

  void start();
  void stop();  // what is not done by then is answered with Unavailable, or cut off

  // May refuse with "too many requests", which means "not applied", so never submit the response of a write. Omit
  // `connection` only if the response is tiny.
  void submit(std::unique_ptr<LargeRead> read, http::Reply reply, ConnectionId connection = nullptr);
  // Sends `response` from the calling thread if the budget allows. Otherwise `read` produces it again later.
  void send_or_submit(const http::Message& response, std::unique_ptr<LargeRead> read, http::Reply reply,
                      ConnectionId connection);

  struct Stats {
    size_t waiting = 0;  // for a thread or for the budget
    size_t bytes = 0;    // being assembled or waiting for a socket
    bool busy = false;   // a response is being produced, or can be
  };
  Stats stats() const;

 private:
  class Pool;
  const std::shared_ptr<Pool> pool_;  // parts on their way know it too
};

}  // namespace rpc
