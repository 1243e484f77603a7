add_subdirectory(jwt)
find_package(OpenSSL REQUIRED)
pkg_check_modules(libxcrypt REQUIRED IMPORTED_TARGET libxcrypt)
conclave_library(auth
  SOURCES authority.cc authorize.cc change.cc demand.cc key_ranges.cc password.cc password_cache.cc sessions.cc state.cc
  DEPS base api LIBS OpenSSL::Crypto PkgConfig::libxcrypt)
conclave_test(auth_test SOURCES authorize_test.cc credentials_test.cc DEPS auth)
