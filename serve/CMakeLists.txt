# Listening sockets and the HTTP server that the console and the gateway share.
find_package(absl REQUIRED)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.71)

add_library(conclave_serve STATIC http_server.cc listener.cc)
target_link_libraries(conclave_serve PUBLIC conclave_options PRIVATE absl::strings absl::synchronization PkgConfig::MICROHTTPD)
