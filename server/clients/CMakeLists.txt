conclave_library(clients SOURCES ledger.cc monitor.cc DEPS api base)
conclave_test(clients_test SOURCES clients_test.cc DEPS clients LABELS threads)
