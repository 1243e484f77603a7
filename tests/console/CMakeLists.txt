# The console as a process, against real members. The browser test needs Chromium, and installs Playwright into the
# build directory (needs the network once; label `network`).
if(NOT CONCLAVE_TESTS)
  return()
endif()
if(NOT CONCLAVE_CONSOLE OR NOT CONCLAVE_NPM)
  conclave_skip_tests("the console is not built" console_backend console_browser SCRIPTS backend_test.py browser_test.py)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_program(CHROMIUM chromium)

set(helpers ${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/ctl)
set(environment PYTHONDONTWRITEBYTECODE=1 TEST_SERVER=$<TARGET_FILE:conclave> TEST_CTL=$<TARGET_FILE:conclavectl>)

add_test(NAME console_backend COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/backend_test.py -v)
set_tests_properties(console_backend PROPERTIES LABELS "process;memory_process" TIMEOUT 300
                     ENVIRONMENT "${environment};PYTHONPATH=${helpers}")

if(NOT CHROMIUM)
  conclave_skip_tests("Chromium is not installed" console_browser SCRIPTS browser_test.py)
  return()
endif()
set(playwright ${CMAKE_CURRENT_BINARY_DIR}/playwright)
add_test(NAME console_playwright_install COMMAND sh ${PROJECT_SOURCE_DIR}/tests/etcd3gw/install.sh ${Python3_EXECUTABLE}
         ${playwright} ${CMAKE_CURRENT_SOURCE_DIR}/requirements.txt)
set_tests_properties(console_playwright_install PROPERTIES TIMEOUT 600 FIXTURES_SETUP playwright LABELS "process;network")
add_test(NAME console_browser COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/browser_test.py -v)
set_tests_properties(console_browser PROPERTIES TIMEOUT 900 FIXTURES_REQUIRED playwright LABELS "process;network"
                     ENVIRONMENT "${environment};PYTHONPATH=${helpers}:${playwright}")
