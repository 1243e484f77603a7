#include "conclave/config_set.h"

#include <atomic>
#include <cstddef>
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

// The first names for ConfigSet::unread(), each with the negated rank of its layer, so that the own layer comes first.
using UnreadNames = std::set<std::pair<std::ptrdiff_t, std::string>>;

// Records which names were read. find() and values() take no lock, so they also work in a forked child.
struct SetUsage {
  std::map<std::string, std::atomic<bool>, std::less<>> read;
  std::atomic<bool> all_read = false;
  std::atomic<bool> enabled = false;
  AnnotatedMutex mutex;
  UnreadNames unread_in_documents CONCLAVE_GUARDED_BY(mutex);
  std::set<const Value*> read_nodes CONCLAVE_GUARDED_BY(mutex);  // only if the document has ambiguous names
};

namespace {

void add_unread(UnreadNames& names, std::ptrdiff_t order, std::string name) {
  names.emplace(order, std::move(name));
  if (names.size() > kUnreadNamesMax) names.erase(std::prev(names.end()));
}

UnreadNames unread_names(const ConfigSet& set) {
  SetUsage* const usage = SetAccess::usage(set);
  if (usage == nullptr || !usage->enabled) return {};
  UnreadNames names;
  {
    const MutexGuard lock(usage->mutex);
    names = usage->unread_in_documents;
  }
  const SetContent& content = SetAccess::content(set);
  for (const auto& [name, read] : usage->read) {
    if (usage->all_read) break;
    if (read) continue;
    const Position position = content.position_of(name);
    const std::ptrdiff_t order = position.origin == nullptr ? 0 : -static_cast<std::ptrdiff_t>(position.origin->rank);
    if (names.size() == kUnreadNamesMax && order >= names.rbegin()->first) continue;
    std::string text = line_prefix(position.line) + printable(name, kPathBytesMax);
    if (position.origin != nullptr) text = key_of(*position.origin) + (content.document ? ": " + text : "");
    add_unread(names, order, std::move(text));
  }
  return names;
}

}  // namespace

TextMap::const_iterator SetContent::find(std::string_view name) const { return values.find(name); }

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
  const UnreadNames names = unread_names(document);
  const MutexGuard lock(usage->mutex);
  // A name that has an origin begins with its key already.
  const bool has_origins = SetAccess::content(document).document->position.origin != nullptr;
  for (const auto& [order, inner] : names)
    add_unread(usage->unread_in_documents, order, has_origins ? inner : printable(name) + ": " + inner);
}

}  // namespace internal::config

ConfigSet::ConfigSet(std::map<std::string, std::string, std::less<>> values, Revision revision) {
  auto content = std::make_shared<internal::config::SetContent>();
  content->values = std::move(values);
  *this = internal::config::SetAccess::make(std::move(content), revision);
}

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
  std::vector<std::string> names;
  for (const auto& [order, name] : internal::config::unread_names(*this)) names.push_back(name);
  return names;
}

}  // namespace v1
}  // namespace conclave
