// The SDK's numbers, which do not mix, and what a key holds.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <type_traits>

#include "conclave/language.h"

namespace conclave {
inline namespace v1 {

namespace internal {
class Handle;   // keeps a client's threads running; held by every object made from it
struct Access;  // how the library looks into its own handles
}  // namespace internal

// A point in the history of the whole store; each write makes the next one. Zero: "not given", or the newest.
enum class Revision : std::int64_t {};
enum class LeaseId : std::int64_t {};
// A fencing token: positive, rising from holder to holder of one name, meaningless across names.
enum class Token : std::int64_t {};

constexpr std::int64_t number(Revision revision) noexcept { return static_cast<std::int64_t>(revision); }
constexpr std::int64_t number(LeaseId lease) noexcept { return static_cast<std::int64_t>(lease); }
constexpr std::int64_t number(Token token) noexcept { return static_cast<std::int64_t>(token); }

// A bool that rejects text. With a plain bool, `{.prefix = "keys/"}` would compile and select every key.
class PrefixFlag {
 public:
  constexpr PrefixFlag(bool set = false) noexcept : set_(set) {}
  PrefixFlag(std::convertible_to<const char*> auto text) = delete;  // write {.key = "keys/", .prefix = true}
  template <std::convertible_to<bool> Flag>                         // such as std::atomic<bool>
  requires std::is_class_v<Flag>
  constexpr PrefixFlag(const Flag& set) : set_(set) {}

  constexpr operator bool() const noexcept { return set_; }
  constexpr operator bool&() noexcept { return set_; }
  constexpr bool* operator&() noexcept { return &set_; }
  constexpr const bool* operator&() const noexcept { return &set_; }
  constexpr bool& operator|=(bool other) noexcept { return set_ = set_ || other; }
  constexpr bool& operator&=(bool other) noexcept { return set_ = set_ && other; }

 private:
  bool set_;
};

// Identifies the member that sent a response, and its state at that time.
struct ResponseHeader {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  Revision revision{};  // zero in responses that do not depend on the store
  std::uint64_t raft_term = 0;
  friend bool operator==(const ResponseHeader&, const ResponseHeader&) = default;
};

struct KeyValue {
  std::string key = {};  // any bytes
  std::string value = {};
  Revision create_revision{};  // when the key came into being
  Revision mod_revision{};     // its last change
  std::int64_t version = 0;    // 1 at creation, one more with each put
  LeaseId lease{};             // zero: none
  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

}  // namespace v1
}  // namespace conclave
