// Seeded choices for the SDK's side of the simulation, which cannot include the server's SeededRandom.
#pragma once

#include <bit>
#include <cstdint>
#include <initializer_list>
#include <random>

#include "sim/sdk/history.h"

namespace sim::sdk {

// Avoids the standard distributions, whose results differ between libraries.
class Dice {
 public:
  explicit Dice(std::uint64_t seed) : engine_(seed) {}

  std::uint64_t next() { return engine_(); }
  std::uint64_t below(std::uint64_t limit) { return next() % limit; }
  bool one_in(std::uint64_t cases) { return below(cases) == 0; }
  bool percent(std::uint64_t chance) { return below(100) < chance; }

  Time between(Time low, Time high) { return low + Time(below(static_cast<std::uint64_t>((high - low).count()) + 1)); }
  // Each order of magnitude between the limits is about equally likely.
  Time spread(Time low, Time high) {
    const Time from = low * (std::int64_t{1} << below(std::bit_width(static_cast<std::uint64_t>(high / low))));
    return between(from, std::min(2 * from, high));
  }

  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[below(choices.size())];
  }

 private:
  std::mt19937_64 engine_;
};

}  // namespace sim::sdk
