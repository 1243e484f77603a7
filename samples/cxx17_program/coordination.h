// What this program needs from Conclave. The header includes nothing of the SDK, so C++17 code can use it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

// Thread-safe. Failures are thrown as std::exception.
class Coordination {
 public:
  // Connects to CONCLAVE_ENDPOINTS, and keeps the service registered for as long as the object exists.
  Coordination(const std::string& service, const std::string& address, std::uint16_t port);
  ~Coordination();
  Coordination(const Coordination&) = delete;
  Coordination& operator=(const Coordination&) = delete;

  // The current value of config/SERVICE/batch. It makes no request.
  int batch() const;

  // Locks `key`, passes its value (empty if there is none) to `change` on the calling thread, and stores the result.
  // Returns the stored value. If the lock is lost meanwhile, it stores nothing and throws.
  std::string update_locked(const std::string& key, const std::function<std::string(const std::string&)>& change) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};
