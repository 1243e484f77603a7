# conclave::toml, an optional component of the C++ SDK: configuration as one TOML document.
# Only the headers of toml++ are used (src/toml_library.h); its CMake target may stand for a shared library.
find_path(CONCLAVE_TOMLPLUSPLUS_INCLUDE_DIR toml++/toml.h)
if(NOT CONCLAVE_TOMLPLUSPLUS_INCLUDE_DIR)
  message(STATUS "conclave::toml is left out: toml++ (libtomlplusplus-dev) was not found")
  return()
endif()
conclave_sdk_component(toml SOURCES src/prescan.cc src/toml.cc)
target_include_directories(conclave_toml SYSTEM PRIVATE ${CONCLAVE_TOMLPLUSPLUS_INCLUDE_DIR})

if(CONCLAVE_TESTS)
  conclave_test(sdk_toml_test SOURCES src/toml_test.cc DEPS toml)
endif()
