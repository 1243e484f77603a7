set(protos
  auth.proto
  auth_kinds.proto
  auth_state.proto
  batch.proto
  clients.proto
  election.proto
  entry.proto
  health.proto
  kv.proto
  lock.proto
  once.proto
  peer.proto
  reflection.proto
  reflection_v1alpha.proto
  rpc.proto
  services.proto)
set(generated)
foreach(proto ${protos})
  get_filename_component(stem ${proto} NAME_WE)
  set(out ${PROJECT_BINARY_DIR}/generated/api/${stem}.pb)
  add_custom_command(
    OUTPUT ${out}.cc ${out}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${PROJECT_BINARY_DIR}/generated api/${proto}
    DEPENDS ${protos} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM)
  list(APPEND generated ${out}.cc)
endforeach()
add_library(conclave_api STATIC ${generated})
set_target_properties(conclave_api PROPERTIES UNITY_BUILD OFF)  # protoc gives each file the same static names
target_include_directories(conclave_api SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(conclave_api PUBLIC protobuf::libprotobuf Threads::Threads)
if(CMAKE_BUILD_TYPE STREQUAL Checked)
  target_compile_options(conclave_api PRIVATE -O1)  # every server test parses messages, and they rarely change
endif()
if(CONCLAVE_PRECOMPILED)
  set_property(TARGET conclave_api PROPERTY CXX_COMPILER_LAUNCHER ${CONCLAVE_PRECOMPILE_LAUNCHER})
  target_precompile_headers(conclave_api PRIVATE <google/protobuf/message.h> <google/protobuf/wire_format.h>)
endif()
