#include "exposure.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "conclave/fields.h"
#include "drift.h"
#include "formats.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kDistinctiveBytesMin = 8;  // a shorter text often recurs by chance
constexpr std::size_t kSearchedBytesMax = std::size_t{32} << 20U;
constexpr std::size_t kExposuresShownMax = 5;

// The texts of a value that identify a secret, with their lines. A short scalar of a document counts only in the same
// place, so its entry includes a hash of its path. Line 0 stands for the whole value.
using Scalars = std::map<std::pair<std::size_t, std::string>, std::uint32_t>;

void add_scalars(const config::Value& value, std::size_t path, Scalars& scalars) {
  for (const config::Value& item : value.items) add_scalars(item, path, scalars);
  for (const auto& [name, member] : value.members)
    add_scalars(member, path * 31 + std::hash<std::string>{}(name), scalars);
  if (value.text.empty() || value.is(config::Value::Kind::kBoolean) || value.is(config::Value::Kind::kNull)) return;
  scalars.try_emplace({value.text.size() < kDistinctiveBytesMin ? path : 0, value.text}, value.position.line);
}

Scalars scalars_of(const std::string& name, const std::string& bytes) {
  Scalars scalars;
  if (const std::string_view whole = trim_value(bytes); !whole.empty()) scalars[{0, std::string(whole)}] = 0;
  const Format* format = format_of(name_without_age(name).value_or(name));
  if (format == nullptr) return scalars;
  config::Warnings ignored;
  for (const config::Value& document : read_documents(*format, name, bytes, ignored).value_or(config::Documents{}))
    add_scalars(document, std::hash<std::string_view>{}(name_without_age(name).value_or(name)), scalars);
  return scalars;
}

class ExposureSearch {
 public:
  explicit ExposureSearch(const Values& secrets) {
    for (const auto& [name, plain] : secrets)
      secrets_.push_back({.name = name, .whole = trim_value(plain), .scalars = scalars_of(name, plain)});
  }

  bool exhausted() const { return bytes_ > kSearchedBytesMax; }

  void search(const Values& values, const std::string& where) {
    for (const auto& [name, bytes] : values) {
      bytes_ += bytes.size();
      if (is_encrypted(name, bytes) || std::exchange(previous_[name], bytes) == bytes) continue;
      const Scalars stored = scalars_of(name, bytes);
      for (Secret& secret : secrets_) {
        if (secret.is_in(bytes, stored)) secret.places.try_emplace(name, where);
      }
    }
  }

  std::vector<ConfigProblem> warnings() const {
    std::vector<ConfigProblem> warnings;
    for (const Secret& secret : secrets_) {
      if (secret.places.empty()) continue;
      const auto line = [](std::uint32_t number) { return "line " + std::to_string(number); };
      const auto place = [](const auto& found) { return config::quote(found.first) + " in " + found.second; };
      warnings.push_back({.name = secret.name,
                          .message = "the plain text" +
                                     (secret.lines.contains(0) ? "" : " of " + first_few(secret.lines, line)) +
                                     " is already stored as " + first_few(secret.places, place) +
                                     "; change the secret, because the history and backups keep it"});
    }
    return warnings;
  }

 private:
  struct Secret {
    std::string name;
    std::string_view whole;
    Scalars scalars;
    std::set<std::uint32_t> lines = {};
    std::map<std::string, std::string> places = {};  // by key, the newest

    // Records the lines that are found.
    bool is_in(const std::string& bytes, const Scalars& stored) {
      bool found = whole.size() >= kDistinctiveBytesMin &&
                   ::memmem(bytes.data(), bytes.size(), whole.data(), whole.size()) != nullptr;
      if (found) lines.insert(0);
      for (const auto& [scalar, line] : scalars) {
        if (!stored.contains(scalar)) continue;
        lines.insert(line);
        found = true;
      }
      return found;
    }
  };

  template <class Items, class Describe>
  static std::string first_few(const Items& items, Describe describe) {
    std::string text;
    std::size_t count = 0;
    for (const auto& item : items) {
      if (++count > kExposuresShownMax) return text + " and more";
      text.append(text.empty() ? "" : ", ").append(describe(item));
    }
    return text;
  }

  std::vector<Secret> secrets_;
  Values previous_;  // most values are the same in the next release
  std::size_t bytes_ = 0;
};

}  // namespace

Result<std::vector<ConfigProblem>> find_exposed_secrets(const Store& store, const Snapshot& snapshot,
                                                        const Values& secrets) {
  ExposureSearch search(secrets);
  search.search(snapshot.values, "the live keys");
  const auto records = store.records_by_revision();
  if (!records) return fail(records.error());
  auto next = records->rbegin();
  for (; next != records->rend() && !search.exhausted(); ++next) {
    const ReleaseRecord& record = next->second;
    const std::string release = release_name(record.number);
    for (const auto& [values, where] :
         {std::pair(store.content(record.number, record.digest), release),
          std::pair(read_overwritten(store, record), "the values that " + release + " overwrote")}) {
      if (!values && !is_unreadable_record(values.error())) return fail(values.error());
      if (values) search.search(*values, where);
    }
  }
  std::vector<ConfigProblem> warnings = search.warnings();
  if (next != records->rend()) {
    warnings.push_back({.message = "the history is large, so " + release_name(next->second.number) +
                                   " and earlier ones were not searched for the plain text"});
  }
  return warnings;
}

}  // namespace conclave::inline v1::internal::releases
