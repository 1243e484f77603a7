# The discovery gateway that `conclavectl gateway` starts. It uses only the SDK's public headers.
find_package(absl REQUIRED)

conclave_library(gateway_catalog SOURCES view/catalog.cc DEPS sdk LIBS absl::flat_hash_map absl::strings)
add_subdirectory(dns)
