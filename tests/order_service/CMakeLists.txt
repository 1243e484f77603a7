# samples/order_service under load, while the cluster loses its leader.
if(NOT CONCLAVE_TESTS)
  return()
endif()
if(NOT TARGET order_service)
  conclave_skip_tests("samples/order_service needs cpprestsdk" process_order_service SCRIPTS order_service_test.py)
  return()
endif()
add_test(NAME process_order_service COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/order_service_test.py
                                            $<TARGET_FILE:conclave> $<TARGET_FILE:order_service>)
set_tests_properties(process_order_service PROPERTIES LABELS "process;stress;transport" TIMEOUT 300 ${CONCLAVE_EXCLUSIVE})
