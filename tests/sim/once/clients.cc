#include "sim/once/clients.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "apply/build_test.h"
#include "once/client.h"
#include "once/entries_test.h"

namespace sim {
namespace {

constexpr int64_t kMissingLease = -57;

// Each request writes its own number, so the history shows which copy of a write was applied. The state machine
// recognizes a repeat by its identity and checksum, which are the same.
void mark_with_request(conclavepb::Entry& command, size_t request) {
  const auto mark = [request](etcdserverpb::PutRequest& put) { put.set_value(std::to_string(request) + put.value()); };
  if (command.has_put()) return mark(*command.mutable_put());
  mark(*command.mutable_txn()->mutable_success(0)->mutable_request_put());
  mark(*command.mutable_txn()->mutable_failure(0)->mutable_request_put());
}

}  // namespace

std::optional<size_t> OnceClients::some_member() {
  const size_t node = cluster_.random.below(cluster_.size());
  return cluster_.is_up(node) ? std::optional(node) : std::nullopt;
}

void OnceClients::act() {
  SeededRandom& random = cluster_.random;
  if (!late_.empty() && random.below(10) == 0) return send_late_copy();
  const size_t client = random.below(kClients);
  if (random.below(300) == 0) clients_[client] = {};  // its process restarts
  if (clients_[client].id.empty()) {
    if (random.below(3) == 0) register_client(client);
  } else if (random.below(kOpenMax) >= clients_[client].open.size()) {
    begin_write(client);
  } else {
    continue_write(client);
  }
}

void OnceClients::register_client(size_t client) {
  const auto node = some_member();
  if (!node) return;
  const auto done = [this, client](const Result<apply::Message>& response) {
    if (!response || !clients_[client].id.empty()) return;
    clients_[client].id = dynamic_cast<const conclavepb::RegisterResponse&>(**response).client();
  };
  cluster_.member(*node).propose(once::test::change_of_clients(conclavepb::ClientChange::REGISTER), done);
}

OnceClients::Open OnceClients::choose_write(size_t client) {
  namespace build = apply::build;
  SeededRandom& random = cluster_.random;
  const size_t padding = random.below(12) == 0 ? once::kStoredValueBytesMax - random.below(200) : random.below(40);
  auto marker = build::put(OnceLedger::kMarkers + std::to_string(client), std::string(padding, '.'));
  marker.set_prev_kv(random.below(2) == 0);
  const bool doomed = random.below(15) == 0;
  if (doomed) marker.set_lease(kMissingLease);
  Open write{.command = {}, .doomed = doomed};
  write.command.set_request_checksum(static_cast<uint32_t>(random.next()));
  if (random.below(2) == 0) {
    *write.command.mutable_put() = marker;
    return write;
  }
  // Every application changes the branch that the next one takes.
  const std::string toggle = std::string(kPrefix) + "toggle";
  *write.command.mutable_txn() =
      build::txn({build::version_is(toggle, etcdserverpb::Compare::EQUAL, 0)},
                 {build::op(marker), build::op(build::put(toggle)), build::op(build::range(kPrefix, "once0"))},
                 {build::op(marker), build::op(build::erase(toggle, "", true))});
  return write;
}

void OnceClients::begin_write(size_t client) {
  const uint64_t sequence = clients_[client].next_sequence++;
  clients_[client].open[sequence] = choose_write(client);
  if (late_.size() < kLateMax && cluster_.random.below(3) == 0) {
    late_.push_back(request_for(client, sequence, false));
    if (cluster_.random.below(2) == 0) return;  // the only copy so far is delayed
  }
  send(request_for(client, sequence, false));
}

void OnceClients::continue_write(size_t client) {
  SeededRandom& random = cluster_.random;
  auto& open = clients_[client].open;
  const auto write = std::next(open.begin(), static_cast<ptrdiff_t>(random.below(open.size())));
  if (!write->second.given_up) {
    write->second.given_up = random.below(3) == 0;  // only later requests report that
    if (!write->second.given_up) send(request_for(client, write->first, false));
  } else if (random.below(4) == 0) {
    open.erase(write);  // the floor may pass it; until then it can still be applied
  } else {
    send(request_for(client, write->first, true));
  }
}

OnceClients::Request OnceClients::request_for(size_t client, uint64_t sequence, bool abandons) {
  const Client& sender = clients_[client];
  auto identity = once::test::identity(sender.id, sequence, sender.open.begin()->first);
  for (const auto& [number, write] : sender.open) {
    if (write.given_up && number != sequence) identity.add_abandoned(number);
  }
  const Open& write = sender.open.at(sequence);
  const size_t number = ledger_.add_request(identity, abandons, write.doomed);
  if (abandons) return {client, number, once::test::abandonment(identity)};
  Request request{client, number, once::test::identified(identity, write.command)};
  mark_with_request(request.command, number);
  return request;
}

void OnceClients::send(Request request) {
  const auto node = some_member();
  if (!node) return;
  const bool reaches_client = cluster_.random.below(5) != 0;  // the ledger sees the other responses too
  const auto done = [this, node = *node, reaches_client, client = request.client, number = request.number,
                     identity = request.command.identity()](const Result<apply::Message>& response) {
    if (response) {
      ledger_.responded(number, dynamic_cast<const conclavepb::WriteResponse&>(**response));
    } else {
      const int64_t revision = cluster_.is_up(node) ? cluster_.member(node).revision() : INT64_MAX;
      if (!ledger_.failed(number, response.error(), revision)) return;
    }
    Client& sender = clients_[client];
    if (!reaches_client || sender.id != identity.client()) return;
    sender.open.erase(identity.sequence());
    if (ledger_.is_forgotten(sender.id)) sender = {};
  };
  ledger_.sent(request.number);
  cluster_.member(*node).propose(std::move(request.command), done);
}

void OnceClients::send_late_copy() {
  std::swap(late_[cluster_.random.below(late_.size())], late_.back());
  Request request = std::move(late_.back());
  late_.pop_back();
  send(std::move(request));
}

bool OnceClients::settle() {
  while (!late_.empty()) send_late_copy();
  if (std::ranges::all_of(clients_, [](const Client& client) { return client.open.empty(); })) return true;
  if (cluster_.clock.monotonic() < next_round_) return false;
  next_round_ = cluster_.clock.monotonic() + std::chrono::milliseconds(50);
  for (size_t client = 0; client < kClients; ++client) {
    const auto& open = clients_[client].open;
    if (!open.empty()) send(request_for(client, open.begin()->first, true));
  }
  return false;
}

}  // namespace sim
