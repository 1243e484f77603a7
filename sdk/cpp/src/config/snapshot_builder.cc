#include "config/snapshot_builder.h"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <utility>

#include "config/config_view.h"
#include "document/merge.h"
#include "document/secret_mask.h"
#include "document/text.h"
#include "runtime/exception_type.h"

namespace conclave::inline v1::internal {

Result<bool> SnapshotBuilder::read_identities() {
  if (hooks_.identity_file.empty()) return false;
  const bool is_first = identities_.empty();
  if (std::error_code ignored; !is_first && std::filesystem::is_other(hooks_.identity_file, ignored))
    return false;  // a pipe can be read only once
  CallOptions wait = hooks_.call;
  wait.timeout = is_first ? wait.timeout.value_or(core_.call_timeout()) : std::chrono::milliseconds(0);
  std::string problem;
  auto identities = read_age_identities(hooks_.identity_file, wait, &problem);
  if (!identities && is_first) {
    const Code code = identities.error().code == Code::kCancelled ? Code::kCancelled : Code::kInvalidArgument;
    return fail(code, "identity_file: " + identities.error().message);
  }
  if (!identities) problem = identities.error().message + "; its previous keys stay in use";
  if (std::exchange(identity_problem_, problem) != problem && !problem.empty()) warn_of_identities(problem);
  return identities && std::exchange(identities_, *identities) != *identities;
}

void SnapshotBuilder::warn_if_locked_out(const std::vector<ConfigLayer>& running) const {
  if (const auto set = merge_layers(running, {}, identities_); !set)
    warn_of_identities("the new keys do not open the settings in use, so a restart would fail: " + set.error().message);
}

void SnapshotBuilder::warn_of_identities(const std::string& problem) const {
  core_.log(LogLevel::kWarning, "configuration " + config::quote(hooks_.prefix) + ": identity_file: " + problem);
}

tl::expected<std::shared_ptr<const void>, SnapshotBuilder::Failure> SnapshotBuilder::build(
    std::vector<ConfigLayer> layers, Revision revision, ViewSource source, std::uint64_t resets) {
  if (source == ViewSource::kServer) warn_of_empty(layers);
  const auto is_encrypted = [](const auto& key) { return name_without_age(key.first) && is_age_file(key.second); };
  const bool plain =
      layers.size() == 1 && identities_.empty() && std::ranges::none_of(layers.front().values, is_encrypted);
  const auto set =
      plain ? ConfigSet(std::move(layers.front().values), revision) : merge_layers(layers, revision, identities_);
  if (!set) {
    return tl::unexpected(Failure{.why = set.error(), .needs_identity = set.error().code == Code::kPermissionDenied});
  }
  Failure failure;
  auto built = call_build(*set, source, resets, failure.thrown);
  if (!built) {
    failure.why = config::without_secrets(std::move(built.error()), config::SetAccess::content(*set));
    failure.why = config::without_secrets(std::move(failure.why), config::SetAccess::content(current_set_));
    const config::Origin* const origin = config::origin_of(failure.why);
    const std::string layer = origin != nullptr ? origin->layer : hooks_.prefix;
    failure.why.message.insert(0, layer + (config::is_alphanumeric(layer.back()) ? ": " : ""));
    return tl::unexpected(std::move(failure));
  }
  if (!identities_.empty()) previous_set_ = std::exchange(current_set_, *set);
  warn_of_unread(*set);
  return std::move(*built);
}

std::string SnapshotBuilder::mask_secrets(std::string message) const {
  for (const ConfigSet* set : {&current_set_, &previous_set_})
    message = config::mask_secrets(std::move(message), config::SetAccess::content(*set));
  return message;
}

// An exception from the application's code rejects the set.
Result<std::shared_ptr<const void>> SnapshotBuilder::call_build(const ConfigSet& set, ViewSource source,
                                                                std::uint64_t resets, std::string& thrown) const {
  try {
    return hooks_.build(set, source, resets);
  } catch (const std::exception& e) {
    thrown = exception_type(e);
    const auto* own = dynamic_cast<const Exception*>(&e);
    return caused_by("bind or validate threw",
                     {.message = e.what(), .text = own != nullptr ? own->error().text : nullptr});
  } catch (...) {
    return fail(Code::kInvalidArgument, "bind or validate threw");
  }
}

// A layer may stay empty while the others change, so it is reported once.
void SnapshotBuilder::warn_of_empty(const std::vector<ConfigLayer>& layers) {
  const std::vector<std::string> reported = std::exchange(empty_, {});
  for (const ConfigLayer& layer : layers) {
    if (config::has_own_keys(layers_of(hooks_), layer.prefix, layer.values)) continue;
    empty_.push_back(layer.prefix);
    if (layers.size() == 1) {
      core_.log(LogLevel::kWarning, "configuration: there are no keys below the prefix " + config::quote(layer.prefix) +
                                        "; check its spelling, including a leading \"/\"");
    } else if (std::ranges::count(reported, layer.prefix) == 0) {
      core_.log(LogLevel::kWarning, "configuration " + config::quote(hooks_.prefix) + ": the layer " +
                                        config::quote(layer.prefix) + " has no keys; if it should, check its spelling");
    }
  }
}

void SnapshotBuilder::warn_of_unread(const ConfigSet& set) {
  std::vector<std::string> unread = set.unread();
  if (unread == unread_) return;
  unread_ = std::move(unread);
  if (unread_.empty()) return;
  std::string names;
  for (const std::string& name : unread_) names += (names.empty() ? "" : "; ") + name;
  core_.log(LogLevel::kWarning, "configuration " + config::quote(hooks_.prefix) +
                                    " has keys that no field reads: " + mask_secrets(std::move(names)));
}

}  // namespace conclave::inline v1::internal
