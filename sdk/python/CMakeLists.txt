# The project that pip builds (pyproject.toml). Conclave's own build includes only native/.
cmake_minimum_required(VERSION 4.4)
project(conclave_sdk LANGUAGES NONE)
set(top ${PROJECT_SOURCE_DIR}/../..)

set(CONCLAVE_PYTHON_LIBRARY "" CACHE FILEPATH "A finished libconclave_python.so; if empty, it is compiled")
set(CONCLAVE_PYTHON_NOTICES "" CACHE FILEPATH "Third-party licence notices to include")

find_package(Python 3.15 REQUIRED COMPONENTS Interpreter)
add_custom_target(python_package
  COMMAND Python::Interpreter -B ${PROJECT_SOURCE_DIR}/native/generate_ffi.py ${PROJECT_BINARY_DIR}/_ffi.py
          ${SKBUILD_PROJECT_VERSION})
if(NOT CONCLAVE_PYTHON_LIBRARY)
  set(CMAKE_UNITY_BUILD ON)
  add_subdirectory(${top} conclave)
  add_dependencies(python_package conclave_python)
  set(CONCLAVE_PYTHON_LIBRARY $<TARGET_FILE:conclave_python>)
endif()

install(FILES ${CONCLAVE_PYTHON_LIBRARY} ${PROJECT_BINARY_DIR}/_ffi.py DESTINATION conclave_sdk)
install(FILES ${top}/LICENSE ${top}/NOTICE ${CONCLAVE_PYTHON_NOTICES} DESTINATION ${SKBUILD_METADATA_DIR}/licenses)
