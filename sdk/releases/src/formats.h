// The file formats that a release is checked for, by the extension of a key's name.
#pragma once

#include <string_view>

#include "conclave/document.h"
#include "document/lenient.h"
#include "document/reader.h"

namespace conclave::inline v1::internal::releases {

using Format = config::DocumentFormat;  // without its parsers if this program was built without the format

const Format* format_of(std::string_view name);  // null if the extension is unknown

// Fails unless the file is well-formed in its format as commonly used.
Result<config::Documents> read_documents(const Format& format, std::string_view name, std::string_view bytes,
                                         config::Warnings& warnings);

// Fails if json_document() or its sibling, with the default limits, would reject the file whatever its fields are.
Result<config::Value> load_as_reloader(std::string_view name, std::string_view bytes);

bool is_blank_file(std::string_view bytes);

}  // namespace conclave::inline v1::internal::releases
