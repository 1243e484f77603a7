// Where a value of a layered configuration is stored, for messages.
#pragma once

#include <cstddef>
#include <string>

namespace conclave::inline v1::internal::config {

struct Origin {
  std::string layer = {};  // its prefix
  std::string name = {};   // of the key below that prefix: "app.yaml", or "app.yaml.age"
  std::size_t rank = 0;    // the layer's index; the highest wins
};

}  // namespace conclave::inline v1::internal::config
