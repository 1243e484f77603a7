# Left out where gRPC is missing.
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
  pkg_check_modules(GRPC QUIET IMPORTED_TARGET grpc++ protobuf)
endif()
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin)
if(NOT GRPC_FOUND OR NOT GRPC_CPP_PLUGIN OR CMAKE_CROSSCOMPILING)
  message(STATUS "samples/grpc_quotes is not built: it needs gRPC for C++ and grpc_cpp_plugin")
  return()
endif()

find_package(Protobuf REQUIRED)
set(out ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(
  OUTPUT quotes.pb.cc quotes.pb.h quotes.grpc.pb.cc quotes.grpc.pb.h
  COMMAND protobuf::protoc --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} --cpp_out=${out} --grpc_out=${out} quotes.proto
  DEPENDS quotes.proto WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
add_library(quotes_api STATIC quotes.pb.cc quotes.grpc.pb.cc)
target_include_directories(quotes_api SYSTEM PUBLIC ${out})
target_link_libraries(quotes_api PUBLIC PkgConfig::GRPC)
# -O0 saves build time. Debian's Abseil includes <ciso646>, which libstdc++ deprecates with #warning.
target_compile_options(quotes_api PUBLIC -O0 -Wno-cpp)

foreach(side server client)
  add_executable(quote_${side} ${side}.cc)
  target_link_libraries(quote_${side} PRIVATE conclave::sdk quotes_api)
  target_compile_options(quote_${side} PRIVATE -Wall -Wextra -Wpedantic)
endforeach()
