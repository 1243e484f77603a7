// Jobs for whoever has time: any number of programs push, any number work, and each job goes to one of them.
//
//   work_queue push JOB...       endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
//   work_queue work [JOBS]       JOBS: how many (default: until stopped)
//
// A job stays in the queue until it is completed, so another worker gets it if this one is stopped or killed.
#include <conclave/conclave.h>

#include <chrono>
#include <condition_variable>
#include <iostream>
#include <limits>
#include <mutex>
#include <string>

using namespace std::chrono_literals;

namespace {

// Told to stop before it had a job.
bool gave_up(const conclave::Error& error) {
  return error.code == conclave::Code::kCancelled && error.outcome == conclave::Outcome::kNothingHappened;
}

// Waits, unless it is told to stop: false then.
bool work_for(std::chrono::milliseconds time, std::stop_token stop) {
  std::mutex mutex;
  std::condition_variable_any wake;
  std::unique_lock lock{mutex};
  return !wake.wait_for(lock, stop, time, [&] { return stop.stop_requested(); });
}

conclave::Status work(const conclave::Client& client, const conclave::Queue& jobs, long count, std::stop_token stop) {
  const auto session = conclave::Session::open(client, {.reopen = true}).or_throw();
  const conclave::Counter started{client, "jobs/started"};
  for (long done = 0; done < count;) {
    auto job = jobs.claim(session, {.stop = stop, .max_hold = 1min});  // waits for one
    if (!job && gave_up(job.error())) return {};
    if (!job) return conclave::fail(job.error());
    auto run = started.add(1);  // of all workers
    if (!run) return conclave::fail(run.error());
    if (!work_for(100ms, stop)) return job->release();
    conclave::Txn result;
    result.then(conclave::op::put("jobs/results/" + job->value(), "run " + std::to_string(*run)));
    auto completed = job->complete(result);
    if (!completed && completed.error().code == conclave::Code::kAborted) continue;  // the job has returned
    if (!completed) return conclave::fail(completed.error());
    std::cout << job->value() << ": done in run " << *run << std::endl;
    ++done;
  }
  return {};
}

}  // namespace

int main(int argc, char** argv) try {
  conclave::ShutdownSignal shutdown;  // first: SIGINT and SIGTERM become a stop token
  const std::string what = argc > 1 ? argv[1] : "";
  const bool pushes = what == "push" && argc > 2;
  if (!pushes && (what != "work" || argc > 3)) {
    std::cerr << "usage: work_queue push JOB... | work [JOBS]\n";
    return 2;
  }
  auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const conclave::Queue jobs{client, "jobs/waiting"};
  if (pushes) {
    for (int i = 2; i < argc; ++i) jobs.push(argv[i]).or_throw();
    return 0;
  }
  const long count = argc > 2 ? std::stol(argv[2]) : std::numeric_limits<long>::max();
  if (auto done = work(client, jobs, count, shutdown.token()); !done) {
    std::cerr << to_string(done.error()) << '\n';
    return 1;
  }
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
