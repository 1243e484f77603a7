// The optional components link from an installed prefix: a schema checks a document of each format.
#include <conclave/config_releases.h>
#include <conclave/schema.h>
#include <conclave/toml.h>
#include <conclave/yaml.h>

int main() {
  const auto schema =
      conclave::Schema::parse(R"({"properties": {"workers": {"maximum": 64}, "host": {"pattern": "^db"}}})");
  if (!schema || !schema->check_document(R"({"workers": 8})") || schema->check_document(R"({"workers": 80})")) return 1;
  for (const auto& set :
       {conclave::read_yaml("host: db1"), conclave::read_toml("host = 'db1'"), conclave::read_env("host=db1")}) {
    if (!set || set->find("host") == nullptr || !schema->check(*set)) return 2;
  }
  // Taking the address links the validation of releases, and with it every format, without a server.
  const volatile auto check = &conclave::ConfigReleases::check;
  return check != nullptr && conclave::diff_config({{"a", "1"}}, {{"a", "2"}}).size() == 1 ? 0 : 3;
}
