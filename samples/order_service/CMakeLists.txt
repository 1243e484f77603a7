# Left out where cpprestsdk or SQLite is missing.
find_package(cpprestsdk QUIET)
find_package(SQLite3 3.35 QUIET)
if(NOT cpprestsdk_FOUND OR NOT SQLite3_FOUND)
  message(STATUS "samples/order_service is not built: it needs cpprestsdk and SQLite 3.35 or later")
  return()
endif()
add_executable(order_service main.cc order_api.cc order_store.cc)
target_link_libraries(order_service PRIVATE conclave::sdk cpprestsdk::cpprest SQLite3::SQLite3)
set_target_properties(order_service PROPERTIES CXX_STANDARD 20)  # Clang rejects cpprestsdk's json.h in C++23
# -O0 saves build time. TSan does not model the fences in Asio's headers.
target_compile_options(order_service PRIVATE -Wall -Wextra -Wpedantic -O0 $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
