// The one path from a document's bytes to a value tree and a ConfigSet. A format only supplies its Syntax.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/config_set.h"
#include "conclave/document.h"
#include "conclave/result.h"
#include "document/lenient.h"
#include "document/set_content.h"
#include "document/value.h"

namespace conclave::inline v1::internal::config {

// Parses what decode_document returned, using a TreeBuilder with these limits.
using Syntax = Result<Value> (*)(std::string_view text, const DocumentLimits& limits);
using LenientSyntax = Result<Documents> (*)(std::string_view text, const DocumentLimits& limits, Warnings& warnings);

Result<Value> parse_json(std::string_view text, const DocumentLimits& limits);

Result<Value> read_tree(Syntax syntax, std::string_view bytes, const DocumentLimits& limits);

// In a flat format, "log" and "log.level" are unrelated names. In a nested one, "log" must then be a mapping.
enum class Layout : bool { kFlat, kNested };

enum class FormatId : std::uint8_t { kJson, kYaml, kToml, kProperties, kEnv };

struct DocumentFormat {
  FormatId id = FormatId::kJson;
  Layout layout = Layout::kNested;
  Syntax syntax = nullptr;
  LenientSyntax lenient_syntax = nullptr;
};

// For files that are read whatever limits their program sets. One that fits a release reaches the number of values only
// through YAML aliases.
constexpr DocumentLimits kFileLimits{.bytes_max = std::size_t{16} << 20U,
                                     .depth_max = 100,
                                     .values_max = 300'000,
                                     .expanded_bytes_max = std::size_t{16} << 20U};

std::optional<FormatId> format_id_of(std::string_view name);  // by its extension, in any letter case, or ".env.*"
const DocumentFormat* linked_format(FormatId id);             // null unless the program has it; see link_format()

// Parses the document of one key. Its positions refer to `origin`, which may be null.
Result<Value> read_file(const DocumentFormat& format, std::string_view name, std::string_view bytes,
                        const DocumentLimits& limits, const Origin* origin);

// Fails unless the file is well-formed in its format as commonly used.
Result<Documents> read_leniently(const DocumentFormat& format, std::string_view name, std::string_view bytes,
                                 Warnings& warnings, const Origin* origin = nullptr);

Status check_is_mapping(const Value& document);

// Names all values of a mapping. Values whose dotted names collide are listed as ambiguous.
std::shared_ptr<SetContent> content_of(Value document, Layout layout);
tl::unexpected<Error> given_twice(const AmbiguousName& name);

std::string text_of(const Value& value);  // of a scalar, or of a list of scalars in the syntax of parse_list

Result<ConfigSet> read_set(const DocumentFormat& format, std::string_view bytes, Revision revision,
                           const DocumentLimits& limits);

}  // namespace conclave::inline v1::internal::config
