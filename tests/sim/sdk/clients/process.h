// One simulated client process: the SDK's Platform on the scheduler's threads and virtual time.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "runtime/platform.h"
#include "sim/sdk/clients/renewals.h"
#include "sim/sdk/clients/scheduler.h"

namespace sim::sdk {

class Process final : public ThreadGroup, private conclave::internal::Platform {
 public:
  Process(Scheduler& scheduler, std::string name, std::uint64_t seed)
      : scheduler_(scheduler), name_(std::move(name)), dice_(seed), io_(scheduler.start_thread(*this)) {}

  // Every use of the SDK must be inside this call, or in work of one of the process's threads.
  void run_inside(const Work& work) override;

  const std::string& name() const { return name_; }
  Thread& io() { return *io_; }  // the transport's thread

  std::set<std::size_t> endpoints;  // the members that its client knows
  Renewals renewals;
  std::uint64_t unanswered = 0;  // requests that it has sent without getting a successful response
  std::uint64_t forgotten = 0;   // responses that say that its client ID is unknown
  Time once_routes_from{};       // until then, it gets status 404 from the routes of exactly-once writes
  bool cut_off = false;          // it cannot connect, and each connection that carries a message falls silent

 private:
  conclave::internal::TimePoint now() override { return conclave::internal::TimePoint(scheduler_.now()); }
  std::chrono::system_clock::time_point wall_time() override;
  std::uint64_t random() override { return dice_.next(); }
  std::string host_name() override { return name_; }
  std::int64_t process_id() override { return 1; }
  std::unique_ptr<conclave::internal::Loop> start_loop(const char* name) override;
  std::unique_ptr<conclave::internal::Executor> start_pool(const std::string& name, int threads) override;
  std::unique_ptr<conclave::internal::Firing> start_firing() override;
  void wait(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) override;

  Scheduler& scheduler_;
  const std::string name_;
  Dice dice_;
  const std::shared_ptr<Thread> io_;
};

}  // namespace sim::sdk
