// Small text helpers for IDs and lists.
#pragma once

#include <array>
#include <charconv>
#include <string>

// Lowercase and unpadded, as etcd writes IDs. A negative number gets a minus sign, as with Go's "%x".
template <class Integer>
std::string hex_text(Integer number) {
  std::array<char, 2 * sizeof(Integer) + 1> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), number, 16).ptr};
}

template <class Texts>
std::string comma_separated(const Texts& texts) {
  std::string list;
  for (const auto& text : texts) list.append(list.empty() ? "" : ",").append(text);
  return list;
}
