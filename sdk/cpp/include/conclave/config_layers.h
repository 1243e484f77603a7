// Combines the layers of a configuration as a ConfigReloader does, for tools and for the tests of a `bind` function.
#pragma once

#include <string>
#include <vector>

#include "conclave/age.h"
#include "conclave/config_publisher.h"
#include "conclave/config_set.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// The keys of one prefix, by what follows it.
struct ConfigLayer {
  std::string prefix = {};
  ConfigMap values = {};
};

// Returns the set that `bind` would get. Later layers win. A key replaces the key of the same name, but documents
// merge: keys whose names end in .json, .yaml, .yml, .toml, .properties or .env. With identities, NAME.age is decrypted
// and laid over NAME. Errors begin with the faulty key, and quote no value if one was decrypted.
//
//   kInvalidArgument   a document that has to be merged is malformed, or an encrypted value is not in age's format
//   kPermissionDenied  no identity opens an encrypted value; kDataLoss: it is corrupt
//   kUnimplemented     YAML or TOML has to be merged, but the program includes no conclave/yaml.h or conclave/toml.h
Result<ConfigSet> merge_layers(const std::vector<ConfigLayer>& layers, Revision revision = {},
                               const std::vector<AgeIdentity>& identities = {});

// One value of a merged set.
struct EffectiveValue {
  std::string key = {};   // its name in the set: "app.yaml"
  std::string name = {};  // inside that document: "pool.size". Empty if the key is no readable document
  std::string value = {};
  std::string layer = {};  // the prefix that supplies it
};

// Lists the values of a set from merge_layers(), ordered by key and name. They include decrypted ones.
std::vector<EffectiveValue> effective_values(const ConfigSet& set);

}  // namespace v1
}  // namespace conclave
