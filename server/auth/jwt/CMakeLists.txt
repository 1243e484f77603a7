find_package(OpenSSL REQUIRED)
pkg_check_modules(libjwt REQUIRED IMPORTED_TARGET libjwt)
conclave_library(jwt SOURCES jwt.cc jwt_keys.cc DEPS base LIBS PkgConfig::libjwt OpenSSL::Crypto)
conclave_test(jwt_test SOURCES jwt_test.cc DEPS jwt)
