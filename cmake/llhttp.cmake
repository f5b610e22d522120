# The library lockstep_llhttp, which parses HTTP/1. It is the system's shared library where there is one. Debian 12 has
# llhttp only as C files, in node-llhttp, and then those are compiled.
pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET libllhttp>=8.1)
if(LLHTTP_FOUND)
  add_library(lockstep_llhttp ALIAS PkgConfig::LLHTTP)
  return()
endif()

find_path(LOCKSTEP_LLHTTP_SOURCE llhttp.c PATH_SUFFIXES share/llhttp PATHS /usr NO_CMAKE_FIND_ROOT_PATH
  DOC "the folder of llhttp.c, api.c and http.c")
find_path(LOCKSTEP_LLHTTP_INCLUDE_DIR llhttp.h HINTS ${LOCKSTEP_LLHTTP_SOURCE}/.. PATH_SUFFIXES include/llhttp include
  NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH DOC "the folder of llhttp.h")
if(NOT LOCKSTEP_LLHTTP_SOURCE OR NOT LOCKSTEP_LLHTTP_INCLUDE_DIR)
  message(FATAL_ERROR "CMake cannot find llhttp 8.1 or later. Install it (Debian 12: node-llhttp, Debian 13: "
    "libllhttp-dev), or set LOCKSTEP_LLHTTP_SOURCE to the folder src of one of its releases. "
    "With -DLOCKSTEP_LIBRARY_ONLY=ON it is not needed.")
endif()
add_library(lockstep_llhttp STATIC
  ${LOCKSTEP_LLHTTP_SOURCE}/llhttp.c ${LOCKSTEP_LLHTTP_SOURCE}/api.c ${LOCKSTEP_LLHTTP_SOURCE}/http.c)
target_compile_options(lockstep_llhttp PRIVATE -w)
target_compile_definitions(lockstep_llhttp PRIVATE LLHTTP_STRICT_MODE=1) # as version 9 always is
target_include_directories(lockstep_llhttp SYSTEM PUBLIC ${LOCKSTEP_LLHTTP_INCLUDE_DIR})
