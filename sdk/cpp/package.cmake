# What `cmake --install build --component sdk` leaves: headers, conclave::sdk (static) and conclave::sdk_shared, their CMake
# package and the files of pkg-config. The shared library is made of the static one; it exports the namespace conclave alone
# and carries major and minor version in its SONAME (until 1.0 a minor one may break binaries).
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(CONCLAVE_PACKAGE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/conclave)
set_target_properties(conclave_sdk PROPERTIES EXPORT_NAME sdk)

if(NOT CONCLAVE_SANITIZE AND NOT CONCLAVE_FUZZ)
  set(map ${CMAKE_CURRENT_SOURCE_DIR}/src/conclave.map)
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/shared.cc CONTENT "")
  add_library(conclave_sdk_shared SHARED ${CMAKE_CURRENT_BINARY_DIR}/shared.cc)
  add_library(conclave::sdk_shared ALIAS conclave_sdk_shared)
  set_target_properties(conclave_sdk_shared PROPERTIES OUTPUT_NAME conclave EXPORT_NAME sdk_shared VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} LINK_DEPENDS ${map})
  target_compile_features(conclave_sdk_shared PUBLIC cxx_std_20)
  target_include_directories(conclave_sdk_shared INTERFACE $<INSTALL_INTERFACE:include>
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
  # nodelete: what runs when the program forks or ends must still be there after a dlclose.
  target_link_options(conclave_sdk_shared PRIVATE -Wl,--version-script=${map} -Wl,-z,defs -Wl,-z,nodelete)
  target_link_libraries(conclave_sdk_shared PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,conclave_sdk> PUBLIC Threads::Threads)
  install(TARGETS conclave_sdk_shared EXPORT conclave-shared-targets LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)
  install(EXPORT conclave-shared-targets NAMESPACE conclave:: DESTINATION ${CONCLAVE_PACKAGE_DIR} COMPONENT sdk)
endif()

# What the component installs, and nothing else of the tree: cmake --build build --target sdk
add_custom_target(sdk)  # other folders add theirs
add_dependencies(sdk conclave_sdk conclave_testing)
if(TARGET conclave_sdk_shared)
  add_dependencies(sdk conclave_sdk_shared)
endif()
install(TARGETS conclave_sdk EXPORT conclave-targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)
install(DIRECTORY include/conclave DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT sdk)
install(EXPORT conclave-targets NAMESPACE conclave:: DESTINATION ${CONCLAVE_PACKAGE_DIR} COMPONENT sdk)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/conclave-config-version.cmake
  VERSION ${PROJECT_VERSION} COMPATIBILITY SameMinorVersion)
install(FILES conclave-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/conclave-config-version.cmake
  DESTINATION ${CONCLAVE_PACKAGE_DIR} COMPONENT sdk)

file(RELATIVE_PATH up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)  # the prefix, wherever `cmake --install --prefix` puts it
string(REGEX REPLACE "/$" "" up "${up}")
foreach(file conclave conclave_c)
  configure_file(${file}.pc.in ${CMAKE_CURRENT_BINARY_DIR}/${file}.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT sdk)
endforeach()
