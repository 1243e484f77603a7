#include "sim/once/ledger.h"

#include <algorithm>
#include <set>

#include "once/identity.h"

namespace sim {
namespace {

// What an incomplete response keeps.
std::string without_values(conclavepb::WriteResponse response) {
  response.clear_repeated();
  response.clear_incomplete();
  if (response.has_response_put()) response.mutable_response_put()->clear_prev_kv();
  if (!response.has_response_txn()) return response.SerializeAsString();
  for (etcdserverpb::ResponseOp& part : *response.mutable_response_txn()->mutable_responses()) {
    if (part.has_response_put()) part.mutable_response_put()->clear_prev_kv();
    if (part.has_response_delete_range()) part.mutable_response_delete_range()->clear_prev_kvs();
    if (!part.has_response_range()) continue;
    part.mutable_response_range()->clear_kvs();
    part.mutable_response_range()->clear_count();
  }
  return response.SerializeAsString();
}

bool is_repeat_of(conclavepb::WriteResponse first, const conclavepb::WriteResponse& repeat) {
  if (repeat.incomplete()) return without_values(std::move(first)) == without_values(repeat);
  first.set_repeated(true);
  return first.SerializeAsString() == repeat.SerializeAsString();
}

}  // namespace

OnceCounts& OnceCounts::operator+=(const OnceCounts& other) {
  applied += other.applied;
  repeats += other.repeats;
  incomplete += other.incomplete;
  abandoned_applied += other.abandoned_applied;
  abandoned_unapplied += other.abandoned_unapplied;
  barred += other.barred;
  below_floor += other.below_floor;
  forgotten += other.forgotten;
  return *this;
}

OnceLedger::WriteId OnceLedger::write_of(size_t request) const {
  const conclavepb::WriteIdentity& identity = requests_.at(request).identity;
  return {identity.client(), identity.sequence()};
}

void OnceLedger::fault(const WriteId& write, const std::string& text) {
  const once::ClientId client = once::decode_client_id(write.first).value_or(once::ClientId{});
  cluster_.fault("write " + std::to_string(write.second) + " of client " + std::to_string(client.index) + ": " + text);
}

size_t OnceLedger::add_request(const conclavepb::WriteIdentity& identity, bool abandons, bool doomed) {
  requests_.push_back({.identity = identity, .abandons = abandons});
  writes_[write_of(requests_.size() - 1)].may_be_barred |= doomed;
  return requests_.size() - 1;
}

void OnceLedger::sent(size_t request) {
  Request& made = requests_.at(request);
  const Bytes& client = made.identity.client();
  made.must_fail = is_forgotten(client);
  floors_sent_[client] = std::max(floors_sent_[client], made.identity.floor());
  writes_[write_of(request)].may_be_barred |= made.abandons;
  for (const uint64_t number : made.identity.abandoned()) writes_[{client, number}].may_be_barred = true;
}

void OnceLedger::responded(size_t request, const conclavepb::WriteResponse& response) {
  const WriteId id = write_of(request);
  const bool abandons = requests_[request].abandons;
  Write& write = writes_[id];
  if (requests_[request].must_fail) return fault(id, "succeeded after its client was reported as unknown");
  if (WriteId(response.identity().client(), response.identity().sequence()) != id) {
    return fault(id, "its response has another identity");
  }
  if (response.response_case() == conclavepb::WriteResponse::RESPONSE_NOT_SET) {
    if (!abandons) fault(id, "its response is empty");
    ++counts_.abandoned_unapplied;
    write.barred = true;
    return;
  }
  if (!response.repeated()) {
    if (abandons || write.first) fault(id, "a repeat is not marked as one");
    write.first = response;
    write.first_request = request;
    return;
  }
  ++(abandons ? counts_.abandoned_applied : counts_.repeats);
  counts_.incomplete += response.incomplete();
  if (write.stored && write.stored->SerializeAsString() != response.SerializeAsString()) {
    fault(id, "two repeats differ: " + write.stored->ShortDebugString() + " and " + response.ShortDebugString());
  }
  write.stored = response;
}

bool OnceLedger::failed(size_t request, const Error& error, int64_t revision) {
  const WriteId id = write_of(request);
  Write& write = writes_[id];
  if (error.message == once::kErrorUnknownClient) {
    if (!evicts_) fault(id, "its client was forgotten, although the table has room");
    ++counts_.forgotten;
    int64_t& bound = forgotten_at_.try_emplace(id.first, revision).first->second;
    bound = std::min(bound, revision);
    return true;
  }
  if (error.message == once::kErrorBelowFloor) {
    if (floors_sent_[id.first] <= id.second) fault(id, "is said to be below a floor that no request had");
    ++counts_.below_floor;
    return true;
  }
  if (error.message == once::kErrorBarred || error.code == Code::kNotFound) {
    if (!write.may_be_barred) fault(id, "was refused without a reason: " + error.message);
    counts_.barred += error.message == once::kErrorBarred;
    write.barred = true;
    return true;
  }
  if (error.code == Code::kInvalidArgument) fault(id, error.message);
  return false;
}

// Each number is applied at most once, and not after a request that listed it or passed it with its floor.
std::map<OnceLedger::WriteId, OnceLedger::Application> OnceLedger::check_order(const history::Events& events) {
  std::map<WriteId, Application> applied;
  std::map<Bytes, uint64_t> floors;
  std::set<WriteId> listed;
  for (const auto& [revision, all] : events) {
    for (const history::Event& event : all) {
      if (!event.kv.key.starts_with(kMarkers)) continue;
      const size_t request = std::stoul(event.kv.value);
      const WriteId id = write_of(request);
      const std::string when = "was applied at revision " + std::to_string(revision);
      const auto [earlier, is_first] = applied.try_emplace(id, Application{request, revision});
      if (!is_first) fault(id, when + " and at " + std::to_string(earlier->second.revision));
      if (id.second < floors[id.first]) fault(id, when + ", after a write with a higher floor");
      if (listed.contains(id)) fault(id, when + ", after a write that listed it as abandoned");
      const auto forgotten = forgotten_at_.find(id.first);
      if (forgotten != forgotten_at_.end() && revision > forgotten->second) {
        fault(id, when + ", after its client was reported as unknown");
      }
      const conclavepb::WriteIdentity& identity = requests_[request].identity;
      floors[id.first] = std::max(floors[id.first], identity.floor());
      for (const uint64_t number : identity.abandoned()) listed.emplace(id.first, number);
    }
  }
  return applied;
}

void OnceLedger::check_write(const WriteId& id, const Write& write, const Application* applied) {
  if (applied == nullptr) {
    if (write.first || write.stored) fault(id, "was acknowledged, but not applied");
    return;
  }
  ++counts_.applied;
  const std::string when = "was applied at revision " + std::to_string(applied->revision);
  if (write.barred) fault(id, when + ", but a response said that it never is");
  for (const auto* response : {&write.first, &write.stored}) {
    if (*response && (*response)->header().revision() != applied->revision) {
      fault(id, when + ", but a response is " + (*response)->ShortDebugString());
    }
  }
  if (write.first && write.first_request != applied->request) fault(id, "a repeat is not marked as one");
  if (write.first && write.stored && !is_repeat_of(*write.first, *write.stored)) {
    fault(id, "returned " + write.first->ShortDebugString() + ", but its repeat " + write.stored->ShortDebugString());
  }
}

void OnceLedger::check(const history::Events& events) {
  const auto applied = check_order(events);
  for (const auto& [id, write] : writes_) {
    const auto found = applied.find(id);
    check_write(id, write, found == applied.end() ? nullptr : &found->second);
  }
}

}  // namespace sim
