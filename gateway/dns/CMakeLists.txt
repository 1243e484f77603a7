pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)

conclave_library(gateway_dns SOURCES dns_server.cc handler.cc message.cc service_names.cc tcp_transport.cc udp_transport.cc
  DEPS gateway_catalog serve LIBS PkgConfig::LDNS absl::flat_hash_set)
