# conclave::yaml, an optional component of the C++ SDK: configuration as one YAML document.
conclave_find_library(yaml yaml.h)
if(NOT TARGET conclave_dependency::yaml)
  message(STATUS "conclave::yaml is left out: libyaml (libyaml-dev) was not found")
  return()
endif()
conclave_sdk_component(yaml SOURCES src/composer.cc src/event_parser.cc src/yaml.cc LIBS conclave_dependency::yaml)

if(CONCLAVE_TESTS)
  conclave_test(sdk_yaml_test SOURCES src/yaml_test.cc DEPS yaml)
  # Tests across all formats. They are declared here because sdk/schema and sdk/toml are read before this directory.
  if(TARGET conclave_schema AND TARGET conclave_toml)
    conclave_test(sdk_formats_test SOURCES ../cpp/tests/documents/formats_test.cc DEPS schema toml yaml LABELS cpu)
    conclave_test(sdk_redaction_test SOURCES ../cpp/tests/documents/redaction_test.cc DEPS schema toml yaml)
    target_include_directories(sdk_redaction_test PRIVATE ../cpp/src)
  endif()
endif()
