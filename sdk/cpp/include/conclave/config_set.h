// The input of a configuration's `bind` function: text values by name.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

namespace internal::config {
struct SetAccess;
struct SetContent;
struct SetUsage;
}  // namespace internal::config

// All keys below a prefix at one revision, named by what follows the prefix, or all values of a document.
// Immutable, cheap to copy and safe from all threads.
class ConfigSet {
 public:
  ConfigSet() = default;
  ConfigSet(std::map<std::string, std::string, std::less<>> values, Revision revision);

  // Null if there is no such value.
  const std::string* find(std::string_view name) const;
  const std::map<std::string, std::string, std::less<>>& values() const;
  Revision revision() const { return revision_; }

  // After Fields or a document binder has used this set: the names that neither they nor find() have read, such as
  // "wrkers" or "app.yaml: line 3: pool.sze". At most 20, those of later layers first. A call of values() counts as
  // reading every name of this set. ConfigReloader logs them as a warning.
  std::vector<std::string> unread() const;

 private:
  friend struct internal::config::SetAccess;
  std::shared_ptr<const internal::config::SetContent> content_;
  std::shared_ptr<internal::config::SetUsage> usage_;
  Revision revision_{};
};

}  // namespace v1
}  // namespace conclave
