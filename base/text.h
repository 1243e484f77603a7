// Small text helpers for IDs, lists and names.
#pragma once

#include <array>
#include <charconv>
#include <string>
#include <string_view>
#include <vector>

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

// Keeps empty items, so there is always at least one.
inline std::vector<std::string> split_at(char separator, std::string_view text) {
  std::vector<std::string> items;
  for (size_t begin = 0; begin <= text.size(); begin += items.back().size() + 1) {
    items.emplace_back(text.substr(begin, text.find(separator, begin) - begin));
  }
  return items;
}

inline std::string trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t first = text.find_first_not_of(kBlanks);
  if (first == std::string_view::npos) return {};
  return std::string(text.substr(first, text.find_last_not_of(kBlanks) + 1 - first));
}

inline std::string lower_case(std::string text) {
  for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}
