find_package(OpenSSL REQUIRED)
conclave_library(tls SOURCES self_signed.cc tls_context.cc tls_session.cc DEPS base LIBS OpenSSL::SSL)
conclave_test(tls_test SOURCES self_signed_test.cc DEPS tls)
target_link_options(tls_test PRIVATE LINKER:--wrap=fsync)
