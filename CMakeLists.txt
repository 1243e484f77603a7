cmake_minimum_required(VERSION 4.4)
project(conclave VERSION 0.6.0 LANGUAGES CXX)

set(minimum_GNU 16)
set(minimum_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${minimum_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "Conclave needs GCC ${minimum_GNU} or Clang ${minimum_Clang}, but ${CMAKE_CXX_COMPILER} is version "
                      "${CMAKE_CXX_COMPILER_VERSION}. Set CXX to a newer compiler and configure a new build directory.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

# As a subproject (FetchContent, add_subdirectory), Conclave declares only the SDK and changes no setting of its parent.
string(COMPARE NOTEQUAL "${PROJECT_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}" subproject)
option(CONCLAVE_SDK_ONLY "Build only the SDK libraries, without tests or the server's dependencies" ${subproject})
option(CONCLAVE_INSTALL "Generate install rules" ${PROJECT_IS_TOP_LEVEL})
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

# A libstdc++ that was configured for an old glibc, such as conda-forge's, times every wait by the wall clock. Setting that
# clock back would then delay keepalives and timeouts.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)

include(cmake/sdk.cmake)
if(CONCLAVE_SDK_ONLY)
  set(CONCLAVE_TESTS OFF)
  add_subdirectory(sdk)
  return()
endif()

enable_language(C)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# The sanitizer builds spend most of their time compiling, so most code is not optimized.
set(CMAKE_CXX_FLAGS_CHECKED "-O0")
set(CMAKE_C_FLAGS_CHECKED "-O0")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")

option(CONCLAVE_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(CONCLAVE_PRODUCTS_ONLY "Build only the server, conclavectl and the SDK" OFF)
if(CONCLAVE_PRODUCTS_ONLY)
  set(CONCLAVE_TESTS OFF)
endif()
option(CONCLAVE_SERVER_ONLY "Build only the server" OFF)
option(CONCLAVE_FUZZ "Build the fuzzers (clang only)" OFF)
set(CONCLAVE_SANITIZE "" CACHE STRING "Sanitizers for everything of ours: 'address,undefined' or 'thread'")

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
endif()

# Every translation unit instantiates the same standard and protobuf templates, so large batches compile much faster.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 32 CACHE STRING "Sources per translation unit in a unity build")

include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=mold CONCLAVE_USE_MOLD)

include(cmake/conclave.cmake)
include(cmake/tests.cmake)
enable_testing()
if(NOT CONCLAVE_SERVER_ONLY AND NOT CONCLAVE_PRODUCTS_ONLY)
  find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)  # once, because each search runs the interpreter
endif()

add_subdirectory(base)
add_subdirectory(api)
add_subdirectory(server)
conclave_install_program(conclave server)
if(NOT CONCLAVE_SERVER_ONLY)
  add_subdirectory(sdk)
  add_subdirectory(conclavectl)
endif()
if(NOT CONCLAVE_SERVER_ONLY AND NOT CONCLAVE_PRODUCTS_ONLY)
  add_subdirectory(samples)
  add_subdirectory(bench)
  add_subdirectory(tests)
endif()
