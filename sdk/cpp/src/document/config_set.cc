#include "conclave/config_set.h"

#include <atomic>
#include <set>
#include <utility>

#include "conclave/document.h"
#include "conclave/fields.h"
#include "document/set_content.h"
#include "runtime/guarded.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {

constexpr std::size_t kUnreadNamesMax = 20;

// Records which names were read. find() and values() take no lock, so they also work in a forked child.
struct SetUsage {
  std::map<std::string, std::atomic<bool>, std::less<>> read;
  std::atomic<bool> all_read = false;
  std::atomic<bool> enabled = false;
  AnnotatedMutex mutex;
  std::set<std::string> unread_in_documents CONCLAVE_GUARDED_BY(mutex);
  std::set<const Value*> read_nodes CONCLAVE_GUARDED_BY(mutex);  // only if the document has ambiguous names
};

TextMap::const_iterator SetContent::find(std::string_view name) const {
  const auto found = values.find(name);
  return found == values.end() && slash_optional ? values.find(std::string("/").append(name)) : found;
}

const Value* SetContent::node(std::string_view name) const {
  const auto found = nodes.find(name);
  return found == nodes.end() ? nullptr : found->second;
}

Position SetContent::position_of(std::string_view name) const {
  if (const Value* value = node(name)) return value->position;
  const auto found = sources.find(name);
  return {.origin = found == sources.end() ? nullptr : &found->second.back().origin};
}

ConfigSet SetAccess::make(std::shared_ptr<const SetContent> content, Revision revision) {
  ConfigSet set;
  set.usage_ = std::make_shared<SetUsage>();
  for (const auto& value : content->values) set.usage_->read.emplace_hint(set.usage_->read.end(), value.first, false);
  set.content_ = std::move(content);
  set.revision_ = revision;
  return set;
}

const SetContent& SetAccess::content(const ConfigSet& set) {
  static const auto* const empty = new SetContent();  // never destroyed: sets may be used during exit
  return set.content_ ? *set.content_ : *empty;
}

void SetAccess::enable_unread(const ConfigSet& set) {
  if (set.usage_) set.usage_->enabled = true;
}

ConfigSet SetAccess::with_trimmed(const ConfigSet& set, const std::vector<std::string>& names) {
  if (names.empty()) return set;
  const SetContent& original = content(set);
  auto trimmed = std::make_shared<SetContent>(original);
  for (const std::string& name : names) {
    const auto found = original.find(name);
    if (found != original.values.end()) trimmed->values.at(found->first) = trim_value(found->second);
  }
  ConfigSet copy = set;
  copy.content_ = std::move(trimmed);
  return copy;
}

ConfigSet set_below(std::string_view prefix, TextMap values, Revision revision) {
  auto content = std::make_shared<SetContent>();
  content->values = std::move(values);
  content->slash_optional = !prefix.ends_with('/');
  return SetAccess::make(std::move(content), revision);
}

void mark_read(const ConfigSet& document, const Value& value) {
  if (SetAccess::content(document).ambiguous.empty()) return;
  SetUsage& usage = *SetAccess::usage(document);
  const MutexGuard lock(usage.mutex);
  usage.read_nodes.insert(&value);
}

bool was_read(const ConfigSet& document, const Value& value) {
  SetUsage& usage = *SetAccess::usage(document);
  const MutexGuard lock(usage.mutex);
  return usage.read_nodes.contains(&value);
}

void report_unread(const ConfigSet& set, const std::string& name, const ConfigSet& document) {
  SetUsage* usage = SetAccess::usage(set);
  if (usage == nullptr) return;
  usage->enabled = true;
  const std::vector<std::string> names = document.unread();
  const MutexGuard lock(usage->mutex);
  std::set<std::string>& unread = usage->unread_in_documents;
  // A name that has an origin begins with its key already.
  const bool has_origins = SetAccess::content(document).document->position.origin != nullptr;
  for (const std::string& inner : names) {
    if (unread.size() < kUnreadNamesMax) unread.insert(has_origins ? inner : printable(name) + ": " + inner);
  }
}

}  // namespace internal::config

ConfigSet::ConfigSet(std::map<std::string, std::string, std::less<>> values, Revision revision)
    : ConfigSet(internal::config::set_below("/", std::move(values), revision)) {}

const std::string* ConfigSet::find(std::string_view name) const {
  if (!content_) return nullptr;
  const auto found = content_->find(name);
  if (found == content_->values.end()) return nullptr;
  usage_->read.at(found->first).store(true, std::memory_order_relaxed);
  return &found->second;
}

const std::map<std::string, std::string, std::less<>>& ConfigSet::values() const {
  if (usage_) usage_->all_read.store(true, std::memory_order_relaxed);
  return internal::config::SetAccess::content(*this).values;
}

std::vector<std::string> ConfigSet::unread() const {
  namespace config = internal::config;
  if (!usage_ || !usage_->enabled) return {};
  std::vector<std::string> names;
  {
    config::SetUsage& usage = *usage_;
    const internal::MutexGuard lock(usage.mutex);
    names.assign(usage.unread_in_documents.begin(), usage.unread_in_documents.end());
  }
  for (const auto& [name, read] : usage_->read) {
    if (usage_->all_read || names.size() == config::kUnreadNamesMax) break;
    if (read) continue;
    const config::Position position = content_->position_of(name);
    const std::string inner = config::line_prefix(position.line) + config::printable(name, config::kPathBytesMax);
    if (position.origin == nullptr) {
      names.push_back(inner);
    } else {
      names.push_back(config::key_of(*position.origin) + (content_->document ? ": " + inner : ""));
    }
  }
  return names;
}

}  // namespace v1
}  // namespace conclave
