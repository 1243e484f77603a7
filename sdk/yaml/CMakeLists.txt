# conclave::yaml, an optional component of the C++ SDK: configuration as one document. Only where yaml-cpp is.
# For a C library: conclave_find_library(fyaml libfyaml.h), then the target conclave_dependency::fyaml.
find_package(yaml-cpp QUIET)
if(NOT yaml-cpp_FOUND)
  message(STATUS "conclave::yaml is left out: there is no yaml-cpp (libyaml-cpp-dev)")
  return()
endif()
conclave_sdk_component(yaml SOURCES src/yaml.cc LIBS yaml-cpp)

if(CONCLAVE_TESTS)
  conclave_test(sdk_yaml_test SOURCES src/yaml_test.cc DEPS yaml)
endif()
