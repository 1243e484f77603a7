// Checks the values of a release against the schema of its prefix.
#pragma once

#include <optional>
#include <vector>

#include "conclave/config_layers.h"
#include "store.h"

namespace conclave::inline v1::internal::releases {

// The record to store for `prefix`. kInvalidArgument if the schema cannot be used.
Result<SchemaRecord> schema_record(const ReleaseSchema& schema, const std::string& prefix);

// Only the schema's verdict on the merged layers, or the reason why the document that it describes cannot be read.
// Without identities, encrypted values may supply any member.
std::optional<ConfigProblem> find_violation(std::vector<ConfigLayer> layers, const SchemaRecord& schema,
                                            const std::vector<AgeIdentity>& identities = {});

// The same for `values` over the live keys of the layers that the schema names. Fails if those cannot be read.
Result<std::optional<ConfigProblem>> find_violation(const Store& store, const Values& values,
                                                    const SchemaRecord& schema);

}  // namespace conclave::inline v1::internal::releases
