# Listening sockets, the HTTP server and host name lookups for the console, the gateway and the probes.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.71)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)

add_library(conclave_serve STATIC certificate.cc http_server.cc listener.cc resolver.cc route_finder.cc)
target_link_libraries(conclave_serve PUBLIC conclave_options
  PRIVATE absl::strings absl::synchronization absl::time PkgConfig::GNUTLS PkgConfig::MICROHTTPD)
