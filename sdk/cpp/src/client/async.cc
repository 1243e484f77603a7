#include "conclave/async.h"

#include <utility>

#include "client/async_calls.h"
#include "client/core.h"
#include "client/prepared_txn.h"
#include "codec/codec.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Access;
using internal::AsyncCalls;
using internal::Core;
using internal::Effect;
using internal::Json;
using internal::KeySpace;

// How a result leaves: into a future, at once, or to the callback threads.
template <class T>
struct Promised {
  std::shared_ptr<std::promise<Result<T>>> promise = std::make_shared<std::promise<Result<T>>>();
  void operator()(Result<T> result) const { promise->set_value(std::move(result)); }
};

template <class T>
Callback<T> on_callback_thread(const std::shared_ptr<Core>& core, Callback<T> done) {
  if (core->forked()) return [](const Result<T>&) {};
  return [weak = std::weak_ptr<AsyncCalls>(AsyncCalls::of(core)), done = std::move(done)](Result<T> result) {
    const auto calls = weak.lock();
    if (calls && done) calls->call_back([done, result = std::move(result)] { done(result); });
  };
}

struct Call {
  const char* path;
  Effect effect;
  Result<Json> body;
};

template <class T, class Decoded>
void start(const std::shared_ptr<Core>& core, Call call, const CallOptions& options,
           Decoded (*decode)(const Json&, const KeySpace&), Callback<T> done) {
  if (core->forked()) return done(fail(Core::forked_error()));
  if (!call.body) return done(fail(std::move(call.body.error())));
  AsyncCalls::of(core)->start(core,
                              {.path = call.path,
                               .body = call.body->dump(),
                               .effect = call.effect,
                               .deadline = internal::deadline_of(options, core->call_timeout())},
                              options.stop, [core, decode, done = std::move(done)](Result<internal::Reply> reply) {
                                if (!reply) return done(fail(std::move(reply.error())));
                                done(decode(reply->json, core->keys()));
                              });
}

Result<std::optional<KeyValue>> decode_get(const Json& answer, const KeySpace& keys) {
  auto found = internal::decode_range(answer, keys);
  if (found.kvs.empty()) return std::optional<KeyValue>();
  return std::optional<KeyValue>(std::move(found.kvs.front()));
}

void start_get(const std::shared_ptr<Core>& core, std::string_view key, const GetOptions& options,
               Callback<std::optional<KeyValue>> done) {
  auto body = internal::encode_range(
      {.key = std::string(key), .revision = options.revision, .serializable = options.serializable}, core->keys());
  start(core, {internal::path::kRange, Effect::kNone, std::move(body)}, options.call, &decode_get, std::move(done));
}

void start_range(const std::shared_ptr<Core>& core, const RangeOptions& options, Callback<RangeResult> done) {
  start(core, {internal::path::kRange, Effect::kNone, internal::encode_range(options, core->keys())}, options.call,
        &internal::decode_range, std::move(done));
}

void start_put(const std::shared_ptr<Core>& core, std::string_view key, std::string_view value,
               const PutOptions& options, Callback<PutResult> done) {
  start(core, {internal::path::kPut, Effect::kOnce, internal::encode_put(key, value, options, core->keys())},
        options.call, &internal::decode_put, std::move(done));
}

void start_remove(const std::shared_ptr<Core>& core, std::string_view key, const DeleteOptions& options,
                  Callback<DeleteResult> done) {
  start(core, {internal::path::kDelete, Effect::kOnce, internal::encode_delete(key, options, core->keys())},
        options.call, &internal::decode_delete, std::move(done));
}

void start_commit(const std::shared_ptr<Core>& core, const Txn& txn, const CallOptions& call,
                  Callback<TxnResult> done) {
  auto prepared = internal::prepare_txn(txn, core->keys());
  start(core, {internal::path::kTxn, Effect::kOnce, std::move(prepared.body)}, call, prepared.decode, std::move(done));
}

}  // namespace

std::future<Result<std::optional<KeyValue>>> get_async(const Client& client, std::string_view key, GetOptions options) {
  const Promised<std::optional<KeyValue>> answer;
  start_get(Access::handle(client)->core(), key, options, answer);
  return answer.promise->get_future();
}

void get_async(const Client& client, std::string_view key, GetOptions options, Callback<std::optional<KeyValue>> done) {
  const auto& core = Access::handle(client)->core();
  start_get(core, key, options, on_callback_thread(core, std::move(done)));
}

std::future<Result<RangeResult>> range_async(const Client& client, RangeOptions options) {
  const Promised<RangeResult> answer;
  start_range(Access::handle(client)->core(), options, answer);
  return answer.promise->get_future();
}

void range_async(const Client& client, RangeOptions options, Callback<RangeResult> done) {
  const auto& core = Access::handle(client)->core();
  start_range(core, options, on_callback_thread(core, std::move(done)));
}

std::future<Result<PutResult>> put_async(const Client& client, std::string_view key, std::string_view value,
                                         PutOptions options) {
  const Promised<PutResult> answer;
  start_put(Access::handle(client)->core(), key, value, options, answer);
  return answer.promise->get_future();
}

void put_async(const Client& client, std::string_view key, std::string_view value, PutOptions options,
               Callback<PutResult> done) {
  const auto& core = Access::handle(client)->core();
  start_put(core, key, value, options, on_callback_thread(core, std::move(done)));
}

std::future<Result<DeleteResult>> remove_async(const Client& client, std::string_view key, DeleteOptions options) {
  const Promised<DeleteResult> answer;
  start_remove(Access::handle(client)->core(), key, options, answer);
  return answer.promise->get_future();
}

void remove_async(const Client& client, std::string_view key, DeleteOptions options, Callback<DeleteResult> done) {
  const auto& core = Access::handle(client)->core();
  start_remove(core, key, options, on_callback_thread(core, std::move(done)));
}

std::future<Result<TxnResult>> commit_async(const Client& client, const Txn& txn, CallOptions call) {
  const Promised<TxnResult> answer;
  start_commit(Access::handle(client)->core(), txn, call, answer);
  return answer.promise->get_future();
}

void commit_async(const Client& client, const Txn& txn, CallOptions call, Callback<TxnResult> done) {
  const auto& core = Access::handle(client)->core();
  start_commit(core, txn, call, on_callback_thread(core, std::move(done)));
}

}  // namespace v1
}  // namespace conclave
