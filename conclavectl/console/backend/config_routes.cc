// Config releases. conclave::ConfigReleases does the work; these routes only translate.
#include <algorithm>
#include <chrono>
#include <limits>

#include "conclave/config_releases.h"
#include "conclave/text.h"
#include "console/backend/api.h"

namespace console {
namespace {

constexpr std::size_t kReportsShownMax = 500;
constexpr std::chrono::seconds kAdoptionWait{10};

template <class T>
Json or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

template <class Items, class Convert>
Json array_of(const Items& items, Convert convert) {
  Json array = Json::array();
  for (const auto& item : items) array.push_back(convert(item));
  return array;
}

Json editable_text(const std::optional<std::string>& bytes) {
  return bytes && conclave::is_utf8(*bytes) ? Json(*bytes) : Json();
}

Json release_json(const std::optional<conclave::Release>& release) {
  if (!release) return {};
  return {
      {"number", release->number},         {"author", release->author}, {"time_ms", release->time_ms},
      {"message", release->message},       {"note", release->note},     {"rollback_of", or_null(release->rollback_of)},
      {"state", to_string(release->state)}};
}

Json values_json(const conclave::ConfigMap& values) {
  return array_of(values, [](const auto& value) {
    const auto& [name, bytes] = value;
    Json entry = {{"name", name}, {"text", editable_text(bytes)}, {"bytes", bytes.size()}};
    if (conclave::is_encrypted(name, bytes)) entry.update({{"text", nullptr}, {"encrypted", true}});
    if (entry["text"].is_null()) entry["base64"] = conclave::base64_encode(bytes);
    return entry;
  });
}

Json changes_json(const std::vector<conclave::ConfigChange>& changes) {
  return array_of(changes, [](const conclave::ConfigChange& change) {
    Json entry = {{"name", change.name},
                  {"kind", to_string(change.kind)},
                  {"before", editable_text(change.before)},
                  {"after", editable_text(change.after)}};
    if (conclave::is_encrypted(change)) entry.update({{"before", nullptr}, {"after", nullptr}, {"encrypted", true}});
    return entry;
  });
}

Json problem_json(const conclave::ConfigProblem& problem) {
  return {{"name", problem.name}, {"line", or_null(problem.line)}, {"message", problem.message}};
}

Json adoption_json(const conclave::InstanceAdoption& instance) {
  return {{"id", instance.id},
          {"labels", instance.labels},
          {"running", or_null(instance.running)},
          {"target", or_null(instance.target)},
          {"state", to_string(instance.state)},
          {"reason", instance.reason},
          {"canary", instance.canary}};
}

Json counts_json(const conclave::AdoptionCounts& counts) {
  return {{"total", counts.total},
          {"applied", counts.applied},
          {"pending", counts.pending},
          {"rejected", counts.rejected},
          {"drifted", counts.drifted}};
}

Json canary_json(const std::optional<conclave::CanaryRelease>& canary) {
  if (!canary) return {};
  return {{"release", release_json(canary->release)},
          {"selector", {{"percent", or_null(canary->selector.percent)}, {"labels", canary->selector.labels}}}};
}

Json schema_json(const std::optional<conclave::ReleaseSchema>& schema) {
  if (!schema) return {};
  return {{"document", schema->document},
          {"text", schema->text},
          {"coerce", schema->coerce},
          {"inherits", schema->inherits}};
}

conclave::ConfigReleases releases_of(const Call& call) {
  return conclave::ConfigReleases::open(call.client, call.parameters.text("prefix")).or_throw();
}

conclave::EditBase base_of(const Parameters& given) {
  conclave::EditBase base{.revision = conclave::Revision{given.integer("based_on")}};
  if (given.has("key_count")) base.key_count = static_cast<std::size_t>(given.integer("key_count"));
  return base;
}

conclave::ConfigEdit edit_of(const Parameters& given) {
  conclave::ConfigMap values;
  for (const auto& [name, content] : given.json("set").get_ref<const nlohmann::json::object_t&>()) {
    values[name] = content.is_string() ? content.get<std::string>()
                                       : conclave::base64_decode(content.at("base64").get<std::string>()).or_throw();
  }
  return {.set = std::move(values),
          .remove = given.json("remove").get<std::set<std::string>>(),
          .based_on = base_of(given),
          .check_syntax = !given.flag("skip_syntax")};
}

conclave::CanarySelector selector_of(const Call& call) {
  const Parameters given = Parameters::of_body(call.parameters.json("canary").dump());
  conclave::CanarySelector selector;
  given.json("labels").get_to(selector.labels);
  if (given.has("percent"))
    selector.percent =
        static_cast<int>(std::min<std::int64_t>(given.integer("percent"), std::numeric_limits<int>::max()));
  return selector;
}

conclave::ReleaseOptions release_options_of(const Call& call) {
  conclave::ReleaseOptions options{.message = call.parameters.text("message"),
                                   .author = call.user.empty() ? "console" : call.user,
                                   .force = call.parameters.flag("force")};
  if (call.parameters.has("canary")) options.canary = selector_of(call);
  return options;
}

// Waits briefly for the instances, so that a release that they reject is aborted. The user decides about a canary.
Json finish_release(const conclave::ConfigReleases& releases, const conclave::Released& released) {
  const bool is_live = released.release.state == conclave::ReleaseState::kLive;
  if (is_live && !releases.status().value_or(conclave::ReleaseStatus{}).instances.empty()) {
    const auto rollout = releases.wait(released, {.timeout = kAdoptionWait});
    if (rollout && rollout->counts.rejected != 0) {
      const conclave::InstanceAdoption& first = rollout->instances.front();
      throw ApiError(HttpStatus::kBadRequest, rollout->summary + ". " + first.id + ": " + first.reason);
    }
  }
  return {{"number", released.release.number}, {"created", released.created}};
}

Json get_configs(const Call& call) {
  return {{"configs", array_of(conclave::ConfigReleases::list(call.client).or_throw(), [](const auto& config) {
             return Json{{"prefix", config.prefix},
                         {"live", release_json(config.live)},
                         {"canary", release_json(config.canary)},
                         {"problem", config.problem}};
           })}};
}

Json get_config(const Call& call) {
  conclave::ReleaseStatus status = releases_of(call).status().or_throw();
  status.instances.resize(std::min(status.instances.size(), kReportsShownMax));
  return {{"prefix", status.prefix},
          {"revision", number(status.revision)},
          {"values", values_json(status.values)},
          {"live", release_json(status.live)},
          {"canary", canary_json(status.canary)},
          {"drift", changes_json(status.drift)},
          {"schema", schema_json(status.schema)},
          {"instances", array_of(status.instances, adoption_json)},
          {"adoption", counts_json(status.adoption)},
          {"canary_adoption", counts_json(status.canary_adoption)}};
}

Json get_config_history(const Call& call) {
  return {{"releases", array_of(releases_of(call).history().or_throw(), release_json)}};
}

Json get_release(const Call& call) {
  const conclave::ConfigReleases releases = releases_of(call);
  const conclave::ReleaseContent content = releases.get(call.parameters.integer("number")).or_throw();
  std::int64_t previous = content.release.number - 1;
  Json changes;
  for (const conclave::Release& release : releases.history().or_throw()) {
    if (release.number != previous) continue;
    if (release.state == conclave::ReleaseState::kAborted) {
      --previous;
    } else {
      changes = changes_json(conclave::diff_config(releases.get(previous).or_throw().values, content.values));
    }
  }
  if (previous == 0) changes = changes_json(conclave::diff_config({}, content.values));
  const auto overwritten =
      content.release.has_overwritten ? releases.overwritten(content.release.number).or_throw() : conclave::ConfigMap{};
  return {{"release", release_json(content.release)},
          {"values", values_json(content.values)},
          {"changes", changes},
          {"overwritten", values_json(overwritten)}};
}

Json check_config(const Call& call) {
  const conclave::EditCheck check = releases_of(call).check(edit_of(call.parameters)).or_throw();
  return {{"problems", array_of(check.problems, problem_json)},
          {"changes", changes_json(check.changes)},
          {"warnings", array_of(check.warnings, problem_json)},
          {"overwritten", check.overwritten}};
}

Json publish_config(const Call& call) {
  const conclave::ConfigReleases releases = releases_of(call);
  return finish_release(releases, releases.publish(edit_of(call.parameters), release_options_of(call)).or_throw());
}

Json roll_back_config(const Call& call) {
  const Parameters& given = call.parameters;
  const conclave::ConfigReleases releases = releases_of(call);
  return finish_release(
      releases, releases.rollback(given.integer("number"), release_options_of(call), base_of(given)).or_throw());
}

Json check_rollback(const Call& call) {
  const Parameters& given = call.parameters;
  const conclave::ReleaseOptions options{.dry_run = true, .force = given.flag("force")};
  const auto result = releases_of(call).rollback(given.integer("number"), options, base_of(given)).or_throw();
  return {{"changes", changes_json(result.changes)},
          {"overwritten", result.overwritten},
          {"warnings", array_of(result.warnings, problem_json)},
          {"created", result.created}};
}

// Publishing the canary's content again changes its selector, but would start a new canary if that one has ended. The
// status excludes an earlier end, and the base revision a later one.
Json widen_canary(const Call& call) {
  const conclave::ConfigReleases releases = releases_of(call);
  const std::int64_t canary = call.parameters.integer("number");
  const conclave::ReleaseStatus status = releases.status().or_throw();
  if (!status.canary || status.canary->release.number != canary) {
    throw ApiError(HttpStatus::kConflict,
                   "release " + std::to_string(canary) + " is no longer the canary; nothing was written");
  }
  conclave::EditBase base = base_of(call.parameters);
  if (base.revision > status.revision) base.revision = status.revision;
  releases.rollback(canary, {.canary = selector_of(call)}, base).or_throw();
  return Json::object();
}

Json promote_canary(const Call& call) {
  const conclave::ConfigReleases releases = releases_of(call);
  return finish_release(releases, releases.promote(call.parameters.integer("number")).or_throw());
}

Json abort_canary(const Call& call) {
  const std::string reason = "aborted in the console" + (call.user.empty() ? "" : " by " + call.user);
  releases_of(call).abort(call.parameters.integer("number"), reason).or_throw();
  return Json::object();
}

Json change_schema(const Call& call) {
  const Parameters& given = call.parameters;
  const conclave::ConfigReleases releases = releases_of(call);
  const auto before = releases.schema().or_throw();
  const nlohmann::json stored = schema_json(before);
  if (given.has("base") ? given.json("base") != stored : !stored.is_null())
    throw ApiError(HttpStatus::kConflict, "another client changed the schema; nothing was written");
  if (given.flag("remove")) {
    releases.remove_schema().or_throw();
  } else {
    conclave::ReleaseSchema schema{.document = given.text("document"), .text = given.text("text")};
    if (before) schema.inherits = before->inherits;
    releases.set_schema(schema, {.force = given.flag("force")}).or_throw();
  }
  return Json::object();
}

}  // namespace

std::vector<Route> config_routes() {
  return {{"/api/configs", RouteKind::kRead, get_configs},
          {"/api/config", RouteKind::kRead, get_config},
          {"/api/config/history", RouteKind::kRead, get_config_history},
          {"/api/config/release", RouteKind::kRead, get_release},
          {"/api/config/check", RouteKind::kCheck, check_config},
          {"/api/config/publish", RouteKind::kWrite, publish_config},
          {"/api/config/rollback", RouteKind::kWrite, roll_back_config},
          {"/api/config/rollback/check", RouteKind::kCheck, check_rollback},
          {"/api/config/schema", RouteKind::kWrite, change_schema},
          {"/api/config/widen", RouteKind::kWrite, widen_canary},
          {"/api/config/promote", RouteKind::kWrite, promote_canary},
          {"/api/config/abort", RouteKind::kWrite, abort_canary}};
}

}  // namespace console
