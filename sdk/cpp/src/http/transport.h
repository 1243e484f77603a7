// One member's HTTP: requests answered whole, and answers that never end. The inner interface of the SDK: what stands
// behind it (dialer.h) is named in this folder only.
//
// Nothing here retries or waits. Handlers run on the transport's threads and must not block.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "codec/method.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

inline constexpr int kHttpOk = 200;

struct HttpReply {
  int status = 0;             // 0: no answer
  std::string body = {};      // of a stream: only that of a status other than 200
  bool sent = false;          // the member may have the request. False: nothing can have happened
  std::string failure = {};   // why there is no answer, or why it broke off; empty: it came whole
  bool local = false;         // a refusal by the Authorization
  bool wrong_scheme = false;  // the port refuses plain HTTP, and would do so again
};

// A request in flight. Its `done` handler runs once, unless the exchange is given up first.
class Exchange {
 public:
  virtual ~Exchange() = default;
  // Gives up and closes the connection. True: the handler will not run. False: it has run or is running.
  virtual bool cancel() = 0;
  // The same, but only if the request has not left: true means that nothing can have happened.
  virtual bool cancel_unsent() = 0;
  virtual bool sent() const = 0;
  virtual bool transferring() const = 0;  // the upload or the download is making progress
  virtual bool responding() const = 0;    // the headers of the response have arrived
};

// What a stream sends: `head` at once, and `tail` (if any) when finish() is called. The answer is read from then on.
struct StreamRequest {
  std::string path = {};
  std::string head = {};
  std::string tail = {};
  bool needs_leader = true;  // a member without a leader refuses or ends the stream instead of leaving it silent
  bool get = false;          // set by Member::get
  bool heartbeats = false;   // requests an empty line every second, which etcd does not send
  bool open_ended = false;   // the body never ends, so that send() can add to it; only where duplex() was seen
};

class Stream : public Exchange {
 public:
  virtual void finish() = 0;  // sends the tail; does nothing when there is none
  // The response says that the member reads the body as it arrives, and that no HTTP proxy is in between. Never true
  // with cpprestsdk.
  virtual bool duplex() const = 0;
  virtual void send(std::string_view bytes) = 0;  // only for an open-ended stream that is duplex()
  // Flow control: between these two, nothing more is read from the socket. Both may be called from `data`.
  virtual void pause() = 0;
  virtual void resume() = 0;
};

using HttpDone = std::function<void(HttpReply)>;
using StreamData = std::function<void(std::string_view)>;

class Member {
 public:
  virtual ~Member() = default;
  // POSTs `body`, which must not be empty. `fresh`: not on a connection that was idle for over kIdleForWritesMax, which
  // the member may have closed.
  virtual std::shared_ptr<Exchange> post(const Method& method, std::string body, bool fresh, HttpDone done) = 0;
  // A GET request without the Authorization header.
  virtual std::shared_ptr<Exchange> get(const std::string& path, HttpDone done) = 0;
  // `data` runs for each piece of a 200 answer, one at a time; `done` once at its end. A piece may still come while
  // cancel() runs.
  virtual std::shared_ptr<Stream> stream(StreamRequest request, StreamData data, HttpDone done) = 0;
  // Closes the pooled connections. Behind a load balancer, a new one may reach another member. Just after a new
  // connection has failed, it keeps those that are still open, because a member at its connection limit serves them.
  virtual void forget_idle() = 0;
  virtual std::string dns_problem() const = 0;  // empty unless the lookup of the host has failed or is overdue
};

// PEM. Empty: the system's authorities, no certificate of our own.
struct TlsTexts {
  std::string ca = {};
  std::string certificate = {};
  std::string key = {};
  friend bool operator==(const TlsTexts&, const TlsTexts&) = default;
};
Status check(const TlsTexts& texts);  // whether connections can be made with them

class TlsContextCache;
std::shared_ptr<TlsContextCache> make_tls_context_cache();

// Where requests get their Authorization header from.
class Authorization {
 public:
  struct Answer {
    std::string token = {};                           // empty: no header
    std::optional<HttpReply> refusal = std::nullopt;  // the request is not sent, and this is its answer
  };
  using Then = std::function<void(Answer)>;

  virtual ~Authorization() = default;
  // `then` runs once, perhaps at once. `lasting`: the request is a stream, and nobody can repeat it.
  virtual void get(bool lasting, Then then) = 0;
  virtual void stream_broke() = 0;  // the member may have been restarted, and tokens forgotten
};

// What a member is told of us, and asked for.
struct Credentials {
  std::function<std::shared_ptr<const TlsTexts>()> tls = nullptr;  // for each new connection; https needs it
  std::string server_name = {};                                    // in the member's certificate; empty: its host
  std::shared_ptr<Authorization> authorization = nullptr;
  std::shared_ptr<TlsContextCache> tls_context = make_tls_context_cache();  // shared by all copies
};

// This is a forked child in which no connection can be made any more, because its parent had some.
bool transport_lost();

// How a client reaches members. The simulator has its own.
class Transport {
 public:
  virtual ~Transport() = default;

  virtual std::shared_ptr<Member> member(const std::string& url, Credentials credentials) = 0;
  // This process is behind with its own network work, such as the handshakes of many clients. Silence then says nothing
  // about a member, and further connections would add to the backlog.
  virtual bool backlogged() = 0;
};

std::shared_ptr<Transport> system_transport();  // the one that CONCLAVE_TRANSPORT selects

constexpr std::chrono::milliseconds kBacklogCheck{200};
constexpr std::chrono::seconds kBacklogWaitMax{5};  // for one request

// This thread runs a handler of an exchange: what waits here for an answer waits for itself.
bool on_transport_thread();

// Scheme http or https, a host, perhaps a port, no path, query or user.
bool valid_endpoint(const std::string& url);

}  // namespace conclave::inline v1::internal
