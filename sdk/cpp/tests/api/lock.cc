// A lock around order processing, fenced.
#include <conclave/client.h>
#include <conclave/mutex.h>
#include <conclave/session.h>
#include <conclave/shutdown.h>

#include <iostream>
#include <string>

using namespace std::chrono_literals;

struct Database { bool update_if_newer(const std::string& order, conclave::Token fence); };

conclave::Status process(const conclave::Session& session, Database& db, const std::string& order, std::stop_token stop) {
  conclave::Mutex mutex{session, "locks/orders/" + order};
  auto lock = mutex.lock({.timeout = 30s, .stop = stop});  // ends early if stopped or if the session is lost
  if (!lock) return conclave::fail(lock.error());

  conclave::AnyStop either{stop, lock->lost()};
  for (int step = 0; step < 3; ++step) {
    if (either.token().stop_requested()) return conclave::fail(conclave::Code::kAborted, order + ": stopped or lock lost, nothing committed");
    // ... slow work that can be thrown away ...
  }
  // In your database: UPDATE orders SET state='done', fence=:t WHERE id=:id AND fence <= :t
  // That suffices only because this write depends on no read. Claim a row with the token before reading it.
  if (!db.update_if_newer(order, lock->token())) return conclave::fail(conclave::Code::kAborted, order + ": a newer holder was here");

  conclave::Txn done;  // in the coordination service: the ownership compare is added for you
  done.then(conclave::op::put("orders/" + order + "/state", "done"));
  if (auto committed = lock->commit(done); !committed) return conclave::fail(committed.error());
  return lock->unlock();  // optional: the destructor does it in the background
}

int main() try {
  conclave::ShutdownSignal shutdown;
  auto client = conclave::Client::open({.endpoints = {"http://127.0.0.1:2379"}}).or_throw();
  auto session = conclave::Session::open(client, {.ttl = 10s}).or_throw();
  Database db;
  if (auto done = process(session, db, "42", shutdown.token()); !done) std::cerr << to_string(done.error()) << '\n';
} catch (const conclave::Exception& e) { std::cerr << e.what() << '\n'; return 1; }
