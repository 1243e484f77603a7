#include "ctl/backup/origin.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr std::string_view kOriginSuffix = ".origin";
constexpr std::size_t kLabelBytesMax = 104;  // with the longest job and backup names, a file name is below 255 bytes

bool is_label_letter(char letter) {
  return std::string_view("abcdefghijklmnopqrstuvwxyz0123456789-_.").find(letter) != std::string_view::npos;
}

}  // namespace

bool is_origin_label(const std::string& text) {
  return !text.empty() && text.size() <= kLabelBytesMax && std::ranges::all_of(text, is_label_letter);
}

std::string host_label() {
  std::array<char, kLabelBytesMax + 1> host{};
  ::gethostname(host.data(), kLabelBytesMax);
  std::string label = lower_case(host.data());
  std::ranges::replace_if(label, std::not_fn(is_label_letter), '-');
  return label.empty() ? "unknown" : label;
}

std::string origin_file(const StoredBackup& backup) {
  return backup.name.text() + "_" + backup.origin + std::string(kOriginSuffix);
}

void Listing::add(const std::string& file, const std::function<std::optional<std::uint64_t>()>& size) {
  const std::size_t separator = file.find('_');
  const auto name = Name::parse(file.substr(0, separator));
  if (!name) return;
  if (separator == std::string::npos) {
    if (const auto bytes = size()) backups_.push_back({*name, *bytes});
  } else if (file.ends_with(kOriginSuffix)) {
    const std::string origin = file.substr(separator + 1, file.size() - kOriginSuffix.size() - separator - 1);
    if (std::ranges::all_of(origin, is_label_letter)) origins_[name->text()] = origin;
  }
}

std::vector<StoredBackup> Listing::finish() {
  for (StoredBackup& backup : backups_) backup.origin = origins_[backup.name.text()];
  return std::move(backups_);
}

}  // namespace ctl::backup
