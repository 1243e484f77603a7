# conclave::releases, an optional component of the C++ SDK: numbered releases of a configuration.
if(NOT TARGET conclave_schema)
  message(STATUS "conclave::releases is left out: it needs conclave::schema")
  return()
endif()
conclave_sdk_component(releases LIBS conclave_schema
  SOURCES src/adoption.cc src/canary.cc src/conformance.cc src/draft.cc src/drift.cc src/file_names.cc src/formats.cc
          src/nesting.cc src/offline_check.cc
          src/prefixes.cc src/publish.cc src/settings.cc src/status.cc src/steps.cc src/store.cc src/types.cc
          src/validation.cc src/wait.cc
          src/exposure.cc src/merging.cc src/key_prefixes.cc src/restore.cc src/secrets.cc)
target_include_directories(conclave_releases PRIVATE ../schema/src)
set_target_properties(conclave_releases PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
foreach(format toml yaml)
  if(TARGET conclave_${format})
    string(TOUPPER ${format} name)
    target_link_libraries(conclave_releases PRIVATE conclave_${format})
    target_compile_definitions(conclave_releases PRIVATE CONCLAVE_WITH_${name})
  endif()
endforeach()

if(CONCLAVE_TESTS AND TARGET conclave_toml AND TARGET conclave_yaml)
  conclave_fuzzer(sdk_document_fuzzer SOURCES src/document_fuzzer.cc DEPS releases toml yaml)
endif()
if(TARGET sdk_document_fuzzer)
  target_include_directories(sdk_document_fuzzer PRIVATE ../cpp/src)
endif()

# The tests join an existing program, which also runs against etcd.
if(CONCLAVE_TESTS)
  target_link_libraries(sdk_recipe_tests PRIVATE conclave_releases)
  foreach(stem layout_process_test releases_process_test rollout_process_test)
    target_sources(sdk_recipe_tests PRIVATE tests/${stem}.cc)
    add_test(NAME sdk_${stem} COMMAND sdk_recipe_tests --file=${stem}.cc)
    set_tests_properties(sdk_${stem} PROPERTIES TIMEOUT 600 LABELS "sdk_process;process;threads"
      FAIL_REGULAR_EXPRESSION "\\[  SKIPPED \\];Running 0 tests")
  endforeach()
endif()
