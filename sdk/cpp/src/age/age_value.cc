// Encrypted values: whole files in memory, their armor, and their names.
#include <algorithm>

#include "age/age_text.h"
#include "conclave/age.h"
#include "conclave/text.h"
#include "document/text.h"

namespace conclave::inline v1 {
namespace {

constexpr std::string_view kArmorBegin = "-----BEGIN AGE ENCRYPTED FILE-----";
constexpr std::string_view kArmorEnd = "-----END AGE ENCRYPTED FILE-----";
constexpr std::size_t kArmorLineBytes = 48;  // 64 characters

// Empty unless the bytes begin as armor.
std::vector<std::string> armor_lines(std::string_view bytes) {
  std::vector<std::string> lines = internal::age::bare_lines(bytes);
  std::erase(lines, "");
  if (!lines.empty() && !internal::config::equals_ignoring_case(lines.front(), kArmorBegin)) lines.clear();
  return lines;
}

Result<std::string> binary_file(std::string_view file) {
  if (file.starts_with(internal::age::kVersionLine)) return std::string(file);
  const std::vector<std::string> lines = armor_lines(file);
  if (lines.empty()) return fail(Code::kInvalidArgument, "not an age file");
  std::string text;
  for (std::size_t i = 1; i + 1 < lines.size(); ++i) text += lines[i];
  auto bytes = base64_decode(text);
  if (!bytes || !internal::config::equals_ignoring_case(lines.back(), kArmorEnd))
    return fail(Code::kDataLoss, "the encrypted file is corrupt or truncated in its armor");
  return bytes;
}

template <class Stream>
Result<std::string> pass_through(Stream& stream, std::string_view bytes) {
  auto first = stream.write(bytes);
  if (!first) return first;
  auto last = stream.finish();
  if (!last) return last;
  return std::move(*first) + *last;
}

}  // namespace

Result<std::string> age_encrypt(std::string_view plain, const std::vector<AgeRecipient>& recipients) {
  auto writer = AgeWriter::open(recipients);
  if (!writer) return fail(writer.error());
  auto file = pass_through(*writer, plain);
  if (!file) return file;
  std::string text = std::string(kArmorBegin) + "\n";
  for (std::size_t i = 0; i < file->size(); i += kArmorLineBytes)
    text.append(base64_encode(file->substr(i, kArmorLineBytes))).append("\n");
  return text.append(kArmorEnd).append("\n");
}

Result<std::string> age_decrypt(std::string_view file, const std::vector<AgeIdentity>& identities) {
  auto bytes = binary_file(file);
  if (!bytes) return bytes;
  AgeReader reader(identities);
  return pass_through(reader, *bytes);
}

bool is_age_file(std::string_view bytes) {
  return bytes.starts_with(internal::age::kVersionLine) || !armor_lines(bytes).empty();
}

std::optional<std::string_view> name_without_age(std::string_view name) {
  constexpr std::string_view kSuffix = ".age";
  const std::size_t size = name.size() - std::min(name.size(), kSuffix.size());
  if (size == 0 || name[size - 1] == '/' || !internal::config::equals_ignoring_case(name.substr(size), kSuffix))
    return std::nullopt;
  return name.substr(0, size);
}

}  // namespace conclave::inline v1
