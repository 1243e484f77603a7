conclave_library(once SOURCES client.cc identity.cc table.cc DEPS base api mvcc)
