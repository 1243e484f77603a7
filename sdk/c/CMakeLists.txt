# The C interface: conclave::c (shared, for every language that can call C) and conclave::c_static. Headers in
# include/conclave_c, one source file a recipe; all of it is written over the C++ SDK's public headers.
add_library(conclave_c_objects OBJECT
  src/barrier.cc
  src/binding.cc
  src/claim.cc
  src/client.cc
  src/config.cc
  src/contender.cc
  src/counter.cc
  src/defaults.cc
  src/discovery.cc
  src/election.cc
  src/kv.cc
  src/lease.cc
  src/multi_mutex.cc
  src/mutex.cc
  src/queue.cc
  src/registry.cc
  src/semaphore.cc
  src/session.cc
  src/shared_mutex.cc
  src/txn.cc
  src/watch.cc
)
conclave_sdk_target(conclave_c_objects)
target_compile_options(conclave_c_objects PRIVATE -fvisibility=hidden -fvisibility-inlines-hidden)
target_include_directories(conclave_c_objects PRIVATE include)
target_link_libraries(conclave_c_objects PRIVATE conclave_sdk)

# Adds src/formats.cc and the optional document formats to a library that contains the C SDK.
function(conclave_c_formats target)
  target_sources(${target} PRIVATE ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/src/formats.cc)
  foreach(format toml yaml)
    if(TARGET conclave_${format})
      string(TOUPPER ${format} name)
      target_link_libraries(${target} PRIVATE conclave_${format})
      target_compile_definitions(${target} PRIVATE CONCLAVE_WITH_${name})
    endif()
  endforeach()
endfunction()

# Gives a shared library with a C interface its own hidden libstdc++, so that programs with an older one can load it.
# cpprestsdk and the sanitizers need the shared libstdc++.
function(conclave_c_private_runtime target)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CONCLAVE_TRANSPORT STREQUAL beast AND NOT CONCLAVE_SANITIZE)
    target_link_options(${target} PRIVATE -static-libstdc++)
  endif()
endfunction()

# Nothing but the symbols of src/conclave.map is exported; a new one gets the version of the release that brings it.
set(map ${CMAKE_CURRENT_SOURCE_DIR}/src/conclave.map)
add_library(conclave_c SHARED $<TARGET_OBJECTS:conclave_c_objects>)
set(soversion 1)  # increase it when a symbol is removed or changed
set_target_properties(conclave_c PROPERTIES VERSION ${soversion}.${PROJECT_VERSION} SOVERSION ${soversion}
  LINKER_LANGUAGE CXX LINK_DEPENDS ${map} EXPORT_NAME c)
conclave_c_formats(conclave_c)
conclave_c_private_runtime(conclave_c)
# nodelete: what runs when the program forks or ends must still be there after a dlclose.
target_link_options(conclave_c PRIVATE -Wl,--version-script=${map} -Wl,-z,nodelete)
if(CONCLAVE_SANITIZE MATCHES undefined AND CMAKE_C_COMPILER_ID MATCHES Clang)
  # clang puts the sanitizers into the program, and their part for C++ only if it is told to.
  target_link_options(conclave_c INTERFACE $<BUILD_INTERFACE:-fsanitize-link-c++-runtime>)
  target_link_libraries(conclave_c INTERFACE $<BUILD_INTERFACE:stdc++>)
elseif(NOT CONCLAVE_SANITIZE)
  target_link_options(conclave_c PRIVATE -Wl,-z,defs)
endif()

add_library(conclave_c_static STATIC $<TARGET_OBJECTS:conclave_c_objects>)
set_target_properties(conclave_c_static PROPERTIES LINKER_LANGUAGE CXX EXPORT_NAME c_static)

foreach(library conclave_c conclave_c_static)
  conclave_sdk_target(${library})
  target_link_libraries(${library} PRIVATE conclave_sdk)
  target_include_directories(${library} PUBLIC
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
endforeach()
add_library(conclave::c ALIAS conclave_c)
add_library(conclave::c_static ALIAS conclave_c_static)

# find_package(conclave_c) gives conclave::c and needs nothing else, not even a C++ compiler. conclave::c_static wants the
# C++ SDK and what that wants: it is in its package, find_package(conclave).
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/conclave_c)
conclave_install(TARGETS conclave_c EXPORT conclave_c-targets)
conclave_install(TARGETS conclave_c_static EXPORT conclave-targets)
conclave_install(EXPORT conclave_c-targets NAMESPACE conclave:: FILE conclave_c-config.cmake DESTINATION ${package})
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/conclave_c-config-version.cmake
  VERSION ${PROJECT_VERSION} COMPATIBILITY SameMajorVersion)
conclave_install(FILES ${CMAKE_CURRENT_BINARY_DIR}/conclave_c-config-version.cmake DESTINATION ${package})
conclave_install(DIRECTORY include/conclave_c DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})

if(CONCLAVE_TESTS)
  add_subdirectory(tests)
endif()
