#include "conclave_c/contender.h"

#include "binding.h"
#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "handles.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

// NOLINTNEXTLINE(readability-identifier-naming): the C header declares this name.
struct conclave_contenders {
  explicit conclave_contenders(std::vector<conclave::Contender> all) : contenders(std::move(all)) {
    for (const conclave::Contender& contender : contenders) {
      const auto since = contender.since.value_or(std::chrono::system_clock::time_point()).time_since_epoch();
      views.push_back({.key = borrow(std::string_view(contender.key)),
                       .lease = number(contender.lease),
                       .token = number(contender.token),
                       .holds = contender.holds,
                       .shared = contender.shared,
                       .host = borrow(std::string_view(contender.host)),
                       .pid = contender.pid,
                       .since_ms = std::chrono::duration_cast<std::chrono::milliseconds>(since).count()});
    }
  }
  conclave_contenders(const conclave_contenders&) = delete;
  conclave_contenders& operator=(const conclave_contenders&) = delete;

  const std::vector<conclave::Contender> contenders;
  std::vector<conclave_contender> views;  // point into `contenders`
};

namespace {

// `arguments` are those of the recipe's constructor after session and name.
template <class Recipe, class... Arguments>
conclave_code list_contenders(conclave_session* session, conclave_str name, int64_t timeout_ms, conclave_stop* stop,
                              conclave_contenders** contenders, conclave_error* error, Arguments... arguments) {
  if (contenders != nullptr) *contenders = nullptr;
  return guarded({{"session", session}, {"contenders", contenders}}, error, [&]() -> Status {
    auto all = Recipe(session->session, text(name), arguments...).contenders(call_of(timeout_ms, stop));
    if (!all) return fail(std::move(all.error()));
    *contenders = new conclave_contenders(std::move(*all));
    return {};
  });
}

}  // namespace

size_t conclave_contenders_size(const conclave_contenders* contenders) {
  return contenders != nullptr ? contenders->views.size() : 0;
}
const conclave_contender* conclave_contenders_at(const conclave_contenders* contenders, size_t index) {
  return index < conclave_contenders_size(contenders) ? &contenders->views[index] : nullptr;
}
void conclave_contenders_free(conclave_contenders* contenders) { delete contenders; }

conclave_code conclave_mutex_contenders(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                        conclave_stop* stop, conclave_contenders** contenders, conclave_error* error) {
  return list_contenders<conclave::Mutex>(session, name, timeout_ms, stop, contenders, error);
}

conclave_code conclave_shared_mutex_contenders(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                               conclave_stop* stop, conclave_contenders** contenders,
                                               conclave_error* error) {
  return list_contenders<conclave::SharedMutex>(session, name, timeout_ms, stop, contenders, error);
}

conclave_code conclave_semaphore_contenders(conclave_session* session, conclave_str name, int32_t limit,
                                            int64_t timeout_ms, conclave_stop* stop, conclave_contenders** contenders,
                                            conclave_error* error) {
  return list_contenders<conclave::Semaphore>(session, name, timeout_ms, stop, contenders, error, limit);
}
