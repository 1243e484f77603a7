#include "sim/cluster_clients.h"

#include <algorithm>

#include "apply/read_txn.h"
#include "apply/shape.h"
#include "mvcc/mvcc.h"
#include "mvcc/row_hashes.h"

namespace sim {
namespace {

using history::Operation;
using history::Outcome;
using Kind = history::Request::Kind;

constexpr const char* kFrom = "k";  // the keys of these clients
constexpr const char* kTo = "l";

}  // namespace

std::optional<size_t> Clients::some_member() {
  const size_t node = cluster_.random.below(cluster_.size());
  return cluster_.is_up(node) ? std::optional(node) : std::nullopt;
}

void Clients::act() {
  give_up_the_late();
  const size_t client = cluster_.random.below(clients_.size());
  if (clients_[client].busy) {
    if (cluster_.random.below(300) == 0) give_up(client);
    return;
  }
  const auto node = some_member();
  if (!node) return;
  if (compacts && cluster_.random.below(150) == 0) return compact();
  begin(client, *node);
}

void Clients::begin(size_t client, size_t node) {
  Client& one = clients_[client];
  if (one.id == 0) one.id = next_client_++;
  Operation operation{.client = one.id, .call = cluster_.clock.monotonic()};
  choose(client, operation);
  // A member that was restarted is another one: it may have lost what it had applied.
  operation.member = node * 1'000'000 + cluster_.node(node).starts;
  const uint64_t ticket = next_ticket_++;
  waiting_[ticket] = {client, node, record_.operations.size()};
  one.busy = true;
  record_.operations.push_back(operation);
  const bool is_single = operation.compares.empty() && operation.success.size() == 1 && operation.failure.empty();
  auto& txn = waiting_[ticket].txn;
  if (!is_single || cluster_.random.below(8) == 0) txn = txn_of(operation, cluster_.random);
  // Transactions are routed by the server's own predicates, as in rpc/services/kv.cc.
  if (txn ? !apply::is_read_only(*txn) : may_write(operation)) {
    send_write(ticket, node, operation);
  } else {
    send_read(ticket, node, txn ? apply::is_serializable(*txn) : operation.serializable);
  }
}

void Clients::choose(size_t client, Operation& operation) {
  SeededRandom& random = cluster_.random;
  const auto key = [&random] { return kFrom + std::to_string(random.below(kKeys)); };
  const auto put = [&](const std::string& to) {
    const uint64_t drawn = random.below(400);
    const uint64_t padding = drawn < 40 ? mvcc::kHashedValueBytes : drawn;  // some get a stored hash
    std::string value = "v" + std::to_string(next_value_++) + std::string(padding, '.');
    return history::Request{.kind = Kind::kPut, .key = to, .value = std::move(value), .previous = random.below(4) == 0};
  };
  const std::string one = key();
  switch (random.below(17)) {
    case 0:
    case 1:
    case 2:
      operation.success = {put(one)};
      return;
    case 3:
    case 4:
      operation.success = {{.kind = Kind::kGet, .key = one}};
      return;
    case 5:
      operation.success = {{.kind = Kind::kGet, .key = kFrom, .end = kTo}};
      return;
    case 6:
      operation.success = {{.kind = Kind::kGet, .key = kFrom, .end = kTo}};
      operation.serializable = true;
      return;
    case 7:
      operation.success = {{.kind = Kind::kDelete, .key = one, .previous = random.below(2) == 0}};
      return;
    case 8: {
      const std::string other = key();
      operation.success = {put(one)};
      if (other != one) operation.success.push_back(put(other));
      operation.success.push_back({.kind = Kind::kGet, .key = one});
      return;
    }
    case 9:
      return choose_old_read(operation);
    case 10:
    case 11:
    case 12:
    case 13:
      return choose_txn(client, operation);
    default: {
      history::Compare compare{.key = one};
      const auto& seen = clients_[client].seen;
      const auto last = seen.find(one);
      if (last != seen.end() && random.below(2) == 0) {
        compare.target = history::Compare::Target::kValue;
        compare.value = last->second.value;
      } else {
        compare.number = last != seen.end() ? last->second.mod_revision : 0;
      }
      operation.compares = {compare};
      operation.success = {put(one)};
      operation.failure = {{.kind = Kind::kGet, .key = one}};
    }
  }
}

// Up to two compares of any kind, and up to two requests in each branch.
void Clients::choose_txn(size_t client, Operation& operation) {
  SeededRandom& random = cluster_.random;
  for (uint64_t left = random.below(3); left > 0; --left) {
    const std::string key = kFrom + std::to_string(random.below(kKeys));
    const auto found = clients_[client].seen.find(key);
    const history::KeyValue last = found != clients_[client].seen.end() ? found->second : history::KeyValue{};
    const int64_t numbers[] = {0, last.mod_revision, last.create_revision, last.version};  // by Target
    const uint64_t target = random.below(std::size(numbers));
    operation.compares.push_back({.key = key,
                                  .target = static_cast<history::Compare::Target>(target),
                                  .relation = static_cast<history::Compare::Relation>(random.below(4)),
                                  .number = numbers[target],
                                  .value = last.value});
  }
  if (random.below(4) == 0) return;
  const bool writes = random.below(2) == 0;
  for (auto* branch : {&operation.success, &operation.failure}) {
    const uint64_t first = random.below(kKeys);  // distinct keys: writing one twice is refused
    for (uint64_t left = random.below(3); left > 0; --left) {
      history::Request& request = branch->emplace_back();
      request.key = kFrom + std::to_string((first + left) % kKeys);
      if (writes) request.kind = static_cast<Kind>(random.below(3));
      if (request.kind == Kind::kPut) request.value = "v" + std::to_string(next_value_++);
    }
  }
  const bool has_requests = !operation.success.empty() || !operation.failure.empty();
  operation.serializable = !writes && has_requests && random.below(3) == 0;
}

// Often of the compacted revision itself: there shows what a compaction took that it had to leave.
void Clients::choose_old_read(Operation& operation) {
  SeededRandom& random = cluster_.random;
  const auto later = static_cast<uint64_t>(std::max<int64_t>(known_ - compacted_, 0));
  const int64_t revision = compacted_ + static_cast<int64_t>(random.below(2) * random.below(later + 1));
  operation.success = {{.kind = Kind::kGet, .key = kFrom, .end = kTo, .revision = revision}};
  operation.serializable = random.below(2) == 0;
}

void Clients::send_write(uint64_t ticket, size_t node, const Operation& operation) {
  Waiting& waiting = waiting_.at(ticket);
  waiting.was_parked = waiting.is_parked = cluster_.member(node).state().raft.leader == raft::kNobody;
  const auto done = [this, ticket](const Result<apply::Message>& answer) {
    if (answer) {
      answered(ticket, **answer);
    } else {
      refused(ticket, answer.error());
    }
  };
  conclavepb::Entry command;
  if (waiting.txn) {
    *command.mutable_txn() = *waiting.txn;
  } else {
    command = command_of(operation);
  }
  cluster_.member(node).propose(std::move(command), done, [wanted = waiting.wanted] { return *wanted; });
}

void Clients::look_for_leader(size_t node) {
  if (node == cluster_.size() || !cluster_.node(node).is_open()) return;
  for (auto& [ticket, waiting] : waiting_) {
    if (!waiting.is_parked || waiting.node != node) continue;
    waiting.is_parked = cluster_.member(node).state().raft.leader == raft::kNobody;
  }
}

// Its write must never happen if nobody led from the call until now.
void Clients::give_up(size_t client) {
  for (auto& [ticket, waiting] : waiting_) {
    if (waiting.client != client) continue;
    *waiting.wanted = false;
    given_up_parked_ += waiting.is_parked;
    return finish(ticket, waiting.is_parked ? Outcome::kFailed : Outcome::kUnknown);
  }
}

void Clients::send_read(uint64_t ticket, size_t node, bool serializable) {
  if (serializable) return read_now(ticket, node);
  cluster_.member(node).linearize([this, ticket, node](const Status& may) {
    if (may) {
      read_now(ticket, node);
    } else {
      refused(ticket, may.error());
    }
  });
}

void Clients::read_now(uint64_t ticket, size_t node) {
  const auto waiting = waiting_.find(ticket);
  if (waiting == waiting_.end()) return;
  const auto reader = cluster_.member(node).reader();
  if (const auto& txn = waiting->second.txn) {
    etcdserverpb::TxnResponse response;
    mvcc::ReadBudget budget;
    if (auto read = apply::read_txn(*reader, *txn, budget, &response); !read) return refused(ticket, read.error());
    return answered(ticket, response);
  }
  const etcdserverpb::RangeRequest request = range_of(record_.operations[waiting->second.operation]);
  etcdserverpb::RangeResponse response;
  if (auto read = reader->range(request, &response); !read) return refused(ticket, read.error());
  response.mutable_header()->set_revision(reader->at().revision);
  answered(ticket, response);
}

void Clients::answered(uint64_t ticket, const google::protobuf::Message& response) {
  const auto waiting = waiting_.find(ticket);
  if (waiting == waiting_.end()) return;  // given up meanwhile
  Operation& operation = record_.operations[waiting->second.operation];
  if (!record_response(response, operation)) {
    return cluster_.fault("a response does not match its request: " + response.ShortDebugString());
  }
  if (const auto& txn = waiting->second.txn) txns_.count(operation, *txn);
  known_ = std::max(known_, operation.revision);
  auto& seen = clients_[waiting->second.client].seen;
  for (size_t i = 0; i < operation.answers.size() && i < operation.taken().size(); ++i) {
    if (operation.taken()[i].revision != 0) continue;
    for (const history::KeyValue& kv : operation.answers[i].kvs) seen[kv.key] = kv;
  }
  for (const history::Request& request : operation.taken()) {
    if (request.kind != Kind::kPut) continue;
    seen[request.key] = {.key = request.key, .value = request.value, .mod_revision = operation.revision};
  }
  if (!operation.serializable) invariants_.acknowledged(operation.revision);
  ++acknowledged_;
  parked_ += waiting->second.was_parked;
  finish(ticket, Outcome::kOk);
}

void Clients::refused(uint64_t ticket, const Error& error) { finish(ticket, outcome_of(error)); }

void Clients::finish(uint64_t ticket, Outcome outcome) {
  const auto waiting = waiting_.find(ticket);
  if (waiting == waiting_.end()) return;
  Operation& operation = record_.operations[waiting->second.operation];
  operation.outcome = outcome;
  if (outcome != Outcome::kUnknown) operation.returned = cluster_.clock.monotonic();
  Client& client = clients_[waiting->second.client];
  client.busy = false;
  if (outcome == Outcome::kUnknown) client.id = 0;  // its request may still be under way: it goes on as another one
  waiting_.erase(waiting);
}

void Clients::member_down(size_t node) {
  std::vector<uint64_t> lost;
  for (const auto& [ticket, waiting] : waiting_) {
    if (waiting.node == node) lost.push_back(ticket);
  }
  for (const uint64_t ticket : lost) finish(ticket, Outcome::kUnknown);
}

void Clients::give_up_the_late() {
  std::vector<uint64_t> late;
  for (const auto& [ticket, waiting] : waiting_) {
    if (record_.operations[waiting.operation].call + kPatience > cluster_.clock.monotonic()) break;  // in their order
    late.push_back(ticket);
  }
  for (const uint64_t ticket : late) finish(ticket, Outcome::kUnknown);
}

bool Clients::learn_events() {
  std::optional<size_t> best;
  int64_t revision = 0;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.is_up(i)) continue;
    const int64_t has = cluster_.member(i).state().published.revision;
    if (best && has <= revision) continue;
    best = i;
    revision = has;
  }
  if (!best) return false;
  if (revision <= events_until_) return true;
  const auto reader = cluster_.member(*best).reader();
  const int64_t until = reader->at().revision;
  const Status read = read_events(*reader, events_until_ + 1, until, events_);
  if (!read) {
    cluster_.fault("history of member " + std::to_string(*best) + ": " + read.error().message);
    return false;
  }
  events_until_ = until;
  return true;
}

// Of what is learnt, so that nothing is lost to the checks at the end.
void Clients::compact() {
  const auto node = some_member();
  if (!node || !learn_events() || events_until_ < 10) return;
  conclavepb::Entry command;
  const int64_t revision = events_until_ - static_cast<int64_t>(cluster_.random.below(8));
  compacted_ = std::max(compacted_, revision);
  command.mutable_compaction()->set_revision(revision);
  command.mutable_compaction()->set_physical(cluster_.random.below(2) == 0);
  cluster_.member(*node).propose(std::move(command), [](const Result<apply::Message>&) {});
}

}  // namespace sim
