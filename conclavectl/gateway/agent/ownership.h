// Decides which instance has an ID or a CheckID, and which instance a request means.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "gateway/agent/record_store.h"

namespace gateway {

enum class Intent : std::uint8_t {
  kRead,
  kHeartbeat,
  kChange,  // deregisters, sets maintenance mode or adds a check
  kRemoveCheck,
  kRegister,  // may get the ID `ID@HOST` instead
  kClaim,     // needs exactly the ID and the TTL check's ID of the instance
  kRelease,   // the instance is about to be removed
};

struct Requester {
  std::string host = {};  // see CallerHosts::name_of()
  std::string user = {};
  std::string service = {};  // the parameter ?service=
  bool has_held_id = false;  // its host has run an instance with the ID, which a late request would mean
};

struct IdRequest {
  Intent intent = Intent::kRead;
  Requester from = {};
  std::string id = {};       // a CheckID for kHeartbeat and kRemoveCheck
  Definition instance = {};  // from kRegister on
  std::int64_t now_ms = 0;
};

// An instance that has the ID, the CheckID or an ID of the form `ID@HOST`.
struct Holder {
  StoredDefinition definition = {};
  bool permitted = true;  // the caller may write its record; for kRead, read it
  Record record = {};     // needed for kRegister and kClaim
};

enum class Verdict : std::uint8_t {
  kGranted,
  kQualified,  // the instance must claim `ID@HOST`
  kUnknown,
  kAmbiguous,
  kTaken,         // a live instance has the ID or the CheckID
  kRival,         // the caller's host was refused the ID, or has lost it
  kOtherReplica,  // the caller may mean a replica that is gone
};

struct Decision {
  Verdict verdict = Verdict::kGranted;
  const Holder* holder = nullptr;  // the instance that the request means, or that has taken the ID
  Definition instance = {};        // that of the request, with what it must remember of the holders
  std::vector<const Holder*> replaced = {};
  std::vector<std::pair<const Holder*, Definition>> marked = {};  // to be stored, whatever the verdict
  const Holder* replica = nullptr;  // an instance that has the ID of `holder` as `ID@HOST`
};

// A pure function. The result points into `holders`.
Decision decide(const IdRequest& request, std::span<const Holder> holders);

}  // namespace gateway
