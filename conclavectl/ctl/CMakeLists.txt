# conclavectl, the command-line client. It uses only the SDK's public headers, the log queue, the console's backend and the gateway.
find_package(CURL REQUIRED)
find_package(nlohmann_json 3.10 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(pugixml 1.11 REQUIRED)
find_path(CONCLAVE_DTL_INCLUDE_DIR dtl/dtl.hpp REQUIRED DOC "Headers of dtl (Debian: libdtl-dev)")
if(NOT TARGET conclave_releases)
  message(FATAL_ERROR "conclavectl needs conclave::releases; install PCRE2 (libpcre2-dev)")
endif()

file(GLOB sources CONFIGURE_DEPENDS backup/*.cc cli/*.cc commands/*.cc doctor/*.cc output/*.cc overview/*.cc process/*.cc sync/*.cc transfer/*.cc
  usage/*.cc)
conclave_program(conclavectl SOURCES main.cc ${sources} DEPS console gateway log_queue probe sdk releases
  LIBS absl::strings absl::time CURL::libcurl nlohmann_json::nlohmann_json OpenSSL::Crypto pugixml::pugixml)
target_include_directories(conclavectl SYSTEM PRIVATE ${CONCLAVE_DTL_INCLUDE_DIR})
target_compile_definitions(conclavectl PRIVATE CONCLAVE_PROJECT_VERSION="${PROJECT_VERSION}")
# The program waits for the network in the optimized SDK. Optimizing its own code would mostly add build time.
target_compile_options(conclavectl PRIVATE $<$<CONFIG:Release>:-O1>)
set_target_properties(conclavectl PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(main.cc ${sources} PROPERTIES UNITY_GROUP commands)
file(GLOB backup_sources backup/*.cc commands/backup.cc)
set_source_files_properties(${backup_sources} PROPERTIES UNITY_GROUP backup)
# These files read input byte by byte. Unoptimized and under the sanitizers, the largest input would take minutes.
if(CMAKE_BUILD_TYPE STREQUAL Checked)
  set_source_files_properties(cli/input.cc cli/words.cc transfer/export_format.cc PROPERTIES
    COMPILE_OPTIONS -O1 SKIP_PRECOMPILE_HEADERS ON)
endif()
conclave_install_program(conclavectl ctl)
