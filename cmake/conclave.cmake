# Compiler options, and the functions that declare libraries and programs. Tests are in tests.cmake.
#
#   conclave_library(wal SOURCES wal.cc segment.cc DEPS base)       -> target conclave_wal
#   conclave_program(conclave SOURCES main.cc DEPS member rpc)      -> build/bin/conclave
#
# DEPS names this project's libraries; LIBS names third-party ones.

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
# From version 22, protobuf needs Abseil, which only its own package links. Debian's older version has no package.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()
find_package(absl REQUIRED)
# Debian's Abseil includes <ciso646>, which libstdc++ deprecates with #warning.
target_compile_options(absl::config INTERFACE -Wno-cpp)

add_library(conclave_options INTERFACE)
target_compile_options(conclave_options INTERFACE -Wall -Wextra -Wpedantic)
target_include_directories(conclave_options INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/server)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # It takes an unnamed namespace of a source for one of a header when another file includes that source (.ci/run).
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  target_compile_options(conclave_options INTERFACE -Wthread-safety)
endif()
# Keeps the checkout's path out of __FILE__, so that ccache shares objects between checkouts.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  add_compile_options(-fsigned-char)  # as on amd64, where the unit tests run
endif()
if(CONCLAVE_USE_MOLD)
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=mold>)
  # The linker keeps the first copy of a template instantiation. Libraries go first, which mold allows, so that the
  # unoptimized copies in test code do not replace their optimized ones.
  string(REPLACE "<OBJECTS>" "" CMAKE_CXX_LINK_EXECUTABLE "${CMAKE_CXX_LINK_EXECUTABLE}")
  string(REPLACE "<LINK_LIBRARIES>" "<LINK_LIBRARIES> <OBJECTS>" CMAKE_CXX_LINK_EXECUTABLE "${CMAKE_CXX_LINK_EXECUTABLE}")
endif()
if(CONCLAVE_FUZZ AND NOT CONCLAVE_SANITIZE)
  set(CONCLAVE_SANITIZE address,undefined)
endif()
if(CONCLAVE_SANITIZE)
  add_compile_options(-fsanitize=${CONCLAVE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${CONCLAVE_SANITIZE})
endif()
set(CONCLAVE_TEST_FLAGS -O0 -fPIC)  # for test code and its precompiled header
if(CONCLAVE_SANITIZE MATCHES address)
  # Tests start thousands of programs, and relocating the sanitizers' tables would take most of each start.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()

# Headers that nearly every file reads, compiled once: most of a compiler's time here went into reading them again. One set
# for libraries and programs, one for tests (with gtest, not optimised); those below the server's folders have the
# messages, too. Each file must still include what it needs: CONCLAVE_PRECOMPILED=OFF tells.
option(CONCLAVE_PRECOMPILED "Precompile common headers" ON)
set(CONCLAVE_PRECOMPILE_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/precompile.sh ${CMAKE_CXX_COMPILER_LAUNCHER})
set(CONCLAVE_COMMON_HEADERS <algorithm> <array> <atomic> <chrono> <condition_variable> <cstdint> <cstring> <deque> <functional>
  <map> <memory> <mutex> <optional> <set> <span> <sstream> <stop_token> <string> <string_view> <thread> <tuple>
  <unordered_map> <utility> <variant> <vector>)
if(CONCLAVE_PRECOMPILED AND CMAKE_CXX_COMPILER_ID MATCHES Clang)
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-Xclang -fno-pch-timestamp>")  # for ccache
  # CMake would also name the header's source, by an absolute path that ccache hashes as it is.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

# conclave_precompile(TARGET lib|test|client): TARGET reads the set that fits its folder; the first of a kind makes it.
function(conclave_precompile target kind)
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE folder)
  if(CMAKE_BUILD_TYPE STREQUAL Checked AND target MATCHES "^conclave_(member|rpc|sdk)$")
    set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 8)  # most changes recompile one of these in each build
  endif()
  # Under the sanitizers, tests spend their time in these libraries. Optimizing the SDK too would cost more than it saves.
  set(optimization "")
  if(CMAKE_BUILD_TYPE STREQUAL Checked AND kind STREQUAL lib)
    if(target MATCHES "^conclave_(base|schema)$")
      target_compile_options(${target} PRIVATE -O1)
      return()  # their set of headers is not optimized
    elseif(folder MATCHES "^(server|tests|bench)")
      set(optimization -O1)
      target_compile_options(${target} PRIVATE ${optimization})
    endif()
  endif()
  if(NOT CONCLAVE_PRECOMPILED)
    return()
  endif()
  set(name conclave_precompiled_${kind})
  set(headers ${CONCLAVE_COMMON_HEADERS})
  if(kind STREQUAL test)
    list(APPEND headers <gmock/gmock.h> <gtest/gtest.h>)
  endif()
  if(kind STREQUAL client)
    list(APPEND headers <iostream> <conclave/conclave.h>)
  elseif(folder MATCHES "^(server|tests|bench)")
    string(APPEND name _api)
    list(APPEND headers <api/entry.pb.h> <api/rpc.pb.h>)
    # A precompiled header is valid only with the macros that it was compiled with.
    target_compile_definitions(${target} PRIVATE $<TARGET_PROPERTY:protobuf::libprotobuf,INTERFACE_COMPILE_DEFINITIONS>)
  endif()
  if(NOT TARGET ${name})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled/${name}.cc CONTENT "")
    add_library(${name} OBJECT ${PROJECT_BINARY_DIR}/precompiled/${name}.cc)
    target_link_libraries(${name} PRIVATE conclave_options Threads::Threads)
    target_compile_options(${name} PRIVATE ${optimization})
    if(CMAKE_CXX_FLAGS MATCHES -fprofile-use)
      target_compile_options(${name} PRIVATE -Wno-missing-profile)  # no program links this target's object
    endif()
    if(name MATCHES _api)
      target_link_libraries(${name} PRIVATE conclave_api)
    endif()
    if(kind STREQUAL test)
      target_link_libraries(${name} PRIVATE GTest::gmock)
      target_compile_options(${name} PRIVATE ${CONCLAVE_TEST_FLAGS})
    elseif(kind STREQUAL client)
      target_link_libraries(${name} PRIVATE conclave_sdk)
      target_compile_options(${name} PRIVATE -O0)
    endif()
    target_precompile_headers(${name} PRIVATE ${headers})
    set_property(TARGET ${name} PROPERTY CXX_COMPILER_LAUNCHER ${CONCLAVE_PRECOMPILE_LAUNCHER})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${name})
endfunction()

# For small C++ programs over the SDK, such as samples, whose own speed does not matter.
function(conclave_compile_quickly target)
  target_compile_options(${target} PRIVATE -O0 -fPIC)  # must match the precompiled header
  conclave_precompile(${target} client)
endfunction()

function(conclave_deps target deps libs)
  foreach(dep ${deps})
    target_link_libraries(${target} PUBLIC conclave_${dep})
  endforeach()
  target_link_libraries(${target} PUBLIC ${libs} Threads::Threads)
endfunction()

function(conclave_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS;LIBS" ${ARGN})
  add_library(conclave_${name} STATIC ${ARG_SOURCES})
  target_link_libraries(conclave_${name} PUBLIC conclave_options)
  conclave_deps(conclave_${name} "${ARG_DEPS}" "${ARG_LIBS}")
  conclave_precompile(conclave_${name} lib)
endfunction()

function(conclave_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS;LIBS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE conclave_options)
  foreach(dep ${ARG_DEPS})
    target_link_libraries(${name} PRIVATE conclave_${dep})
  endforeach()
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} Threads::Threads)
endfunction()

function(conclave_install_program name component)
  if(CONCLAVE_INSTALL)
    install(TARGETS ${name} COMPONENT ${component})
  endif()
endfunction()
