#include "rpc/services/watch.h"

#include <utility>

#include "base/code_name.h"
#include "rpc/access/guarded_stream.h"
#include "rpc/services/large_watch_sender.h"

namespace rpc {
namespace {

using etcdserverpb::WatchRequest;

// Everything but building large responses happens on the io thread of the connection; only the hub's wake comes from
// elsewhere, and goes straight to the front end's queue.
class WatchHandler final : public http::StreamHandler, public WatchSet {
 public:
  WatchHandler(watch::Hub& hub, WorkerPool& worker, std::shared_ptr<PieceCache> pieces,
               std::shared_ptr<http::ServerStream> stream)
      : pieces_(std::move(pieces)),
        worker_(worker),
        stream_(stream),
        watches_(hub.open([stream = std::move(stream)] { stream->wake(); })) {}
  ~WatchHandler() override { watches_->close(); }

  bool may_receive() override {
    held_back_ = watches_->crowded();
    return !held_back_;
  }

  void on_message(http::MessagePtr message) override {
    const auto& request = static_cast<const WatchRequest&>(*message);
    switch (request.request_union_case()) {
      case WatchRequest::kCreateRequest:
        return watches_->create(request.create_request());
      case WatchRequest::kCancelRequest:
        return watches_->cancel(request.cancel_request().watch_id());
      case WatchRequest::kProgressRequest:
        return watches_->progress();
      case WatchRequest::REQUEST_UNION_NOT_SET:
        return;  // as etcd: neither an answer nor an error
    }
  }

  // In the form of etcd's refusals, which Go's client compares to decide whether to log in again.
  void refuse_watch(const Error& error) override {
    watches_->refuse(std::string("rpc error: code = ") + code_name(error.code) + " desc = " + error.message);
  }

  void cancel_refused(const Check& check) override {
    watches_->cancel_where([&check](const Bytes& key, const Bytes& range_end) -> std::optional<std::string> {
      const Status permitted = check(key, range_end);
      if (permitted) return std::nullopt;
      return permitted.error().message;
    });
  }

  size_t watches() const override { return watches_->watchers(); }

  // The stream goes on: over HTTP/1.1 the body of a watch ends with its first request.
  void on_half_close() override {}
  void on_cancel() override { watches_->close(); }

  void pull(http::Sink& sink) override {
    while (!sink.full()) {
      if (large_ != nullptr) {
        if (!large_->pull(sink)) break;
        large_.reset();
        continue;
      }
      const auto response = watches_->take_small();
      if (response == nullptr) break;
      if (response->large != nullptr) {
        large_ = std::make_shared<LargeWatchSender>(worker_, stream_, encoded_delivery(response));
      } else if (response->shared) {
        sink.send(encoded(*response));
      } else {
        sink.send(response->message);
      }
    }
    if (held_back_ && !watches_->crowded()) {
      held_back_ = false;
      stream_->wake();  // takes requests again
    }
  }

 private:
  // Encoded by the first stream of this codec that gets it; the bytes live as long as the response is shared.
  std::shared_ptr<const http::Encoded> encoded(const watch::Response& response) {
    const http::Codec codec = stream_->codec();
    MutexLock lock(response.forms_mutex);
    auto& form = response.forms[static_cast<size_t>(codec)];
    if (form == nullptr) form = http::encode(codec, response.message);
    return std::static_pointer_cast<const http::Encoded>(form);
  }

  // The result keeps `response` alive, so that streams which take it later find the same pieces.
  std::shared_ptr<EncodedDelivery> encoded_delivery(const watch::ResponsePtr& response) {
    const http::Codec codec = stream_->codec();
    MutexLock lock(response->forms_mutex);
    auto& form = response->forms[static_cast<size_t>(codec)];
    if (form == nullptr) form = std::make_shared<EncodedDelivery>(*response->large, codec, pieces_);
    return {response, static_cast<EncodedDelivery*>(const_cast<void*>(form.get()))};
  }

  const std::shared_ptr<PieceCache> pieces_;
  WorkerPool& worker_;
  const std::shared_ptr<http::ServerStream> stream_;
  const std::shared_ptr<watch::Stream> watches_;
  std::shared_ptr<LargeWatchSender> large_;  // goes before everything else
  bool held_back_ = false;
};

}  // namespace

void add_watch(http::Router& router, watch::Hub& hub, const HeaderSource& header, WorkerPool& worker) {
  hub.set_header([&header](etcdserverpb::ResponseHeader* to) { header.fill(to); });
  const auto pieces = std::make_shared<PieceCache>();
  router.stream(
      {.name = "/etcdserverpb.Watch/Watch",
       .paths = {"/v3/watch"},
       .request = &WatchRequest::default_instance(),
       .open = [&hub, &worker, pieces](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
         return std::make_unique<WatchHandler>(hub, worker, pieces, std::move(start.stream));
       }});
}

}  // namespace rpc
