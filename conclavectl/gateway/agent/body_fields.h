// Reads the fields of a JSON object in a request to Consul's agent. A malformed field throws conclave::Exception.
#pragma once

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/text.h"
#include "gateway/support/text.h"

namespace gateway {

using Json = nlohmann::json;

// Clients send the zero values of fields that the program did not set.
inline bool is_unset(const Json& value) {
  if (value.is_object() && (value.value("SidecarService", Json()).is_object() || value.contains("sidecar_service")))
    return false;  // requests a proxy even if it is empty
  if (value.is_structured()) return std::all_of(value.begin(), value.end(), is_unset);
  return value.is_null() || value == false || value == 0 || value == "" || value == "0s";
}

// Each read removes its field. As in Consul, names may have any letter case and contain underscores.
class BodyFields {
 public:
  BodyFields(Json object, const std::string& what) : rest_(std::move(object)) {
    if (!rest_.is_object()) refuse(Code::kInvalidArgument, what + " must be a JSON object");
  }

  Json take(const std::string& name) {
    for (auto field = rest_.begin(); field != rest_.end(); ++field) {
      if (!absl::EqualsIgnoreCase(absl::StrReplaceAll(field.key(), {{"_", ""}}), name)) continue;
      Json value = std::move(*field);
      rest_.erase(field);
      return value;
    }
    return nullptr;
  }

  template <class T>
  T take_as(const std::string& name, const std::string& kind) try {
    const Json value = take(name);
    return value.is_null() ? T() : value.get<T>();
  } catch (const Json::exception&) {
    refuse(Code::kInvalidArgument, name + " must be " + kind);
  }

  std::string text(const std::string& name, const std::string& fallback = "") {
    const std::string value(absl::StripAsciiWhitespace(take_as<std::string>(name, "a string")));
    return value.empty() ? fallback : value;
  }

  std::uint16_t number(const std::string& name, int least, int most, const Json& fallback = nullptr) {
    Json value = take(name);
    if (value.is_null()) value = fallback;
    if (!value.is_number_unsigned() || value < least || value > most)
      refuse(Code::kInvalidArgument, name + " must be an integer from " + std::to_string(least) + " to " +
                                         std::to_string(most) + (value.is_string() ? ", not a string" : ""));
    return value;
  }

  // Rounded up; zero if it is absent. A number counts nanoseconds, so a small one is a mistake.
  template <class Unit = std::chrono::seconds>
  Unit duration(const std::string& name, std::chrono::hours most) {
    const Json value = take(name);
    if (is_unset(value)) return {};
    const auto parsed =
        conclave::duration_from_text(value.is_string() ? value.get<std::string>() : value.dump() + "ns");
    if (!parsed || *parsed < Unit(value.is_string() ? 0 : 1) || *parsed > most)
      refuse(Code::kInvalidArgument,
             name + " must be a duration such as \"30s\", of at most " + std::to_string(most.count()) + "h");
    return std::chrono::ceil<Unit>(*parsed);
  }

  void refuse_others(const std::string& advice = "") const {
    std::vector<std::string> names;
    for (const auto& field : rest_.items()) {
      if (!is_unset(field.value())) names.push_back(excerpt(field.key()));
    }
    if (!names.empty()) refuse(Code::kInvalidArgument, "unsupported fields: " + absl::StrJoin(names, ", ") + advice);
  }

 private:
  Json rest_;
};

}  // namespace gateway
