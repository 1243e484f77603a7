# An application with strict warnings, made of samples. They link the static, the shared and the C library.
#   SUBPROJECT    takes the SDK from this tree instead of an installation
#   PROVIDED      the directory with the application's own tl::expected and Boost, which it declares as targets
#   BOOST_LAYOUT  "libraries" for one target per library, or the name of a single target
cmake_minimum_required(VERSION 3.22)
project(application C CXX)
set(top ${PROJECT_SOURCE_DIR}/../../..)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
add_compile_options(-Wall -Wextra -Wshadow -Wconversion -Werror)

function(provide name directory)
  add_library(own_${directory} INTERFACE)
  add_library(${name} ALIAS own_${directory})
  target_include_directories(own_${directory} SYSTEM INTERFACE $<BUILD_INTERFACE:${PROVIDED}/${directory}>)
  target_link_libraries(own_${directory} INTERFACE ${ARGN})
endfunction()

if(PROVIDED)
  provide(tl::expected expected)
endif()
if(BOOST_LAYOUT STREQUAL libraries)
  provide(Boost::beast beast Boost::asio)
  provide(Boost::asio asio Boost::rest)
  provide(Boost::rest rest Boost::config Boost::mpl)
  provide(Boost::mpl mpl Boost::preprocessor Boost::rest)
  provide(Boost::preprocessor preprocessor)
  provide(Boost::config config)
elseif(BOOST_LAYOUT)
  provide(${BOOST_LAYOUT} all)
endif()

if(SUBPROJECT)
  add_subdirectory(${top} conclave)
else()
  find_package(conclave REQUIRED)
  find_package(conclave_c REQUIRED)
endif()

add_subdirectory(${top}/samples/cxx17_program cxx17_program)
add_executable(order_lock ${top}/samples/order_lock/main.cc)
target_link_libraries(order_lock PRIVATE conclave::sdk_shared)
add_executable(c_lock ${top}/samples/c_lock/main.c)
target_link_libraries(c_lock PRIVATE conclave::c)
