#include "document/secret_mask.h"

#include <algorithm>
#include <unordered_set>
#include <utility>
#include <vector>

namespace conclave::inline v1::internal::config {
namespace {

constexpr std::string_view kSecretMask = "<secret>";
constexpr std::size_t kPieceBytesMin = 3;
constexpr std::size_t kPieceBytesMax = 8;

using Pieces = std::unordered_set<std::string_view>;

bool in_word(char c) { return is_alphanumeric(c) || static_cast<unsigned char>(c) >= 0x80; }

bool is_word_boundary(std::string_view text, std::size_t at) {
  return at == 0 || at == text.size() || !in_word(text[at - 1]) || !in_word(text[at]);
}

// Long pieces may begin anywhere, so that a secret is also found if it is cut or joined to other text. Short ones are
// whole words. No piece spans what separates a name from its value.
template <class Visit>
void for_each_piece(std::string_view text, const Visit& visit) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string_view longest = text.substr(at, kPieceBytesMax);
    longest = longest.substr(0, longest.find_first_of(" \t\r\n\"':=,"));
    if (longest.size() == kPieceBytesMax) visit(at, longest);
    if (!is_word_boundary(text, at)) continue;
    for (std::size_t size = kPieceBytesMin; size <= std::min(longest.size(), kPieceBytesMax - 1); ++size) {
      if (is_word_boundary(text, at + size) && std::ranges::any_of(longest.substr(0, size), in_word))
        visit(at, longest.substr(0, size));
    }
  }
}

Pieces secret_pieces(std::string_view message, const SetContent& keys) {
  Pieces in_message;
  for_each_piece(message, [&](std::size_t /*at*/, std::string_view piece) { in_message.insert(piece); });
  Pieces secret;
  const auto add = [&](std::size_t /*at*/, std::string_view piece) {
    if (const auto found = in_message.find(piece); found != in_message.end()) secret.insert(*found);
  };
  const auto remove = [&](std::size_t /*at*/, std::string_view piece) { secret.erase(piece); };
  for (const auto& [name, sources] : keys.sources) {
    for (const Source& source : sources) {
      if (source.decrypted) for_each_piece(decode_text(source.text).value_or(source.text), add);
    }
  }
  for (const auto& [name, sources] : keys.sources) {
    for (const Source& source : sources) {
      for_each_piece(key_of(source.origin), remove);
      if (!source.decrypted && !secret.empty()) for_each_piece(source.text, remove);
    }
  }
  const MutexGuard lock(keys.field_names->mutex);
  for (const std::string& name : keys.field_names->names) for_each_piece(name, remove);
  return secret;
}

}  // namespace

std::string mask_secrets(std::string message, const SetContent& keys) {
  if (!keys.field_names) return message;
  std::vector<bool> hidden(message.size());
  const auto hide = [&](std::size_t begin, std::size_t end) {
    while (!is_word_boundary(message, begin) && !hidden[begin - 1]) --begin;
    while (!is_word_boundary(message, end) && !hidden[end]) ++end;
    for (; begin < end; ++begin) hidden[begin] = true;
  };
  const Pieces secret = secret_pieces(message, keys);
  for_each_piece(message, [&](std::size_t at, std::string_view piece) {
    if (secret.contains(piece)) hide(at, at + piece.size());
  });
  std::string masked;
  for (std::size_t at = 0; at < message.size(); ++at) {
    if (!hidden[at]) masked += message[at];
    if (hidden[at] && (at == 0 || !hidden[at - 1])) masked += kSecretMask;
  }
  return masked;
}

Error without_secrets(Error error, const SetContent& keys) {
  if (!keys.field_names) return error;
  error.message = mask_secrets(without_values(error), keys);
  auto text = std::make_shared<ErrorText>(error.message);
  if (error.text) text->origin = error.text->origin;
  error.text = std::move(text);
  return error;
}

}  // namespace conclave::inline v1::internal::config
