# PyPI's etcd3gw, as its users use it. The client is installed into the build folder by the first of two tests (needs the
# network once; label `network`).
if(NOT TARGET conclave)
  message(STATUS "no target conclave: no etcd3gw test")
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS clients)
set(client ${CMAKE_CURRENT_BINARY_DIR}/client)
add_test(NAME etcd3gw_install COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/install.sh ${Python3_EXECUTABLE} ${client}
         ${CMAKE_CURRENT_SOURCE_DIR}/requirements.txt)
set_tests_properties(etcd3gw_install PROPERTIES TIMEOUT 600 FIXTURES_SETUP etcd3gw LABELS "process;network")
add_test(NAME etcd3gw COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/etcd3gw_test.py -v)
set_tests_properties(etcd3gw PROPERTIES TIMEOUT 240 FIXTURES_REQUIRED etcd3gw LABELS "process;network"
                     ENVIRONMENT "PYTHONPATH=${client};CONCLAVE_BIN=$<TARGET_FILE:conclave>")
