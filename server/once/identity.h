// The identity of a write: how a client ID is encoded, which identities are valid, and the errors about them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/once.pb.h"
#include "base/bytes.h"
#include "base/result.h"

namespace once {

// The numbers of one request are less than this far above its floor.
inline constexpr uint64_t kWindow = 4096;

inline constexpr const char* kErrorUnknownClient =
    "etcdserver: unknown client ID; the outcome of its unfinished writes is unknown. Register again";
inline constexpr const char* kErrorBarred =
    "etcdserver: the write was refused or abandoned earlier; send it with a new sequence number";
inline constexpr const char* kErrorBelowFloor = "etcdserver: the sequence number is below the client's floor";
inline constexpr const char* kErrorNumberReused = "etcdserver: the sequence number was used for a different write";

struct ClientId {
  int64_t index = 0;    // of the log entry that registered the client
  uint64_t random = 0;  // distinguishes it from a client with that index in another history of the cluster
};

Bytes encode(const ClientId& id);
std::optional<ClientId> decode_client_id(std::string_view encoded);

// kInvalidArgument if a number is missing, or outside the window that begins at the floor.
Status check_identity(const conclavepb::WriteIdentity& identity);

}  // namespace once
