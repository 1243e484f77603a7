// The key-value calls of conclave/async.h and conclave/nonblocking.h. They need no task, because each is one request.
#include "conclave/async.h"

#include <memory>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/legacy_results.h"
#include "client/calls/prepared_txn.h"
#include "client/core.h"
#include "codec/codec.h"
#include "conclave/nonblocking.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Access;
using internal::Core;
using internal::KeySpace;
using internal::Request;
using internal::Response;

template <class T>
struct KvCall {
  Core& core;
  Result<Request> request;
  CallOptions options;
  std::function<Result<T>(Response&, const KeySpace&)> take;

  // `done` must not block.
  void start(Callback<T> done) && {
    if (core.forked()) return done(fail(Core::forked_error()));
    if (!request) return done(fail(std::move(request.error())));
    auto tracked = core.operations().track();
    core.application_calls().start(
        std::move(*request), {internal::Purpose::kApplication, internal::deadline_of(options, core.call_timeout())},
        options.stop,
        [&keys = core.keys(), take = std::move(take), done = std::move(done),
         tracked = std::make_shared<std::shared_ptr<void>>(std::move(tracked))](Result<internal::Reply> reply) {
          done(reply ? take(*reply, keys) : fail(std::move(reply.error())));
          tracked->reset();  // before the application's objects in `done`, which may end the client
        });
  }

  std::future<Result<T>> into_future() && {
    const internal::FutureResult<T> result;
    std::move(*this).start(result);
    return result.future();
  }

  void into_callback(Callback<T> done) && {
    Callback<T> deliver = internal::callback_unless_closed(core, std::move(done));
    std::move(*this).start(std::move(deliver));
  }

  void into_completion(Completion<T> done) && {
    if (auto pending = internal::PendingResult<T>::admit(core, std::move(done)))
      std::move(*this).start(std::bind_front(&internal::PendingResult<T>::complete, std::move(pending)));
  }
};

Result<std::optional<KeyValue>> take_get(Response& response, const KeySpace& keys) {
  auto found = internal::take_range(response, keys);
  if (found.kvs.empty()) return std::optional<KeyValue>();
  return std::optional<KeyValue>(std::move(found.kvs.front()));
}

KvCall<std::optional<KeyValue>> get_call(const Client& client, std::string_view key, const GetOptions& options) {
  Core& core = Access::core(client);
  const RangeOptions range{.key = std::string(key), .revision = options.revision, .serializable = options.serializable};
  return {core, range_request(core.keys(), range), options.call, take_get};
}

KvCall<RangeResult> range_call(const Client& client, const RangeOptions& options) {
  Core& core = Access::core(client);
  return {core, range_request(core.keys(), options), options.call, internal::take_range};
}

KvCall<PutResult> put_call(const Client& client, std::string_view key, std::string_view value,
                           const PutOptions& options) {
  Core& core = Access::core(client);
  return {core, put_request(core.keys(), key, value, options), options.call, internal::take_put};
}

KvCall<DeleteResult> delete_call(const Client& client, std::string_view key, const DeleteOptions& options) {
  Core& core = Access::core(client);
  return {core, delete_request(core.keys(), key, options), options.call, internal::take_delete};
}

KvCall<TxnResult> commit_call(const Client& client, const Txn& txn, const CallOptions& call) {
  Core& core = Access::core(client);
  auto prepared = internal::prepare_txn(txn, core.keys());
  return {core, std::move(prepared.request), call, prepared.take};
}

}  // namespace

void nonblocking::complete_inline(const Client& client) { Access::core(client).completions().enable_bypass(); }

std::future<Result<std::optional<KeyValue>>> get_async(const Client& client, std::string_view key, GetOptions options) {
  return get_call(client, key, options).into_future();
}

void get_async(const Client& client, std::string_view key, GetOptions options, Callback<std::optional<KeyValue>> done) {
  get_call(client, key, options).into_callback(std::move(done));
}

void nonblocking::get(const Client& client, std::string_view key, const GetOptions& options,
                      Completion<std::optional<KeyValue>> done) {
  get_call(client, key, options).into_completion(std::move(done));
}

std::future<Result<RangeResult>> range_async(const Client& client, RangeOptions options) {
  return range_call(client, options).into_future();
}

void range_async(const Client& client, RangeOptions options, Callback<RangeResult> done) {
  range_call(client, options).into_callback(std::move(done));
}

void nonblocking::range(const Client& client, const RangeOptions& options, Completion<RangeResult> done) {
  range_call(client, options).into_completion(std::move(done));
}

std::future<Result<PutResult>> put_async(const Client& client, std::string_view key, std::string_view value,
                                         PutOptions options) {
  return put_call(client, key, value, options).into_future();
}

void put_async(const Client& client, std::string_view key, std::string_view value, PutOptions options,
               Callback<PutResult> done) {
  put_call(client, key, value, options).into_callback(std::move(done));
}

void nonblocking::put(const Client& client, std::string_view key, std::string_view value, const PutOptions& options,
                      Completion<PutResult> done) {
  put_call(client, key, value, options).into_completion(std::move(done));
}

std::future<Result<DeleteResult>> remove_async(const Client& client, std::string_view key, DeleteOptions options) {
  return delete_call(client, key, options).into_future();
}

void remove_async(const Client& client, std::string_view key, DeleteOptions options, Callback<DeleteResult> done) {
  delete_call(client, key, options).into_callback(std::move(done));
}

void nonblocking::del(const Client& client, std::string_view key, const DeleteOptions& options,
                      Completion<DeleteResult> done) {
  delete_call(client, key, options).into_completion(std::move(done));
}

std::future<Result<TxnResult>> commit_async(const Client& client, const Txn& txn, CallOptions call) {
  return commit_call(client, txn, call).into_future();
}

void commit_async(const Client& client, const Txn& txn, CallOptions call, Callback<TxnResult> done) {
  commit_call(client, txn, call).into_callback(std::move(done));
}

void nonblocking::commit(const Client& client, const Txn& txn, const CallOptions& call, Completion<TxnResult> done) {
  commit_call(client, txn, call).into_completion(std::move(done));
}

}  // namespace v1
}  // namespace conclave
