// Checks a set of values before it becomes a release: limits, syntax and the schema.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// Limits and the schema are always checked. Content that was released before needs no other check.
struct Checks {
  bool new_names = false;
  bool syntax = false;
  const Values* secrets = nullptr;  // the plain text of new secrets, by the name that they were given under
};

// Checks the step from the live keys to `values`. The fault of a value that stays the same is at most a warning.
Result<EditCheck> check_step(const Store& store, const Snapshot& snapshot, const Values& values, Checks checks);

// The part of it that needs neither a cluster nor the schema. `drifted`: the live keys that were written directly.
EditCheck check_values(const Values& live, const Values& values, const std::set<std::string>& drifted, Checks checks);

ConfigProblem problem_from(std::string name, const Error& error);

std::optional<std::string> name_problem(const std::string& name, bool is_new);

// Returns the syntax error, if any.
std::optional<ConfigProblem> check_syntax(const std::string& name, const std::string& bytes,
                                          std::vector<ConfigProblem>& warnings);

// Refuses a prefix that only looks like another one, unless it has releases already.
Status check_new_prefix(const Store& store, const StateRecord& state);

// Requires UTF-8 within the limit. `what` names the text in the error.
Status check_text(const std::string& what, std::string_view text, std::size_t bytes_max);

Result<Selector> selector_from(const CanarySelector& selector);

std::string join_problems(const std::vector<ConfigProblem>& problems);

}  // namespace conclave::inline v1::internal::releases
