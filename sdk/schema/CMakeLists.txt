# conclave::schema, an optional component of the C++ SDK: configuration held against a JSON Schema. It needs nothing but the SDK.
add_library(conclave_schema STATIC src/checker.cc src/place.cc src/rules.cc src/schema.cc src/values.cc)
add_library(conclave::schema ALIAS conclave_schema)
target_compile_options(conclave_schema PRIVATE -Wall -Wextra -Wpedantic -Werror
  $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
target_include_directories(conclave_schema PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_include_directories(conclave_schema PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src)  # json.h
target_link_libraries(conclave_schema PUBLIC conclave_sdk)
conclave_precompile(conclave_schema lib)

include(GNUInstallDirs)
set_target_properties(conclave_schema PROPERTIES EXPORT_NAME schema)
add_dependencies(sdk conclave_schema)
install(TARGETS conclave_schema EXPORT conclave-targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)
install(DIRECTORY include/conclave DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT sdk)

conclave_test(sdk_schema_test SOURCES src/schema_test.cc DEPS schema LABELS cpu)
