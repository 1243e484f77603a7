// libfyaml's event parser behind C++ types.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "document/text.h"

struct fy_diag;
struct fy_parser;

namespace conclave::inline v1::internal::config {

struct YamlEvent {
  enum class Type : std::uint8_t { kScalar, kAlias, kList, kMapping, kCollectionEnd, kDocumentEnd, kStreamEnd };

  Type type = Type::kStreamEnd;
  Position position = {};
  std::string anchor = {};  // that the node defines, or that the alias refers to
  std::string tag = {};
  std::string text = {};
  bool plain = false;  // a scalar without quotes or a block indicator
};

// Rejects input that libfyaml would misread, or on which it would spend too much memory or time before its next event.
Status check_yaml_input(std::string_view text, std::size_t values_max);

class YamlEventParser {
 public:
  // `text` must outlive the parser. `lenient`: lines inside [...] and {...} need no indentation.
  YamlEventParser(std::string_view text, bool lenient);

  Result<YamlEvent> next();
  Position error_position() const { return error_position_; }  // after next() has failed
  bool lenient_may_help() const { return lenient_may_help_; }  // likewise

 private:
  tl::unexpected<Error> syntax_error();

  std::unique_ptr<fy_diag, void (*)(fy_diag*)> diagnostics_;
  std::unique_ptr<fy_parser, void (*)(fy_parser*)> parser_;
  Position position_{1, 1};
  Position error_position_;
  bool lenient_may_help_ = false;
};

}  // namespace conclave::inline v1::internal::config
