# SPDX-License-Identifier: MIT
# The library for projects that take decree with FetchContent or add_subdirectory(): docs/embedding/linking.md.
# It is built from the folder that scripts/plain-sources writes. Meson builds everything else.
if(CMAKE_VERSION VERSION_LESS 4.4)
  message(FATAL_ERROR "decree's sources need CMake 4.4, but this is ${CMAKE_VERSION}. find_package(decree) finds an installed decree "
    "from CMake 3.25 on. A release's static program and its wheel for Python need no build.")
endif()
cmake_minimum_required(VERSION 4.4)
project(decree LANGUAGES C)

execute_process(RESULT_VARIABLE decree_status ERROR_VARIABLE decree_error
  COMMAND "${PROJECT_SOURCE_DIR}/scripts/check-compiler" "${CMAKE_C_COMPILER}")
if(NOT decree_status EQUAL 0)
  message(FATAL_ERROR "${decree_error}")
endif()

if(PROJECT_IS_TOP_LEVEL)
  message(STATUS "decree: CMake builds only the library. For the program and the tests, run make in ${PROJECT_SOURCE_DIR}.")
endif()

find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 QUIET)
if(NOT DEFINED DECREE_ONLY)
  set(DECREE_ONLY "" CACHE STRING "The parts of the library, such as node or node,log; empty for all")
endif()
set(decree_tls_default OFF)
set(decree_sim_default OFF)
if(NOT DECREE_ONLY)
  set(decree_tls_default ${OPENSSL_FOUND})
  set(decree_sim_default ON)
endif()
option(DECREE_TLS "TLS between members; without DECREE_ONLY, on by default if OpenSSL is installed" ${decree_tls_default})
option(DECREE_SIM "The simulator, decree/sim.h; without DECREE_ONLY, on by default" ${decree_sim_default})

# A project that builds libuv itself has one of its targets.
if(TARGET uv_a)
  set(decree_uv uv_a)
elseif(TARGET uv)
  set(decree_uv uv)
else()
  find_path(DECREE_UV_INCLUDE_DIR uv.h)
  find_library(DECREE_UV_LIBRARY uv)
  if(NOT DECREE_UV_INCLUDE_DIR OR NOT DECREE_UV_LIBRARY)
    message(FATAL_ERROR "decree needs libuv 1.44 or later: install libuv1-dev, or add its prefix to CMAKE_PREFIX_PATH")
  endif()
  set(decree_uv "${DECREE_UV_LIBRARY}")
endif()
find_path(DECREE_XXHASH_INCLUDE_DIR xxhash.h)
if(NOT DECREE_XXHASH_INCLUDE_DIR)
  message(FATAL_ERROR "decree needs the header xxhash.h: install libxxhash-dev, or set DECREE_XXHASH_INCLUDE_DIR")
endif()

set(decree_parts --units)
foreach(part IN LISTS DECREE_ONLY)
  list(APPEND decree_parts --only "${part}")
endforeach()
if(DECREE_TLS)
  find_package(OpenSSL 3.0 REQUIRED)
  list(APPEND decree_parts --tls)
endif()
if(DECREE_SIM)
  list(APPEND decree_parts --sim)
endif()

set(decree_plain "${PROJECT_BINARY_DIR}/plain")
execute_process(RESULT_VARIABLE decree_status OUTPUT_QUIET
  COMMAND "${Python3_EXECUTABLE}" "${PROJECT_SOURCE_DIR}/scripts/plain-sources" "${decree_plain}" ${decree_parts}
    --cc "${CMAKE_C_COMPILER}" -I "${DECREE_XXHASH_INCLUDE_DIR}")
if(NOT decree_status EQUAL 0)
  message(FATAL_ERROR "decree: scripts/plain-sources has failed; its reason is above")
endif()

# When a source changes, as after a pull, the folder is written again.
file(GLOB_RECURSE decree_originals CONFIGURE_DEPENDS src/*.c src/*.h include/*.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${decree_originals} scripts/plain-sources)

file(GLOB decree_sources "${decree_plain}/*.c")
add_library(decree ${decree_sources})
add_library(decree::decree ALIAS decree)
set_target_properties(decree PROPERTIES C_STANDARD 23 POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF SOVERSION 1
  C_VISIBILITY_PRESET default)
# The parent's warnings are meant for the parent's code.
target_compile_options(decree PRIVATE -w)
target_include_directories(decree SYSTEM INTERFACE "$<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>")
if(DECREE_UV_INCLUDE_DIR)
  target_include_directories(decree PRIVATE "${DECREE_UV_INCLUDE_DIR}")
endif()
target_link_libraries(decree PRIVATE ${decree_uv} Threads::Threads)
if(DECREE_TLS)
  target_link_libraries(decree PRIVATE OpenSSL::SSL OpenSSL::Crypto)
endif()
if(BUILD_SHARED_LIBS)
  # A static library is a part of the parent's program, and is hardened as that is.
  string(TOUPPER "${CMAKE_BUILD_TYPE}" decree_type)
  separate_arguments(decree_flags UNIX_COMMAND "${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${decree_type}}")
  execute_process(OUTPUT_VARIABLE decree_hardening
    COMMAND "${Python3_EXECUTABLE}" "${PROJECT_SOURCE_DIR}/scripts/hardening" "${CMAKE_C_COMPILER}" ${decree_flags})
  string(REGEX MATCH "([^\n]*)\n([^\n]*)" decree_hardening "${decree_hardening}")
  target_compile_options(decree PRIVATE "SHELL:${CMAKE_MATCH_1}")
  target_link_options(decree PRIVATE "SHELL:${CMAKE_MATCH_2}")
  # It is never unloaded, because OpenSSL keeps a callback into it.
  target_link_options(decree PRIVATE "LINKER:-z,nodelete" "LINKER:--version-script=${PROJECT_SOURCE_DIR}/decree.map")
endif()
