# The library that the Python package loads: the C SDK, and callbacks for it. It is installed only into a wheel.
add_library(conclave_python MODULE call.cc relay.cc results.cc $<TARGET_OBJECTS:conclave_c_objects>)
conclave_sdk_target(conclave_python)
target_include_directories(conclave_python PRIVATE ../../c/include ../../cpp/src)
target_compile_features(conclave_python PRIVATE cxx_std_23)
target_link_libraries(conclave_python PRIVATE conclave_sdk)
conclave_c_formats(conclave_python)
conclave_c_private_runtime(conclave_python)
set(map ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
set_target_properties(conclave_python PROPERTIES LINK_DEPENDS ${map})
# nodelete: Python unloads the library on exit, while the SDK's threads may still run.
target_link_options(conclave_python PRIVATE -Wl,--version-script=${map} -Wl,-z,nodelete)

if(CONCLAVE_TESTS AND NOT CONCLAVE_SANITIZE)
  add_subdirectory(../tests tests)
endif()
