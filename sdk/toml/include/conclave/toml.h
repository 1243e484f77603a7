// Configuration as one TOML 1.1 document. conclave/document.h describes names, limits and errors.
//
//   options.prefix = "config/orders/";
//   options.bind = conclave::toml_document("app.toml", fields);  // reads the key config/orders/app.toml
//
// Link conclave::toml (find_package(conclave COMPONENTS toml)). It exists if toml++ was found when the SDK was built.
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
const DocumentFormat& toml_format() noexcept;
// Including this header lets a reloader merge the TOML documents of its layers, whichever parser its `bind` uses.
inline const bool toml_is_linked = link_format(toml_format());
}  // namespace internal::config

// Dates and times become strings in RFC 3339 format.
Result<ConfigSet> read_toml(std::string_view text, Revision revision = {}, const DocumentLimits& limits = {});

// Returns a `bind` for ConfigReloader that reads the document in the key `name` and passes its values to `bind`.
template <class Bind>
auto toml_document(std::string name, Bind bind, DocumentLimits limits = {}) {
  return internal::bind_document(internal::config::toml_format(), std::move(name), std::move(bind), limits);
}

}  // namespace v1
}  // namespace conclave
