find_package(OpenSSL REQUIRED)
conclave_library(tls SOURCES certificate.cc cipher_suites.cc credentials.cc pem.cc self_signed.cc tls_context.cc tls_session.cc
                 DEPS base LIBS OpenSSL::SSL)
conclave_test(tls_test SOURCES files_test.cc self_signed_test.cc DEPS tls)
target_link_options(tls_test PRIVATE LINKER:--wrap=fsync)
