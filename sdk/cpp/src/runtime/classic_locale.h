// Keeps the application's locale out of the SDK's texts and parsers.
#pragma once

#include <clocale>
#include <string>
#include <system_error>

namespace conclave::inline v1::internal {

// Gives the calling thread the "C" locale while it lives. No code of the application may run in its scope.
class ClassicLocale {
 public:
  ClassicLocale() : before_(::uselocale(classic())) {}
  ~ClassicLocale() { ::uselocale(before_); }
  ClassicLocale(const ClassicLocale&) = delete;
  ClassicLocale& operator=(const ClassicLocale&) = delete;

 private:
  static locale_t classic() {
    static auto* const locale = ::newlocale(LC_ALL_MASK, "C", nullptr);
    return locale;
  }

  locale_t before_;
};

// Returns the untranslated message of a standard or Boost error code.
template <class SystemErrorCode>
std::string error_text(const SystemErrorCode& code) {
  const ClassicLocale classic;
  return code.message();
}

// Returns the untranslated message of an errno value.
inline std::string errno_text(int number) { return error_text(std::error_code(number, std::generic_category())); }

}  // namespace conclave::inline v1::internal
