// Configuration as one document under one key, bound as if each value had a key of its own.
//
//   options.prefix = "config/orders/";
//   options.bind = conclave::json_document("app.json", fields);  // reads the key config/orders/app.json
//
// Names are joined with dots: {"pool": {"workers": 4}} has the value "pool.workers". A list of scalars is one value,
// for a std::vector field. In other lists the index is the name: "servers.0.host". A null value counts as missing.
// Nested fields (conclave/fields.h) follow the document's structure instead.
//
// JSON, .properties and .env are part of conclave::sdk. conclave/yaml.h and conclave/toml.h add YAML and TOML.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "conclave/config_set.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// A document that exceeds a limit is rejected. A YAML alias counts as a copy of the value it refers to.
struct DocumentLimits {
  std::size_t bytes_max = 1 << 20;
  std::size_t depth_max = 32;      // nesting levels, at most 100
  std::size_t values_max = 10000;  // including mappings and lists
  // The total size of all dotted names and values. Default: eight times bytes_max, and at least 8 MiB.
  std::optional<std::size_t> expanded_bytes_max = std::nullopt;
};

// The readers fail with kInvalidArgument, naming the line where there is one, if the text is empty, is not UTF-8 (or
// UTF-16 with a byte order mark), has a syntax error, defines a name twice or exceeds a limit.
// JSON may have comments, and then also trailing commas.
Result<ConfigSet> read_json(std::string_view text, Revision revision = {}, const DocumentLimits& limits = {});
// Java's .properties format: `name=value`, `name: value` or `name value`, with backslash escapes.
Result<ConfigSet> read_properties(std::string_view text, Revision revision = {}, const DocumentLimits& limits = {});
// `NAME=value` lines with optional `export` and quotes. Variables are not expanded, so `${NAME}` is rejected.
Result<ConfigSet> read_env(std::string_view text, Revision revision = {}, const DocumentLimits& limits = {});

namespace internal {

namespace config {
struct DocumentFormat;
const DocumentFormat& json_format() noexcept;
const DocumentFormat& properties_format() noexcept;
const DocumentFormat& env_format() noexcept;
bool link_format(const DocumentFormat& format) noexcept;  // announces an optional component to the reloaders
}  // namespace config

// Calls `bind` with the values of the document `name`, merged from all layers of `set`.
Status with_document(const ConfigSet& set, const config::DocumentFormat& format, const std::string& name,
                     const DocumentLimits& limits, const std::function<Status(const ConfigSet&)>& bind);

template <class Bind>
auto bind_document(const config::DocumentFormat& format, std::string name, Bind bind, DocumentLimits limits) {
  using Bound = std::invoke_result_t<const Bind&, const ConfigSet&>;
  return [format = &format, name = std::move(name), bind = std::move(bind), limits](const ConfigSet& set) -> Bound {
    std::optional<Bound> bound;
    const Status done = with_document(set, *format, name, limits, [&](const ConfigSet& document) -> Status {
      if (!bound.emplace(bind(document))) return fail(bound->error());
      return {};
    });
    if (!done) return fail(done.error());
    return std::move(*bound);
  };
}

}  // namespace internal

// Each returns a `bind` for ConfigReloader that reads the document in the key `name` and passes its values to `bind`.
template <class Bind>
auto json_document(std::string name, Bind bind, DocumentLimits limits = {}) {
  return internal::bind_document(internal::config::json_format(), std::move(name), std::move(bind), limits);
}
template <class Bind>
auto properties_document(std::string name, Bind bind, DocumentLimits limits = {}) {
  return internal::bind_document(internal::config::properties_format(), std::move(name), std::move(bind), limits);
}
template <class Bind>
auto env_document(std::string name, Bind bind, DocumentLimits limits = {}) {
  return internal::bind_document(internal::config::env_format(), std::move(name), std::move(bind), limits);
}

}  // namespace v1
}  // namespace conclave
