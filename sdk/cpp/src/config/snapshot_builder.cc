#include "config/snapshot_builder.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "config/secret_mask.h"
#include "config/text.h"
#include "runtime/exception_type.h"

namespace conclave::inline v1::internal {

Result<bool> SnapshotBuilder::read_identities() {
  if (hooks_.identity_file.empty()) return false;
  auto identities = read_age_identities(hooks_.identity_file);
  if (identities) {
    identity_problem_.clear();
    return std::exchange(identities_, *identities) != *identities;
  }
  const std::string problem = "identity_file: " + identities.error().message;
  if (identities_.empty()) return fail(Code::kInvalidArgument, problem);
  if (std::exchange(identity_problem_, problem) != problem) {
    core_.log(LogLevel::kWarning,
              "configuration " + config::quote(hooks_.prefix) + ": " + problem + "; its previous keys stay in use");
  }
  return false;
}

tl::expected<std::shared_ptr<const void>, SnapshotBuilder::Failure> SnapshotBuilder::build(
    std::vector<ConfigLayer> layers, Revision revision, ViewSource source, std::uint64_t resets) {
  if (source == ViewSource::kServer) warn_of_empty(layers);
  const bool plain = layers.size() == 1 && identities_.empty();
  const auto set = plain ? config::set_below(hooks_.prefix, std::move(layers.front().values), revision)
                         : merge_layers(layers, revision, identities_);
  if (!set) {
    return tl::unexpected(Failure{.why = set.error(), .needs_identity = set.error().code == Code::kPermissionDenied});
  }
  Failure failure;
  auto built = call_build(*set, source, resets, failure.thrown);
  if (!built) {
    failure.why = config::without_secrets(std::move(built.error()), config::SetAccess::content(*set));
    const config::Origin* const origin = config::origin_of(failure.why);
    const std::string layer = origin != nullptr ? origin->layer : hooks_.prefix;
    failure.why.message.insert(0, layer + (config::is_alphanumeric(layer.back()) ? ": " : ""));
    return tl::unexpected(std::move(failure));
  }
  if (!identities_.empty()) with_secrets_ = *set;
  warn_of_unread(*set);
  return std::move(*built);
}

std::string SnapshotBuilder::mask_secrets(std::string message) const {
  return config::mask_secrets(std::move(message), config::SetAccess::content(with_secrets_));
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
    if (!layer.values.empty()) continue;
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
