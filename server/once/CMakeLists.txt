conclave_library(once SOURCES client.cc identity.cc table.cc DEPS base api mvcc)
conclave_test(once_test SOURCES client_test.cc identity_test.cc table_test.cc DEPS once store)
