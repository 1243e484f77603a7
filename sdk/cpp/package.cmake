# What `cmake --install build --component sdk` leaves: headers, conclave::sdk (static) and conclave::sdk_shared, their CMake
# package and the files of pkg-config. The shared library is made of the static one; it exports the namespace conclave alone
# and carries major and minor version in its SONAME (until 1.0 a minor one may break binaries).
set_target_properties(conclave_sdk PROPERTIES EXPORT_NAME sdk)

if(NOT CONCLAVE_SANITIZE)
  set(map ${CMAKE_CURRENT_SOURCE_DIR}/src/conclave.map)
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/shared.cc CONTENT "")
  add_library(conclave_sdk_shared SHARED ${CMAKE_CURRENT_BINARY_DIR}/shared.cc)
  add_library(conclave::sdk_shared ALIAS conclave_sdk_shared)
  set_target_properties(conclave_sdk_shared PROPERTIES OUTPUT_NAME conclave EXPORT_NAME sdk_shared VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} LINK_DEPENDS ${map})
  conclave_sdk_target(conclave_sdk_shared)
  conclave_sdk_headers(conclave_sdk_shared)
  # nodelete: what runs when the program forks or ends must still be there after a dlclose.
  target_link_options(conclave_sdk_shared PRIVATE -Wl,--version-script=${map} -Wl,-z,defs -Wl,-z,nodelete)
  target_link_libraries(conclave_sdk_shared PRIVATE -Wl,--whole-archive conclave_sdk -Wl,--no-whole-archive
    PUBLIC Threads::Threads)
  conclave_install(TARGETS conclave_sdk_shared EXPORT conclave-shared-targets)
  conclave_install(EXPORT conclave-shared-targets NAMESPACE conclave:: DESTINATION ${CONCLAVE_PACKAGE_DIR})
endif()

conclave_install(TARGETS conclave_sdk EXPORT conclave-targets)
conclave_install(DIRECTORY include/conclave DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
conclave_install(EXPORT conclave-targets NAMESPACE conclave:: DESTINATION ${CONCLAVE_PACKAGE_DIR})
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/conclave-config-version.cmake
  VERSION ${PROJECT_VERSION} COMPATIBILITY SameMajorVersion)  # source compatibility; the SONAME covers binaries
configure_file(conclave-config.cmake.in conclave-config.cmake @ONLY)
conclave_install(FILES ${CMAKE_CURRENT_BINARY_DIR}/conclave-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/conclave-config-version.cmake
  ${PROJECT_SOURCE_DIR}/cmake/find_library.cmake DESTINATION ${CONCLAVE_PACKAGE_DIR})

file(RELATIVE_PATH up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)  # the prefix, wherever `cmake --install --prefix` puts it
string(REGEX REPLACE "/$" "" up "${up}")
foreach(file conclave conclave_c)
  configure_file(${file}.pc.in ${CMAKE_CURRENT_BINARY_DIR}/${file}.pc @ONLY)
  conclave_install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()
