set(out ${PROJECT_BINARY_DIR}/generated/history)
add_custom_command(
  OUTPUT ${out}/record.pb.cc ${out}/record.pb.h
  COMMAND ${CMAKE_COMMAND} -E make_directory ${out}
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}/tests --cpp_out=${PROJECT_BINARY_DIR}/generated
          history/record.proto
  DEPENDS record.proto WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM)
add_library(conclave_history_record STATIC ${out}/record.pb.cc)
target_include_directories(conclave_history_record SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(conclave_history_record PUBLIC protobuf::libprotobuf Threads::Threads)

conclave_library(history
  SOURCES attribution.cc check_all.cc history.cc key_model.cc lease_check.cc linearizability.cc lock_check.cc
          record_file.cc revision_check.cc revision_state.cc watch_check.cc
  DEPS base history_record)
set_target_properties(conclave_history PROPERTIES UNITY_BUILD_BATCH_SIZE 8)  # the last files reuse local names
target_include_directories(conclave_history PUBLIC ${PROJECT_SOURCE_DIR}/tests)
conclave_program(history_check SOURCES history_check.cc DEPS history)
set_target_properties(history_check PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
conclave_test(history_test SOURCES generator.cc generator_store.cc ${tests} DEPS history LABELS slow)
