pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)

conclave_library(gateway_dns SOURCES dns_server.cc handler.cc host_cache.cc message.cc service_names.cc tcp_transport.cc
  udp_transport.cc warnings.cc DEPS gateway_catalog serve LIBS PkgConfig::LDNS absl::flat_hash_set absl::synchronization)
conclave_test(gateway_dns_handler_test SOURCES handler_test.cc DEPS gateway_dns)
conclave_fuzzer(gateway_dns_fuzz SOURCES handler_fuzz.cc DEPS gateway_dns)
