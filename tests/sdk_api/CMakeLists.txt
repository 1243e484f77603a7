# The programs that the SDK's interface was drawn up with, as they stand there (sdk/cpp/tests/api, sdk/c/tests/api): they
# compile without a warning, and start without a server.
if(NOT CONCLAVE_TESTS)
  return()
endif()

add_library(sdk_api_world OBJECT world.cc)
target_link_libraries(sdk_api_world PRIVATE conclave_options conclave::sdk)
conclave_compile_quickly(sdk_api_world)

set(folder ${CMAKE_BINARY_DIR}/tests/sdk_api)
function(sdk_api_program name)
  add_executable(sdk_api_${name} ${ARGN})
  target_compile_options(sdk_api_${name} PRIVATE -Wall -Wextra -Wpedantic)
  target_link_libraries(sdk_api_${name} PRIVATE sdk_api_world ${CMAKE_DL_LIBS})
  # The libraries find world.cc's connect() and getaddrinfo().
  set_target_properties(sdk_api_${name} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${folder}
    ENABLE_EXPORTS ON)
endfunction()
foreach(name config discover elect lock reconcile register)
  sdk_api_program(${name} ${PROJECT_SOURCE_DIR}/sdk/cpp/tests/api/${name}.cc)
  target_link_libraries(sdk_api_${name} PRIVATE conclave::sdk)
  conclave_compile_quickly(sdk_api_${name})
endforeach()
sdk_api_program(c_register ${PROJECT_SOURCE_DIR}/sdk/c/tests/api/register.c)
sdk_api_program(c_pay ${PROJECT_SOURCE_DIR}/sdk/c/tests/api/pay.c pay_main.c)
foreach(name c_register c_pay)
  target_link_libraries(sdk_api_${name} PRIVATE conclave::c_static)
  set_target_properties(sdk_api_${name} PROPERTIES LINKER_LANGUAGE CXX C_STANDARD 99 C_EXTENSIONS OFF)
endforeach()

# By hand: late_server.py .../conclave build/tests/sdk_api 30
add_test(NAME sdk_api_late_server COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/late_server.py
                                          $<TARGET_FILE:conclave> ${folder} 3)
set_tests_properties(sdk_api_late_server PROPERTIES LABELS "process;transport" TIMEOUT 180 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

add_test(NAME sdk_api_refused COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/refused_test.py
                                      ${CMAKE_CXX_COMPILER} -std=c++20 -I${PROJECT_SOURCE_DIR}/sdk/cpp/include)
set_tests_properties(sdk_api_refused PROPERTIES LABELS checks TIMEOUT 120)

add_test(NAME sdk_api_asio_choice COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/asio_choice_test.py
                                          ${CMAKE_CXX_COMPILER} -std=c++20 -I${PROJECT_SOURCE_DIR}/sdk/cpp/include)
set_tests_properties(sdk_api_asio_choice PROPERTIES LABELS checks TIMEOUT 120)

add_test(NAME sdk_api_asio_options COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/asio_options_test.py
                                           ${CMAKE_CXX_COMPILER} -std=c++20 -I${PROJECT_SOURCE_DIR}/sdk/cpp/include)
set_tests_properties(sdk_api_asio_options PROPERTIES LABELS checks TIMEOUT 300)

# The pieces of the guide compile as they stand there; those of docs/use/sdk-c.md are in sdk/c/tests, the README's in tests/checks.
add_test(NAME sdk_guide COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/guide_test.py ${PROJECT_SOURCE_DIR}/docs/use/sdk.md
                                ${CMAKE_CXX_COMPILER} -std=c++20 -Wall -Wextra -Wpedantic -Werror -DBOOST_ASIO_HAS_CO_AWAIT=1
                                -I${PROJECT_SOURCE_DIR}/sdk/cpp/include -I${PROJECT_SOURCE_DIR}/sdk/schema/include
                                -I${PROJECT_SOURCE_DIR}/sdk/yaml/include -I${PROJECT_SOURCE_DIR}/sdk/toml/include
                                -I${PROJECT_SOURCE_DIR}/sdk/releases/include)
set_tests_properties(sdk_guide PROPERTIES LABELS checks TIMEOUT 120)

add_test(NAME sdk_guide_fencing COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/fencing_test.py)
set_tests_properties(sdk_guide_fencing PROPERTIES LABELS checks TIMEOUT 60)
