# The SDK's tests of recipes, with the oldest and the newest supported etcd as their server.
function(recipes_on_etcd version etcd fixture program)
  foreach(name ${ARGN})
    client_test(recipes_on_etcd_${version}_${name} ${fixture} ENVIRONMENT CONCLAVE_TEST_SERVER=${etcd}
      COMMAND ${program} --file=${name}_process_test.cc
              "--gtest_filter=-*InFallback.*:*.PassesOnWithinTheTtl*")  # the latter need the machine to themselves
    set_tests_properties(client_recipes_on_etcd_${version}_${name} PROPERTIES
      FAIL_REGULAR_EXPRESSION "\\[  SKIPPED \\];Running 0 tests")
  endforeach()
endfunction()

function(all_recipes_on_etcd version etcd fixture)
  recipes_on_etcd(${version} ${etcd} ${fixture} sdk_coordination_tests multi_mutex mutex shared_mutex watch_start)
  recipes_on_etcd(${version} ${etcd} ${fixture} sdk_recipe_tests barrier burst candidate election queue stm)
endfunction()

all_recipes_on_etcd(oldest ${ETCD} none)
if(GO)
  client_install(etcd ${CMAKE_COMMAND} -E chdir ${here}/go ${go_build} -o ${there}/etcd/etcd go.etcd.io/etcd/server/v3)
  set_tests_properties(client_etcd_install PROPERTIES RESOURCE_LOCK go_build ${CONCLAVE_CPU_BOUND})
  all_recipes_on_etcd(newest ${there}/etcd/etcd client_etcd)
else()
  conclave_skip_tests("Go is not installed" client_recipes_on_etcd_newest)
endif()
