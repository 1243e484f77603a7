#include "conclave_c/kv.h"

#include <memory>

#include "binding.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::LeaseId;
using conclave::Revision;
using conclave::Status;

namespace {

static_assert(static_cast<int>(conclave::SortOrder::kDescend) == CONCLAVE_SORT_DESCEND);
static_assert(static_cast<int>(conclave::SortTarget::kValue) == CONCLAVE_SORT_BY_VALUE);

// Hands out an answer, or its error. `place` may be NULL.
template <class Answer>
Status hand_out(conclave::Result<Answer> answer, conclave_kv_result** place) {
  if (!answer) return fail(std::move(answer.error()));
  if (place != nullptr) *place = result_of(std::move(*answer)).release();
  return {};
}

constexpr auto kNewKvResult = [](auto response) { return result_of(std::move(response)).release(); };

}  // namespace

namespace conclave::c {

Result<RangeOptions> get_from(conclave_str key, const conclave_get_options* given) {
  auto read = options_of<conclave_get_options>(given, CONCLAVE_GET_OPTIONS_INIT, "conclave_get_options");
  if (!read) return fail(std::move(read.error()));
  return RangeOptions{.key = text(key),
                      .revision = Revision{read->revision},
                      .serializable = read->serializable != 0,
                      .call = call_of(read->timeout_ms, read->stop)};
}

Result<RangeOptions> range_from(const conclave_range_options* given) {
  auto read = options_of<conclave_range_options>(given, CONCLAVE_RANGE_OPTIONS_INIT, "conclave_range_options");
  if (!read) return fail(std::move(read.error()));
  auto order = enum_of(read->order, SortOrder::kDescend, "order");
  if (!order) return fail(std::move(order.error()));
  auto sort_by = enum_of(read->sort_by, SortTarget::kValue, "sort_by");
  if (!sort_by) return fail(std::move(sort_by.error()));
  return RangeOptions{.key = text(read->key),
                      .prefix = read->prefix != 0,
                      .range_end = text(read->range_end),
                      .limit = read->limit,
                      .revision = Revision{read->revision},
                      .order = *order,
                      .sort_by = *sort_by,
                      .serializable = read->serializable != 0,
                      .keys_only = read->keys_only != 0,
                      .count_only = read->count_only != 0,
                      .call = call_of(read->timeout_ms, read->stop)};
}

Result<PutOptions> put_from(const conclave_put_options* given) {
  auto read = options_of<conclave_put_options>(given, CONCLAVE_PUT_OPTIONS_INIT, "conclave_put_options");
  if (!read) return fail(std::move(read.error()));
  return PutOptions{.lease = LeaseId{read->lease},
                    .prev_kv = read->prev_kv != 0,
                    .ignore_value = read->ignore_value != 0,
                    .ignore_lease = read->ignore_lease != 0,
                    .call = call_of(read->timeout_ms, read->stop)};
}

Result<DeleteOptions> delete_from(const conclave_delete_options* given) {
  auto read = options_of<conclave_delete_options>(given, CONCLAVE_DELETE_OPTIONS_INIT, "conclave_delete_options");
  if (!read) return fail(std::move(read.error()));
  return DeleteOptions{.prefix = read->prefix != 0,
                       .range_end = text(read->range_end),
                       .prev_kv = read->prev_kv != 0,
                       .call = call_of(read->timeout_ms, read->stop)};
}

std::unique_ptr<conclave_kv_result> result_of(RangeResult found) {
  return std::make_unique<conclave_kv_result>(std::move(found.kvs), found.revision, found.count, found.more);
}

std::unique_ptr<conclave_kv_result> result_of(PutResult stored) {
  std::vector<KeyValue> before;
  if (stored.previous) before.push_back(std::move(*stored.previous));
  const auto count = static_cast<std::int64_t>(before.size());
  return std::make_unique<conclave_kv_result>(std::move(before), stored.revision, count, false);
}

std::unique_ptr<conclave_kv_result> result_of(DeleteResult gone) {
  return std::make_unique<conclave_kv_result>(std::move(gone.previous), gone.revision, gone.deleted, false);
}

}  // namespace conclave::c

conclave_code conclave_get(conclave_client* client, conclave_str key, const conclave_get_options* options,
                           conclave_kv_result** result, conclave_error* error) {
  if (result != nullptr) *result = nullptr;
  return guarded({{"client", client}, {"result", result}}, error, [&]() -> Status {
    auto get = get_from(key, options);
    if (!get) return fail(std::move(get.error()));
    return hand_out(client->client.range(std::move(*get)), result);
  });
}

conclave_code conclave_range(conclave_client* client, const conclave_range_options* options,
                             conclave_kv_result** result, conclave_error* error) {
  if (result != nullptr) *result = nullptr;
  return guarded({{"client", client}, {"options", options}, {"result", result}}, error, [&]() -> Status {
    auto range = range_from(options);
    if (!range) return fail(std::move(range.error()));
    return hand_out(client->client.range(std::move(*range)), result);
  });
}

conclave_code conclave_put(conclave_client* client, conclave_str key, conclave_str value,
                           const conclave_put_options* options, conclave_kv_result** result, conclave_error* error) {
  if (result != nullptr) *result = nullptr;
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto put = put_from(options);
    if (!put) return fail(std::move(put.error()));
    return hand_out(client->client.put(view(key), view(value), std::move(*put)), result);
  });
}

conclave_code conclave_delete(conclave_client* client, conclave_str key, const conclave_delete_options* options,
                              conclave_kv_result** result, conclave_error* error) {
  if (result != nullptr) *result = nullptr;
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto removal = delete_from(options);
    if (!removal) return fail(std::move(removal.error()));
    return hand_out(client->client.del(view(key), std::move(*removal)), result);
  });
}

int64_t conclave_kv_result_revision(const conclave_kv_result* result) {
  return result != nullptr ? number(result->revision) : 0;
}
int64_t conclave_kv_result_count(const conclave_kv_result* result) { return result != nullptr ? result->count : 0; }
int conclave_kv_result_more(const conclave_kv_result* result) { return result != nullptr && result->more; }
size_t conclave_kv_result_size(const conclave_kv_result* result) {
  return result != nullptr ? result->views.size() : 0;
}
const conclave_key_value* conclave_kv_result_at(const conclave_kv_result* result, size_t index) {
  return result != nullptr && index < result->views.size() ? &result->views[index] : nullptr;
}
void conclave_kv_result_free(conclave_kv_result* result) { delete result; }

conclave_code conclave_get_start(conclave_client* client, conclave_str key, const conclave_get_options* options,
                                 conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto get = get_from(key, options);
    if (!get) return fail(std::move(get.error()));
    conclave::nonblocking::range(client->client, *get, handler(done, user, kNewKvResult));
    return {};
  });
}

conclave_code conclave_range_start(conclave_client* client, const conclave_range_options* options,
                                   conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}, {"options", options}}, done, error, [&]() -> Status {
    auto range = range_from(options);
    if (!range) return fail(std::move(range.error()));
    conclave::nonblocking::range(client->client, *range, handler(done, user, kNewKvResult));
    return {};
  });
}

conclave_code conclave_put_start(conclave_client* client, conclave_str key, conclave_str value,
                                 const conclave_put_options* options, conclave_kv_done done, void* user,
                                 conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto put = put_from(options);
    if (!put) return fail(std::move(put.error()));
    conclave::nonblocking::put(client->client, view(key), view(value), *put, handler(done, user, kNewKvResult));
    return {};
  });
}

conclave_code conclave_delete_start(conclave_client* client, conclave_str key, const conclave_delete_options* options,
                                    conclave_kv_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto removal = delete_from(options);
    if (!removal) return fail(std::move(removal.error()));
    conclave::nonblocking::del(client->client, view(key), *removal, handler(done, user, kNewKvResult));
    return {};
  });
}
