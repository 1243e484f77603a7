# Boost is used as headers only; its Asio is compiled into our own files.
find_package(Boost CONFIG REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(_test|_fuzz|test_[a-z]+)\\.cc$")
conclave_library(peer SOURCES ${sources} DEPS base metrics tls LIBS Boost::headers resolv)

file(GLOB tests CONFIGURE_DEPENDS *_test.cc test_*.cc)
conclave_test(peer_test SOURCES ${tests} DEPS peer LIBS ${CMAKE_DL_LIBS} LABELS threads)
conclave_fuzzer(peer_frame_fuzz SOURCES frame_fuzz.cc DEPS peer)

# Asio puts fences around handlers, which TSan does not model; nothing of ours relies on them.
if(CONCLAVE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(conclave_peer PRIVATE -Wno-tsan)
  target_compile_options(peer_test PRIVATE -Wno-tsan)
endif()
