find_package(Boost 1.74 CONFIG REQUIRED)
add_executable(asio_transfers main.cc transfer.cc)
target_link_libraries(asio_transfers PRIVATE conclave::sdk Boost::headers)
# Boost 1.74 does not detect that clang supports coroutines.
target_compile_definitions(asio_transfers PRIVATE BOOST_ASIO_HAS_CO_AWAIT=1)
# TSan does not model the fences in Asio's headers.
target_compile_options(asio_transfers PRIVATE -Wall -Wextra -Wpedantic $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
