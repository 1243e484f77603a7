// Configuration as one YAML 1.2 (or JSON) document. conclave/document.h describes names, limits and errors.
//
//   options.prefix = "config/orders/";
//   options.bind = conclave::yaml_document("app.yaml", fields);  // reads the key config/orders/app.yaml
//
// Link conclave::yaml (find_package(conclave COMPONENTS yaml)). It exists if libyaml was found when the SDK was built.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "conclave/document.h"
#include "conclave/fields.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

namespace internal::config {
const DocumentFormat& yaml_format() noexcept;
// Including this header lets a reloader merge the YAML documents of its layers, whichever parser its `bind` uses.
inline const bool yaml_is_linked = link_format(yaml_format());
}  // namespace internal::config

using YamlLimits = DocumentLimits;

// Resolves aliases and merge keys (<<). Rejects application-specific tags, and more than one non-empty document.
Result<ConfigSet> read_yaml(std::string_view text, Revision revision = {}, const YamlLimits& limits = {});

// Returns a `bind` for ConfigReloader that reads the document in the key `name` and passes its values to `bind`.
template <class Bind>
auto yaml_document(std::string name, Bind bind, YamlLimits limits = {}) {
  return internal::bind_document(internal::config::yaml_format(), std::move(name), std::move(bind), limits);
}

}  // namespace v1
}  // namespace conclave
