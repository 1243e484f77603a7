#include "results.h"

#include <utility>

#include "completion.h"
#include "conclave/client.h"

using conclave::python::complete;
using conclave::python::Rows;
using conclave::python::view;

namespace {

constexpr std::size_t kWatchBytesMax = 64 << 10;  // bounds the work of one step of an event loop

constexpr std::size_t kPackedKeysMin = 16;  // fewer keys are read faster from rows

// Returns false, and adds nothing, if a key has a NUL byte.
bool pack_keys(Rows& rows, const Rows::Numbers& summary, const conclave_kv_result* result) {
  std::string keys;
  std::string format = "=";
  std::size_t bytes = 0;
  for (std::size_t i = 0; const conclave_key_value* kv = conclave_kv_result_at(result, i); ++i) {
    if (view(kv->key).find('\0') != std::string_view::npos) return false;
    if (i > 0) keys += '\0';
    keys += view(kv->key);
    format.append(std::to_string(kv->value.size)).append("s4q");
    bytes += kv->value.size + sizeof(Rows::Numbers);
  }
  rows.bytes.reserve(rows.bytes.size() + keys.size() + format.size() + bytes);
  rows.add(summary, keys, format);
  for (std::size_t i = 0; const conclave_key_value* kv = conclave_kv_result_at(result, i); ++i) {
    const Rows::Numbers numbers{kv->create_revision, kv->mod_revision, kv->version, kv->lease};
    rows.bytes.append(view(kv->value)).append(reinterpret_cast<const char*>(numbers.data()), sizeof numbers);
  }
  return true;
}

void add_keys(Rows& rows, const conclave_kv_result* result) {
  const std::size_t size = conclave_kv_result_size(result);
  const Rows::Numbers summary{conclave_kv_result_revision(result), conclave_kv_result_count(result),
                              conclave_kv_result_more(result), static_cast<std::int64_t>(size)};
  if (size >= kPackedKeysMin && pack_keys(rows, summary, result)) return;
  rows.add(summary);
  for (std::size_t i = 0; i < size; ++i) rows.add_key(*conclave_kv_result_at(result, i));
}

void consume_batch(Rows& rows, conclave_watch_batch* batch) {
  if (const conclave_gap* gap = conclave_watch_batch_gap(batch))
    rows.add({1, gap->after, gap->resume}, {}, view(gap->reason));
  for (std::size_t i = 0; i < conclave_watch_batch_size(batch); ++i) {
    const conclave_event& event = *conclave_watch_batch_at(batch, i);
    rows.add({0, event.type, event.synthetic, event.previous != nullptr ? 1 : 0});
    rows.add_key(*event.kv);
    if (event.previous != nullptr) rows.add_key(*event.previous);
  }
  conclave_watch_batch_free(batch);
}

void store_batch(conclave_watch_batch* batch, const conclave_error* error, void* user) {
  Rows rows;
  consume_batch(rows, batch);
  complete(user, error, std::move(rows));
}

}  // namespace

void conclave_store_status(const conclave_error* error, void* user) { complete(user, error); }

void conclave_store_session(conclave_session* session, const conclave_error* error, void* user) {
  complete(user, error, {}, {session, conclave_session_free});
}

void conclave_store_lock(conclave_lock* lock, const conclave_error* error, void* user) {
  complete(user, error, {}, {lock, conclave_lock_free});
}

void conclave_store_multi_lock(conclave_multi_lock* lock, const conclave_error* error, void* user) {
  complete(user, error, {}, {lock, conclave_multi_lock_free});
}

void conclave_store_leadership(conclave_leadership* leadership, const conclave_error* error, void* user) {
  complete(user, error, {}, {leadership, conclave_leadership_free});
}

void conclave_store_claim(conclave_claim* claim, const conclave_error* error, void* user) {
  complete(user, error, {}, {claim, conclave_claim_free});
}

void conclave_store_lease(int64_t lease, int64_t ttl_s, const conclave_error* error, void* user) {
  Rows rows;
  rows.add({lease, ttl_s});
  complete(user, error, std::move(rows));
}

void conclave_store_item(conclave_item* item, const conclave_error* error, void* user) {
  Rows rows;
  if (item != nullptr) rows.add({}, {}, view(conclave_item_value(item)));
  conclave_item_free(item);
  complete(user, error, std::move(rows));
}

void conclave_store_keys(conclave_kv_result* result, const conclave_error* error, void* user) {
  Rows rows;
  add_keys(rows, result);
  complete(user, error, std::move(rows));
  conclave_kv_result_free(result);
}

void conclave_store_txn(conclave_txn_result* result, const conclave_error* error, void* user) {
  Rows rows;
  const std::size_t size = conclave_txn_result_size(result);
  rows.add(
      {conclave_txn_result_revision(result), conclave_txn_result_succeeded(result), static_cast<std::int64_t>(size)});
  for (std::size_t i = 0; i < size; ++i) add_keys(rows, conclave_txn_result_at(result, i));
  complete(user, error, std::move(rows));
  conclave_txn_result_free(result);
}

void conclave_read_watch(conclave_call* call, conclave_watch* watch) {
  if (!conclave::python::claim(call)) return;
  Rows rows;
  conclave_watch_batch* batch = nullptr;
  while (rows.size() < kWatchBytesMax && conclave_watch_next(watch, 0, nullptr, &batch, nullptr) == CONCLAVE_OK)
    consume_batch(rows, batch);
  conclave_error error{};
  if (rows.size() != 0 || conclave_watch_next_start(watch, -1, call->stop, store_batch, call->user, &error) != 0)
    complete(call->user, &error, std::move(rows));
}

void conclave_read_environment(conclave_call* call) {
  const auto options = conclave::ClientOptions::from_environment();
  if (!options) {
    conclave_error error{CONCLAVE_INVALID_ARGUMENT, static_cast<conclave_outcome>(options.error().outcome), {}};
    options.error().message.copy(error.message, sizeof error.message - 1);
    return complete(call->user, &error);
  }
  std::string endpoints;
  for (const std::string& endpoint : options->endpoints) endpoints += (endpoints.empty() ? "" : ",") + endpoint;
  Rows rows;
  rows.add({}, "endpoints", endpoints);
  rows.add({}, "key_prefix", options->key_prefix);
  rows.add({}, "ca_file", options->tls.ca_file);
  rows.add({}, "cert_file", options->tls.cert_file);
  rows.add({}, "key_file", options->tls.key_file);
  rows.add({}, "user", options->user);
  rows.add({}, "password_file", options->password_file);
  rows.add({}, "follow_members", options->follow_members ? "true" : "");
  complete(call->user, nullptr, std::move(rows));
}
