# The HTTP, TCP and gRPC health probes that `conclavectl service register` and the gateway share.
find_package(CURL REQUIRED)
find_package(OpenSSL REQUIRED)

conclave_library(probe SOURCES authorities.cc event_loop.cc exchange.cc ip_address.cc networks.cc runner.cc target.cc url.cc DEPS sdk serve
  LIBS absl::strings absl::synchronization CURL::libcurl OpenSSL::Crypto)
if(CONCLAVE_TESTS)
  # Not labelled "threads": ThreadSanitizer does not see the locking in Debian's Abseil.
  conclave_test(probe_tests SOURCES networks_test.cc runner_test.cc target_test.cc DEPS probe)
endif()
