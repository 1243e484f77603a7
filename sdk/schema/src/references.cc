#include "references.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <utility>

namespace conclave::inline v1::internal {
namespace {

// "a~1b%20c", one step of a reference, as the name it stands for.
std::string decoded(std::string_view step) {
  std::string name;
  for (std::size_t i = 0; i < step.size(); ++i) {
    unsigned code = 0;
    if (step[i] == '%' && i + 2 < step.size() &&
        std::from_chars(step.data() + i + 1, step.data() + i + 3, code, 16).ptr == step.data() + i + 3) {
      name += static_cast<char>(code);
      i += 2;
    } else {
      name += step[i];
    }
  }
  for (std::size_t at = name.find('~'); at != name.npos; at = name.find('~', at + 1))
    if (const char next = name.c_str()[at + 1]; next == '0' || next == '1')
      name.replace(at, 2, next == '0' ? "~" : "/");
  return name;
}

const Value* follow_pointer(const Value& root, std::string_view path) {
  const Value* at = &root;
  while (!path.empty() && at != nullptr) {
    if (path.front() != '/') return nullptr;
    const std::string_view step = path.substr(1, path.find('/', 1) - 1);
    path.remove_prefix(step.size() + 1);
    if (at->is(Value::Kind::kList)) {
      std::size_t index = at->items.size();
      std::from_chars(step.data(), step.data() + step.size(), index);
      at = index < at->items.size() ? &at->items[index] : nullptr;
    } else {
      at = at->find(decoded(step));
    }
  }
  return at;
}

std::pair<std::string_view, std::string_view> split_fragment(std::string_view uri) {
  const std::size_t hash = uri.find('#');
  return {uri.substr(0, hash), hash == uri.npos ? "" : uri.substr(hash + 1)};
}

// Including the colon; 0 for a relative URI.
std::size_t scheme_size(std::string_view uri) { return uri.find(':') < uri.find('/') ? uri.find(':') + 1 : 0; }

// RFC 3986, section 5.2, for URIs without a fragment.
std::string absolute_uri(const std::string& base, std::string_view relative) {
  if (relative.empty()) return base;
  if (scheme_size(relative) != 0) return std::string(relative);
  std::size_t path_start = scheme_size(base);
  if (relative.starts_with("//")) return base.substr(0, path_start).append(relative);
  const bool has_host = base.compare(path_start, 2, "//") == 0;
  if (has_host) path_start = std::min(base.find('/', path_start + 2), base.size());
  const std::filesystem::path path = has_host && path_start == base.size() ? "/" : base.substr(path_start);
  return base.substr(0, path_start) + (path.parent_path() / relative).lexically_normal().string();
}

}  // namespace

SchemaResource& ReferenceIndex::identify(const Value& schema, std::string_view id, SchemaResource& outer) {
  const auto [address, fragment] = split_fragment(id);
  SchemaResource* resource = &outer;
  if (std::string uri = absolute_uri(outer.uri, address); uri != outer.uri) {
    resource = &resources_.emplace_back(SchemaResource{.uri = uri, .schema = &schema});
    by_uri_.emplace(std::move(uri), resource);
  }
  if (!fragment.empty()) resource->anchors.emplace(fragment, &schema);  // as drafts before 2019-09 write anchors
  return *resource;
}

Result<ReferenceIndex::Target> ReferenceIndex::resolve(std::string_view reference, SchemaResource& from) {
  const auto [address, fragment] = split_fragment(reference);
  const auto ambiguous = [] { return fail(Code::kInvalidArgument, "names more than one subschema"); };
  SchemaResource* resource = &from;
  if (!address.empty()) {
    const auto [first, last] = by_uri_.equal_range(absolute_uri(from.uri, address));
    if (first == last) {
      return fail(Code::kInvalidArgument,
                  "is not in this schema, and external references are not fetched: copy it into $defs and refer to "
                  "#/$defs/NAME");
    }
    if (std::next(first) != last) return ambiguous();
    resource = first->second;
  }
  if (const Value* schema = follow_pointer(*resource->schema, fragment)) return Target{schema, resource};
  if (const auto [first, last] = resource->anchors.equal_range(decoded(fragment)); first != last) {
    if (first->second != std::prev(last)->second) return ambiguous();
    return Target{first->second, resource};
  }
  // Many schemas use identifiers as mere labels, and still write their pointers from the root.
  if (const Value* schema = address.empty() ? follow_pointer(*root().schema, fragment) : nullptr)
    return Target{schema, &root()};
  return fail(Code::kInvalidArgument, "is not a location in this schema, such as #/$defs/NAME");
}

}  // namespace conclave::inline v1::internal
