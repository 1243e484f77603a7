# The discovery gateway that `conclavectl gateway` starts. It uses only the SDK's public headers, the log queue and the worker pool.
find_package(nlohmann_json 3.10 REQUIRED)

conclave_library(gateway_catalog SOURCES view/catalog.cc DEPS probe sdk LIBS absl::flat_hash_map absl::strings)
add_subdirectory(dns)

file(GLOB sources CONFIGURE_DEPENDS *.cc access/*.cc agent/*.cc checks/*.cc definition/*.cc http/*.cc support/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
conclave_library(gateway SOURCES ${sources} view/definition_view.cc view/key_table.cc view/views.cc
  DEPS gateway_catalog gateway_dns log_queue probe sdk serve
  LIBS absl::random_random absl::synchronization nlohmann_json::nlohmann_json)
conclave_test(gateway_rules_test SOURCES agent/ownership_test.cc checks/port_claims_test.cc checks/results_test.cc DEPS gateway)
