#include "once/identity.h"

#include <algorithm>
#include <functional>
#include <string>

namespace once {

Bytes encode(const ClientId& id) {
  Bytes encoded;
  append_integer(encoded, id.index);
  append_integer(encoded, id.random);
  return encoded;
}

std::optional<ClientId> decode_client_id(std::string_view encoded) {
  if (encoded.size() != sizeof(int64_t) + sizeof(uint64_t)) return std::nullopt;
  return ClientId{load_integer<int64_t>(as_bytes(encoded)), load_integer<uint64_t>(as_bytes(encoded), sizeof(int64_t))};
}

Status check_identity(const conclavepb::WriteIdentity& identity) {
  const auto invalid = [](const std::string& cause) { return fail(Code::kInvalidArgument, "etcdserver: " + cause); };
  if (identity.client().empty() || identity.sequence() == 0 || identity.floor() == 0) {
    return invalid("a write's identity needs a client, a sequence number and a floor; numbers start at 1");
  }
  const auto outside = [&](uint64_t number) {
    return number < identity.floor() || number - identity.floor() >= kWindow;
  };
  const auto& abandoned = identity.abandoned();
  if (outside(identity.sequence()) || std::ranges::any_of(abandoned, outside)) {
    return invalid("sequence numbers must be between the floor and " + std::to_string(kWindow - 1) + " above it");
  }
  if (std::ranges::adjacent_find(abandoned, std::greater_equal()) != abandoned.end()) {
    return invalid("the abandoned sequence numbers must ascend");
  }
  return {};
}

}  // namespace once
