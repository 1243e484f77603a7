// The key-value calls of conclave/nonblocking.h. They need no task, because each is one request.
#include <utility>

#include "client/calls/admission.h"
#include "client/calls/drivers.h"
#include "client/calls/prepared_txn.h"
#include "codec/codec.h"
#include "conclave/nonblocking.h"

namespace conclave::inline v1 {
namespace internal {
namespace {

// `take` makes the result from the response.
template <class T, class Take>
void start_kv_call(Core& core, Result<Request> request, const CallOptions& call, Take take, Completion<T> done) {
  auto pending = PendingResult<T>::admit(core, std::move(done));
  if (!pending) return;
  if (!request) return pending->complete(fail(std::move(request.error())));
  const CallPolicy policy(Purpose::kApplication, deadline_of(call, core.call_timeout()));
  start_admitted(core, kApplicationCalls, std::move(*request), policy, call.stop,
                 [&keys = core.keys(), take = std::move(take), pending = std::move(pending),
                  tracked = core.operations().track()](Result<Reply> reply) {
                   pending->complete(reply ? Result<T>(take(*reply, keys)) : fail(std::move(reply.error())));
                 });
}

}  // namespace
}  // namespace internal

void nonblocking::complete_inline(const Client& client) {
  internal::Access::core(client).completions().enable_bypass();
}

void nonblocking::get(const Client& client, std::string_view key, const GetOptions& options,
                      Completion<std::optional<KeyValue>> done) {
  internal::Core& core = internal::Access::core(client);
  const RangeOptions range{.key = std::string(key), .revision = options.revision, .serializable = options.serializable};
  const auto take = [](internal::Response& response, const internal::KeySpace& keys) {
    auto found = internal::take_range(response, keys);
    return found.kvs.empty() ? std::nullopt : std::optional(std::move(found.kvs.front()));
  };
  internal::start_kv_call(core, range_request(core.keys(), range), options.call, take, std::move(done));
}

void nonblocking::range(const Client& client, const RangeOptions& options, Completion<RangeResult> done) {
  internal::Core& core = internal::Access::core(client);
  internal::start_kv_call(core, range_request(core.keys(), options), options.call, internal::take_range,
                          std::move(done));
}

void nonblocking::put(const Client& client, std::string_view key, std::string_view value, const PutOptions& options,
                      Completion<PutResult> done) {
  internal::Core& core = internal::Access::core(client);
  internal::start_kv_call(core, put_request(core.keys(), key, value, options), options.call, internal::take_put,
                          std::move(done));
}

void nonblocking::del(const Client& client, std::string_view key, const DeleteOptions& options,
                      Completion<DeleteResult> done) {
  internal::Core& core = internal::Access::core(client);
  internal::start_kv_call(core, delete_request(core.keys(), key, options), options.call, internal::take_delete,
                          std::move(done));
}

void nonblocking::commit(const Client& client, const Txn& txn, const CallOptions& call, Completion<TxnResult> done) {
  internal::Core& core = internal::Access::core(client);
  auto prepared = internal::prepare_txn(txn, core.keys());
  internal::start_kv_call(core, std::move(prepared.request), call, prepared.take, std::move(done));
}

}  // namespace conclave::inline v1
