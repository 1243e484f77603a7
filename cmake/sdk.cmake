# Functions that declare the SDK's libraries. They also work with CONCLAVE_SDK_ONLY, which does not read conclave.cmake.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
include(${CMAKE_CURRENT_LIST_DIR}/find_library.cmake)
set(CONCLAVE_PACKAGE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/conclave)

# Builds all SDK libraries. A subproject does not get the unprefixed name.
add_custom_target(conclave_sdk_libraries)
if(PROJECT_IS_TOP_LEVEL)
  add_custom_target(sdk)
  add_dependencies(sdk conclave_sdk_libraries)
endif()

# Like install(), for the component "sdk", and only with CONCLAVE_INSTALL.
function(conclave_install)
  if(CONCLAVE_INSTALL)
    install(${ARGN} COMPONENT sdk)
  endif()
endfunction()

# Common settings of a target that compiles or links SDK code. A subproject builds it only if its parent links it.
function(conclave_sdk_target target)
  add_dependencies(conclave_sdk_libraries ${target})
  if(NOT PROJECT_IS_TOP_LEVEL)
    # As for an installed package, the headers cause no warnings.
    set_property(TARGET ${target} APPEND PROPERTY INTERFACE_SYSTEM_INCLUDE_DIRECTORIES
      $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
  endif()
  if(NOT PROJECT_IS_TOP_LEVEL AND NOT CONCLAVE_INSTALL)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  if(CONCLAVE_SDK_ONLY)
    # A parent project's warning flags, and its -Werror, also reach its subdirectories.
    target_compile_options(${target} PRIVATE -w)
  else()
    target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
  endif()
endfunction()

# conclave_sdk_component(NAME SOURCES ... [LIBS ...])
#
# The optional static library conclave::NAME on top of conclave::sdk, with the public headers of ./include. It can include
# the SDK's internal headers. It is exported to conclave-NAME-targets.cmake, so that only its users need its LIBS.
# conclave-config.cmake.in must find every imported target among LIBS; wrap header-only ones in $<BUILD_INTERFACE:...>.
function(conclave_sdk_component name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS" ${ARGN})
  set(target conclave_${name})
  add_library(${target} STATIC ${ARG_SOURCES})
  add_library(conclave::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  conclave_sdk_target(${target})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src
    PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_libraries(${target} PUBLIC conclave_sdk PRIVATE ${ARG_LIBS})
  conclave_install(DIRECTORY include/conclave DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  conclave_install(TARGETS ${target} EXPORT conclave-${name}-targets)
  conclave_install(EXPORT conclave-${name}-targets NAMESPACE conclave:: DESTINATION ${CONCLAVE_PACKAGE_DIR})
endfunction()
