// Encrypts the values of an edit. No problem or warning quotes them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

struct EncryptedEdit {
  Values set = {};      // as it is stored
  Values secrets = {};  // the plain text, by the name that it was given under
  std::vector<ConfigProblem> problems = {};
  std::vector<ConfigProblem> warnings = {};
};

// Checks `edit.set` in plain text and encrypts it. Without recipients, only age private keys are refused.
Result<EncryptedEdit> encrypt_edit(const ConfigEdit& edit);

// Why the value of NAME.age is not a file that an identity could open.
std::optional<std::string> age_file_problem(const std::string& value);

}  // namespace conclave::inline v1::internal::releases
