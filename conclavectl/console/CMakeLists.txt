# The web console: the backend that `conclavectl console` starts, with the web application embedded in it.
set(CONCLAVE_CONSOLE AUTO CACHE STRING "Build the console's web application, which needs npm: ON, OFF or AUTO")
find_program(CONCLAVE_NPM npm)
string(TOUPPER "${CONCLAVE_CONSOLE}" wanted)
if(wanted AND NOT CONCLAVE_NPM)
  if(NOT wanted STREQUAL AUTO)
    message(FATAL_ERROR "CONCLAVE_CONSOLE is ${CONCLAVE_CONSOLE}, but npm was not found")
  endif()
  message(WARNING "npm was not found, so conclavectl is built without the console. -DCONCLAVE_CONSOLE=OFF hides this.")
endif()

set(embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cc)
set(embed ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake)
if(wanted AND CONCLAVE_NPM)
  # npm works on a copy, so that the source tree stays clean.
  set(web ${CMAKE_CURRENT_SOURCE_DIR}/web)
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/web)
  file(MAKE_DIRECTORY ${copy})
  file(GLOB settings CONFIGURE_DEPENDS LIST_DIRECTORIES false web/*)
  file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS web/src/*)
  add_custom_command(OUTPUT ${copy}/installed WORKING_DIRECTORY ${copy} VERBATIM
    COMMENT "Installing the console's npm packages (-DCONCLAVE_CONSOLE=OFF builds without them)"
    COMMAND ${CMAKE_COMMAND} -E copy ${web}/package.json ${web}/package-lock.json .
    COMMAND ${CONCLAVE_NPM} ci --omit=dev --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error
    COMMAND ${CMAKE_COMMAND} -E touch installed
    DEPENDS ${web}/package.json ${web}/package-lock.json)
  add_custom_command(OUTPUT ${embedded} WORKING_DIRECTORY ${copy} VERBATIM
    COMMENT "Bundling the console's web application"
    COMMAND ${CMAKE_COMMAND} -E rm -rf src dist
    COMMAND ${CMAKE_COMMAND} -E copy ${settings} .
    COMMAND ${CMAKE_COMMAND} -E copy_directory ${web}/src src
    COMMAND ${CONCLAVE_NPM} run --silent build
    COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} -DDIRECTORY=${copy}/dist -P ${embed}
    DEPENDS ${copy}/installed ${settings} ${web_sources} ${embed})
else()
  add_custom_command(OUTPUT ${embedded} COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} -P ${embed} DEPENDS ${embed} VERBATIM)
endif()

find_package(nlohmann_json 3.10 REQUIRED)
find_package(OpenSSL REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS backend/*.cc)
add_library(conclave_console STATIC ${sources} ${embedded})
target_link_libraries(conclave_console
  PUBLIC conclave_options conclave_sdk conclave_serve absl::synchronization nlohmann_json::nlohmann_json
  PRIVATE conclave_releases absl::strings OpenSSL::Crypto)
target_compile_options(conclave_console PRIVATE $<$<CONFIG:Release>:-O1>)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)
