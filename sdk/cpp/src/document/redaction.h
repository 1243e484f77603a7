// Keeps configuration values, which may be secrets, out of the log.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "document/origin.h"

namespace conclave::inline v1::internal {

// The text of an error in two forms: complete, and with "<value>" in place of each configuration value.
class ErrorText {
 public:
  // Text that contains no configuration value.
  ErrorText(std::string_view text = {}) : complete_(text), redacted_(text) {}
  ErrorText(const std::string& text) : ErrorText(std::string_view(text)) {}
  ErrorText(const char* text) : ErrorText(std::string_view(text)) {}

  // Text that was taken from a configuration value.
  static ErrorText value(std::string_view text);

  ErrorText& operator+=(const ErrorText& more);
  friend ErrorText operator+(ErrorText text, const ErrorText& more) { return std::move(text += more); }

  const std::string& complete() const { return complete_; }
  const std::string& redacted() const { return redacted_; }

  std::optional<config::Origin> origin;  // of the faulty value

 private:
  std::string complete_;
  std::string redacted_;
};

namespace config {

// A kInvalidArgument error that keeps both forms of its text.
tl::unexpected<Error> invalid(ErrorText text);

// Records where the faulty value is stored, unless `origin` is null.
tl::unexpected<Error> from_origin(const Origin* origin, Error error);
const Origin* origin_of(const Error& error);  // null if unknown

// The error's message for the log. Text that was not written as an ErrorText, such as an application's own error, has
// its values in double quotes.
std::string without_values(const Error& error);

}  // namespace config
}  // namespace conclave::inline v1::internal
