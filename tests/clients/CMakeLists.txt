# Programs written for etcd, as their users use them (README.md has the table). Each client is installed into the build
# folder by a test of its own (label `network`); a failed installation fails that test.
#   ETCDCTL          a list of further etcdctl programs; by default Debian's (package etcd-client)
#   CONCLAVE_ETCD    an etcd program: the SDK's tests, and those of exclusion, run against it too (label `etcd`)
if(NOT TARGET conclave OR NOT CONCLAVE_TESTS)
  message(STATUS "no server or no tests: no tests of clients")
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS clients)
find_program(GO go PATHS /usr/local/go/bin)
set(go_build ${GO} build "-gcflags=all=-N -l -dwarf=false" -ldflags=-s)  # unoptimized, to compile faster
find_program(NODE node)
find_program(NPM npm)
find_program(ETCDCTL etcdctl)
add_subdirectory(recipes)
set(CONCLAVE_ETCD "" CACHE FILEPATH "An etcd program to run the SDK's tests against")
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(there ${CMAKE_CURRENT_BINARY_DIR})

# client_install(NAME COMMAND...): the others of its tests need it.
function(client_install name)
  add_test(NAME client_${name}_install COMMAND ${CONCLAVE_NICE} ${ARGN})
  set_tests_properties(client_${name}_install PROPERTIES TIMEOUT 1500 FIXTURES_SETUP client_${name} LABELS network)
endfunction()

# client_test(NAME FIXTURES [ENVIRONMENT...] COMMAND ...)
function(client_test name fixtures)
  cmake_parse_arguments(ARG "" "" "ENVIRONMENT;COMMAND" ${ARGN})
  add_test(NAME client_${name} COMMAND ${ARG_COMMAND})
  set_tests_properties(client_${name} PROPERTIES TIMEOUT 300 FIXTURES_REQUIRED "${fixtures}" LABELS process
    ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;CONCLAVE_BIN=$<TARGET_FILE:conclave>;${ARG_ENVIRONMENT}")
endfunction()
set(settings ${Python3_EXECUTABLE} ${here}/settings.py $<TARGET_FILE:conclave>)

# client_scenario(NAME FIXTURES [ENVIRONMENT...] COMMAND ...) runs a scenario without and with TLS and authentication.
function(client_scenario name fixtures)
  cmake_parse_arguments(ARG "" "" "ENVIRONMENT;COMMAND" ${ARGN})
  client_test(${name} ${fixtures} ENVIRONMENT ${ARG_ENVIRONMENT} COMMAND ${settings} ${ARG_COMMAND})
  client_test(${name}_secure ${fixtures} ENVIRONMENT ${ARG_ENVIRONMENT} COMMAND ${settings} --secure ${ARG_COMMAND})
endfunction()

# Python: etcd3 and etcd3gw (which ../etcd3gw installs)
client_install(python sh ${here}/../etcd3gw/install.sh ${Python3_EXECUTABLE} ${there}/python ${here}/python/requirements.txt)
client_test(etcd3_python client_python ENVIRONMENT PYTHONPATH=${there}/python PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION=python
  COMMAND ${settings} ${Python3_EXECUTABLE} ${here}/python/etcd3_scenario.py)
client_scenario(etcd3gw etcd3gw ENVIRONMENT PYTHONPATH=${there}/../etcd3gw/client
  COMMAND ${Python3_EXECUTABLE} ${here}/python/etcd3gw_scenario.py)

# Clients of a follower whose disk hangs: Patroni and jetcd here, and Go's below.
set(stalled env PYTHONPATH=${here}/../cluster ${Python3_EXECUTABLE} ${here}/stalled/stalled_test.py
  $<TARGET_FILE:conclave> $<TARGET_FILE:conclavectl> $<TARGET_FILE:stuck_disk>)
foreach(version 3.0.2 4.0.5)
  set(patroni patroni_${version})
  client_install(${patroni} sh ${here}/../etcd3gw/install.sh ${Python3_EXECUTABLE} ${there}/${patroni} ${here}/stalled/patroni-${version}.txt)
  client_test(stalled_${patroni} client_${patroni}
    COMMAND ${stalled} -- env PYTHONPATH=${there}/${patroni} ${Python3_EXECUTABLE} ${here}/stalled/patroni_worker.py)
endforeach()
conclave_long_test(long_stalled_jetcd ${stalled} --auth -- sh ${here}/stalled/jetcd_worker.sh ${there}/jetcd.classpath)

# Node: etcd3
if(NODE AND NPM)
  client_install(node sh ${here}/node/install.sh ${NPM} ${there}/node)
  client_scenario(etcd3_node client_node ENVIRONMENT NODE_PATH=${there}/node/node_modules COMMAND ${NODE} ${here}/node/scenario.js)
else()
  conclave_skip_tests("Node.js and npm are not installed" client_etcd3_node client_etcd3_node_secure)
endif()

# Go: the client, and with it etcdctl and benchmark of the same release, and the programs of ../gateway/consumers
set(etcdctls ${ETCDCTL})
if(GO)
  client_install(go ${CMAKE_COMMAND} -E chdir ${here}/go ${go_build} -o ${there}/go/
                 . ./consumers go.etcd.io/etcd/etcdctl/v3 go.etcd.io/etcd/v3/tools/benchmark)
  set_tests_properties(client_go_install PROPERTIES RESOURCE_LOCK go_build ${CONCLAVE_CPU_BOUND})  # shares packages with recipes/
  client_scenario(go client_go COMMAND ${there}/go/clients scenario)
  client_test(benchmark client_go COMMAND ${settings} sh ${here}/benchmark.sh ${there}/go/benchmark)
  client_test(stalled_go client_go COMMAND ${stalled} --service ${there}/go/etcdctl -- ${there}/go/clients work)
  client_test(stalled_go_auth client_go COMMAND ${stalled} --auth --service ${there}/go/etcdctl -- ${there}/go/clients work)
  list(APPEND etcdctls ${there}/go/etcdctl)

  add_executable(holder holder.cc)
  target_link_libraries(holder PRIVATE conclave_options conclave::sdk)
  conclave_compile_quickly(holder)
  set_target_properties(holder PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  set(exclusion ${Python3_EXECUTABLE} ${here}/exclusion_test.py)
  client_test(exclusion client_go COMMAND ${exclusion} $<TARGET_FILE:conclave> $<TARGET_FILE:holder> ${there}/go/clients ${there}/go/etcdctl)

  conclave_previous_release(version)
  conclave_long_test(long_released_exclusion env PYTHONPATH=${here}/../cluster ${Python3_EXECUTABLE} ${here}/released_exclusion_test.py
    $<TARGET_FILE:conclave> $<TARGET_FILE:holder> ${there}/go/clients ${version})
  set_tests_properties(long_released_exclusion PROPERTIES FIXTURES_REQUIRED client_go)
else()
  conclave_skip_tests("Go is not installed" client_go client_go_secure client_benchmark client_exclusion client_etcdctl_go
    client_stalled_go client_stalled_go_auth long_released_exclusion)
endif()

add_executable(sharer sharer.cc)
target_link_libraries(sharer PRIVATE conclave_options conclave::sdk)
conclave_compile_quickly(sharer)
set_target_properties(sharer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
conclave_previous_release(version)
conclave_long_test(long_released_sharing env PYTHONPATH=${here}/../cluster ${Python3_EXECUTABLE} ${here}/released_sharing_test.py
  $<TARGET_FILE:conclave> $<TARGET_FILE:sharer> ${version})

set(number 0)
foreach(program ${etcdctls})
  math(EXPR number "${number} + 1")
  set(fixture none)
  if(program STREQUAL ${there}/go/etcdctl)
    set(fixture client_go)
  endif()
  client_test(etcdctl_${number} ${fixture} ENVIRONMENT ETCDCTL=${program}
    COMMAND ${Python3_EXECUTABLE} ${here}/etcdctl_test.py -v)
  client_test(etcdctl_${number}_secure ${fixture} ENVIRONMENT ETCDCTL=${program}
    COMMAND ${settings} --secure ${Python3_EXECUTABLE} ${here}/etcdctl_scenario.py)
  client_test(etcdctl_${number}_refused_streams ${fixture} ENVIRONMENT ETCDCTL=${program} PYTHONPATH=${here}/../cluster
    COMMAND ${Python3_EXECUTABLE} ${here}/refused_streams_test.py -v)
endforeach()
client_test(conclavectl_refused_streams none ENVIRONMENT ETCDCTL=$<TARGET_FILE:conclavectl> PYTHONPATH=${here}/../cluster
  COMMAND ${Python3_EXECUTABLE} ${here}/refused_streams_test.py -v)

include(recipes_on_etcd.cmake)
if(CONCLAVE_ETCD)
  include(etcd.cmake)
endif()
