// One JSON request at a simulated member. It does what server/http/http1 does between the socket and the router.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "http/json/json_parse.h"
#include "http/router/handler.h"
#include "sim/sdk/members.h"

namespace sim::sdk {

class JsonCall final : public MemberCall,
                       public http::ReplyTarget,
                       public http::PlainTarget,
                       public http::ServerStream,
                       private http::Sink,
                       public std::enable_shared_from_this<JsonCall> {
 public:
  // `woken` is set whenever pump() has something to do. It must outlive the call.
  JsonCall(RequestHead head, Respond respond, bool& woken)
      : head_(std::move(head)), respond_(std::move(respond)), any_woken_(woken) {}

  void route(const http::Router::Endpoint& endpoint) { endpoint_ = &endpoint; }
  void refuse(const Error& error) { answer(0, fail(error)); }
  void pump();                            // runs the handler, or moves a stream's messages in both directions
  void sweep(Time now, bool leaderless);  // sends heartbeats, and ends a stream that needs a leader
  void reset();                           // closes the connection
  bool over() const { return respond_ == nullptr; }

  void receive(std::string_view body, bool last) override;
  void hang_up() override;

  void answer(uint64_t call, http::Answer answer) override;
  void answer_now(uint64_t call, const http::Message& response) override;
  void answer_part(uint64_t call, std::shared_ptr<const http::Encoded> part, bool last) override;
  void answer_plain(uint64_t call, http::PlainResponse response) override;
  bool wanted(uint64_t) const override { return !over(); }

  void wake() override { woken_ = any_woken_ = true; }
  void finish(Status status) override;
  void abort(Error error) override;
  http::Codec codec() const override { return http::Codec::kJson; }

 private:
  bool full() const override { return aborted_; }
  void send(const http::Message& response) override;
  void send(const std::shared_ptr<const http::Encoded>& response) override;

  http::CallInfo info() const;
  void run_plain();
  void run_unary();
  void run_stream();
  void deliver_messages();
  void end_stream(const Status& outcome);
  void emit(int status, std::string bytes, ResponsePart::End end);

  const RequestHead head_;
  Respond respond_;  // null once the call is over
  bool& any_woken_;
  const http::Router::Endpoint* endpoint_ = nullptr;
  std::string body_;
  bool body_ended_ = false;
  bool woken_ = false;
  bool started_ = false;
  bool head_sent_ = false;

  std::unique_ptr<http::StreamHandler> handler_;
  http::json::Scanner scanner_;
  bool half_closed_ = false;
  bool aborted_ = false;
  std::optional<Status> outcome_;
  Time next_heartbeat_{};
};

}  // namespace sim::sdk
