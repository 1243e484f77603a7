// The fault matrix's row for C: a session with a lock, through the C interface.
#include <condition_variable>
#include <mutex>
#include <optional>
#include <stdexcept>

#include "conclave_c/conclave.h"
#include "faults/fault_matrix.h"

namespace conclave::matrix {

namespace {

constexpr std::int64_t kSoonMs = 30000;

class CProbe : public Probe {
 public:
  CProbe(const std::vector<std::string>& endpoints, std::chrono::seconds ttl) {
    std::string all;
    for (const std::string& endpoint : endpoints) all += (all.empty() ? "" : ",") + endpoint;
    conclave_client_options where = CONCLAVE_CLIENT_OPTIONS_INIT;
    where.endpoints = {all.data(), all.size()};
    conclave_session_options how = CONCLAVE_SESSION_OPTIONS_INIT;
    how.ttl_s = ttl.count();
    how.timeout_ms = kSoonMs;
    conclave_error error;
    if (conclave_client_open(&where, &client_, &error) != 0 ||
        conclave_session_open(client_, &how, &session_, &error) != 0 ||
        conclave_mutex_lock(session_, CONCLAVE_STR("lock of C"), kSoonMs, nullptr, &lock_, &error) != 0)
      throw std::runtime_error(error.message);
    conclave_lock_on_lost(
        lock_, [](void* self) { static_cast<CProbe*>(self)->lost(); }, this);
  }
  ~CProbe() override {
    conclave_lock_free(lock_);
    conclave_session_free(session_);
    conclave_client_free(client_);
  }

  Seen look(Verdict expected, const Client&, Clock::time_point until) override {
    Seen seen;
    conclave_error error;
    if (expected == Verdict::kLost) {
      std::unique_lock lock(mutex_);
      if (!wake_.wait_until(lock, until, [this] { return lost_at_.has_value(); })) return seen;
      seen = {.verdict = Verdict::kLost, .at = *lost_at_};
      lock.unlock();
      if (conclave_lock_held(lock_) != 0) seen.trouble = "it is held";
      if (conclave_lock_unlock(lock_, kSoonMs, &error) != CONCLAVE_ABORTED)
        seen.trouble += "unlocking does not tell of the loss";
      return seen;
    }
    conclave_put_options put = CONCLAVE_PUT_OPTIONS_INIT;
    put.lease = conclave_session_lease(session_);
    do {  // a fault may end any single one
      put.timeout_ms = rest(until).timeout->count();
      seen.trouble = conclave_put(client_, CONCLAVE_STR("of C"), CONCLAVE_STR(""), &put, nullptr, &error) == 0
                         ? ""
                         : error.message;
    } while (!seen.trouble.empty() && Clock::now() < until);
    seen.at = Clock::now();
    if (conclave_lock_held(lock_) == 0) seen.verdict = Verdict::kLost;
    return seen;
  }

 private:
  void lost() {
    const std::scoped_lock lock(mutex_);
    lost_at_ = Clock::now();
    wake_.notify_all();
  }
  std::mutex mutex_;
  std::condition_variable wake_;
  std::optional<Clock::time_point> lost_at_;
  conclave_client* client_ = nullptr;
  conclave_session* session_ = nullptr;
  conclave_lock* lock_ = nullptr;
};

}  // namespace

std::unique_ptr<Probe> c_probe(const std::vector<std::string>& endpoints, std::chrono::seconds ttl) {
  return std::make_unique<CProbe>(endpoints, ttl);
}

}  // namespace conclave::matrix
