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

// Dates and times become strings in RFC 3339 format.
Result<ConfigSet> read_toml(std::string_view text, Revision revision = {}, const DocumentLimits& limits = {});

// Returns a `bind` for ConfigReloader that reads the document in the key `name` and passes its values to `bind`.
template <class Bind>
auto toml_document(std::string name, Bind bind, DocumentLimits limits = {}) {
  return internal::bind_document(read_toml, std::move(name), std::move(bind), limits);
}

}  // namespace v1
}  // namespace conclave
