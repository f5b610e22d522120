# Finds the two versions of Lua: 5.4 for the laboratory's scenarios, and 5.1 with cjson and bitop for clients' scripts.
# docs/operating/installing.md describes the options.
#
# Distributions disagree on names, and `liblua` or `lua.h` may be any version, so every candidate is checked by its
# content. A path that the user gives is checked in the same way.

include(${CMAKE_CURRENT_LIST_DIR}/lua51_patches.cmake)

# A validator for find_library and find_path. It rejects a library, or a folder of headers, unless its content matches
# the regular expression in `lua_mark`.
function(lockstep_lua_check result path)
  if(IS_DIRECTORY "${path}")
    set(path "${path}/lua.h")
  endif()
  set(found)
  if(EXISTS "${path}")
    file(STRINGS "${path}" found REGEX "${lua_mark}" LIMIT_COUNT 1)
  endif()
  if(NOT found)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

# Stops unless the option names what `lua_mark` describes. `advice` tells the user what to do.
function(lockstep_lua_require option what advice)
  set(fits TRUE)
  lockstep_lua_check(fits "${${option}}")
  if(NOT ${option})
    message(FATAL_ERROR "CMake cannot find ${what}. ${advice}")
  elseif(NOT fits)
    message(FATAL_ERROR "${option} is ${${option}}, which is not ${what}. ${advice}")
  endif()
endfunction()

# Makes the target lockstep_lua54. The library may be shared or static.
function(lockstep_find_lua54)
  set(names lua5.4 lua-5.4 lua54 lua)
  pkg_search_module(LUA54 QUIET ${names})
  string(CONCAT advice "Install it (Debian: liblua5.4-dev, Fedora: lua-devel, Arch: lua or lua54, Alpine: lua5.4-dev, "
    "conda-forge: lua=5.4), or set LOCKSTEP_LUA54 to the library and LOCKSTEP_LUA54_INCLUDE_DIR to the folder of lua.h. "
    "With -DLOCKSTEP_LIBRARY_ONLY=ON it is not needed.")
  set(lua_mark "Lua 5\\.4\\.")
  find_library(LOCKSTEP_LUA54 NAMES ${names} NAMES_PER_DIR HINTS ${LUA54_LIBRARY_DIRS} PATH_SUFFIXES ${names}
    VALIDATOR lockstep_lua_check DOC "the library of Lua 5.4")
  lockstep_lua_require(LOCKSTEP_LUA54 "the library of Lua 5.4" "${advice}")
  cmake_path(GET LOCKSTEP_LUA54 PARENT_PATH folder)
  set(lua_mark "define LUA_VERSION_NUM[ \t]+504")
  find_path(LOCKSTEP_LUA54_INCLUDE_DIR lua.h HINTS ${folder}/../include ${LUA54_INCLUDE_DIRS} PATH_SUFFIXES ${names}
    VALIDATOR lockstep_lua_check DOC "the folder of the headers of Lua 5.4")
  lockstep_lua_require(LOCKSTEP_LUA54_INCLUDE_DIR "the folder of the headers of Lua 5.4" "${advice}")
  add_library(lockstep_lua54 INTERFACE IMPORTED)
  target_include_directories(lockstep_lua54 INTERFACE ${LOCKSTEP_LUA54_INCLUDE_DIR})
  target_link_libraries(lockstep_lua54 INTERFACE ${LOCKSTEP_LUA54} m ${CMAKE_DL_LIBS})
endfunction()

# Sets `out` to the folder that holds `file`, if the option names source code: a folder, or a tar or zip file of one.
function(lockstep_lua_source out option file)
  set(${out} "" PARENT_SCOPE)
  set(folder "${${option}}")
  if(folder MATCHES "\\.(tar\\.[a-z0-9]+|tgz|zip)$" AND EXISTS "${folder}")
    file(SHA256 "${folder}" digest)
    set(folder ${PROJECT_BINARY_DIR}/lua51/${digest})
    if(NOT EXISTS ${folder})
      file(ARCHIVE_EXTRACT INPUT "${${option}}" DESTINATION ${folder})
    endif()
  elseif(NOT IS_DIRECTORY "${folder}")
    return()
  endif()
  file(GLOB found "${folder}/${file}" "${folder}/*/${file}" "${folder}/*/src/${file}")
  if(NOT found)
    message(FATAL_ERROR "${option} is ${${option}}, which has no ${file}. Set it to the top folder of the source.")
  endif()
  list(GET found 0 found)
  cmake_path(GET found PARENT_PATH found)
  set(${out} "${found}" PARENT_SCOPE)
endfunction()

# Points the option at Debian's source package, unless it names source code already.
function(lockstep_lua_from_debian option package file)
  lockstep_lua_source(source ${option} ${file})
  if(source)
    return()
  endif()
  set(folder ${PROJECT_BINARY_DIR}/sources)
  execute_process(COMMAND ${PROJECT_SOURCE_DIR}/tools/debian-sources ${folder} ${package} RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "On ${CMAKE_SYSTEM_PROCESSOR}, ${package} must be compiled from source, so that scripts compute "
      "what they do on x86-64. Debian's source package could not be fetched. Download the source, and pass "
      "-D${option}=PATH with its folder or its tar file.")
  endif()
  set(${option} ${folder}/${package} PARENT_SCOPE)
endfunction()

# lockstep_lua_part(option what marker-file SOURCES file... NAMES archive... MARK regex PACKAGE debian-package)
# Appends a static library to `lua51_archives`: one that is installed, or one that is compiled from the source that the
# option names. Sets `lua51_source` to the folder of that source, or to nothing.
function(lockstep_lua_part option what file)
  cmake_parse_arguments(PARSE_ARGV 3 arg "" "MARK;PACKAGE" "SOURCES;NAMES")
  set(lua_mark "${arg_MARK}")
  find_library(${option} NAMES ${arg_NAMES} NAMES_PER_DIR PATH_SUFFIXES lua5.1 lua-5.1 lua51 lua/5.1
    VALIDATOR lockstep_lua_check DOC "a static library of ${what}, or its source as a folder or a tar file")
  lockstep_lua_source(source ${option} ${file})
  set(lua51_source "${source}" PARENT_SCOPE)
  string(CONCAT advice "Install it (Debian and Ubuntu: ${arg_PACKAGE}), or download the source of ${what} and pass "
    "-D${option}=PATH with its folder or its tar file. A shared library cannot be used, because lockstep redirects "
    "calls inside Lua to make scripts deterministic.")
  if(NOT source)
    lockstep_lua_require(${option} "a static library of ${what}" "${advice}")
    file(READ "${${option}}" magic LIMIT 7 HEX)
    if(NOT magic STREQUAL "213c617263683e") # "!<arch>"
      message(FATAL_ERROR "${option} is ${${option}}, which is not a static library. ${advice}")
    endif()
    set(lua51_archives ${lua51_archives} ${${option}} PARENT_SCOPE)
    return()
  endif()

  set(files)
  foreach(name IN LISTS arg_SOURCES)
    lockstep_lua_patch(patched "${source}/${name}.c")
    list(APPEND files "${patched}")
  endforeach()
  string(TOLOWER ${option}_built target)
  add_library(${target} STATIC ${files})
  # These replace the project's options. Which calls the compiler leaves in decides how many steps a script takes, so
  # they are the same in every kind of build, and like those of Debian's libraries.
  set_target_properties(${target} PROPERTIES C_EXTENSIONS ON INTERPROCEDURAL_OPTIMIZATION OFF UNITY_BUILD OFF
    COMPILE_OPTIONS "-O2;-w;-fno-lto;-ffp-contract=off;-UNDEBUG;-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2;-DLUA_USE_POSIX"
    INCLUDE_DIRECTORIES "${source};${lua51_headers};${PROJECT_BINARY_DIR}/lua51/include")
  target_compile_options(${target} PRIVATE -fsigned-char -fwrapv -DLOCKSTEP_COMPILES_LUA51
    "SHELL:-include \"${PROJECT_SOURCE_DIR}/src/service/kv/script/lua51_numbers.h\"")
  set(lua51_archives ${lua51_archives} $<TARGET_FILE:${target}> PARENT_SCOPE)
endfunction()

# Adds Lua 5.1 with cjson and bitop to the target, as one object with renamed symbols (lua51.sh).
function(lockstep_add_lua51 target)
  set(lua51_archives)
  set(lua51_headers)
  # Libraries that were compiled for another processor round `%` differently, among other things.
  if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    lockstep_lua_from_debian(LOCKSTEP_LUA51 lua5.1 lvm.c)
    lockstep_lua_from_debian(LOCKSTEP_LUA_CJSON lua-cjson lua_cjson.c)
  endif()
  lockstep_lua_part(LOCKSTEP_LUA51 "Lua 5.1.5" lvm.c PACKAGE liblua5.1-0-dev MARK "Lua 5\\.1\\.5"
    NAMES liblua5.1.a liblua-5.1.a liblua51.a liblua.a
    SOURCES lapi lauxlib lbaselib lcode ldebug ldo ldump lfunc lgc llex lmathlib lmem lobject lopcodes lparser lstate
      lstring lstrlib ltable ltablib ltm lundump lvm lzio)
  set(lua_mark "\"Lua 5\\.1\\.5\"")
  if(lua51_source)
    set(LOCKSTEP_LUA51 ${lua51_source})
    lockstep_lua_require(LOCKSTEP_LUA51 "the source of Lua 5.1.5" "Scripts need exactly that version.")
    set(lua51_headers ${lua51_source})
    # Debian's luaconf.h includes this for the folder of modules, which scripts cannot load.
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/lua51/include/lua5.1-deb-multiarch.h
      CONTENT "#define DEB_HOST_MULTIARCH \"\"\n")
  else()
    cmake_path(GET LOCKSTEP_LUA51 PARENT_PATH folder)
    find_path(LOCKSTEP_LUA51_INCLUDE_DIR lua.h HINTS ${folder}/../include PATH_SUFFIXES lua5.1 lua-5.1 lua51
      VALIDATOR lockstep_lua_check DOC "the folder of the headers of Lua 5.1.5")
    lockstep_lua_require(LOCKSTEP_LUA51_INCLUDE_DIR "the folder of the headers of Lua 5.1.5"
      "Set LOCKSTEP_LUA51_INCLUDE_DIR to the folder of the lua.h that belongs to ${LOCKSTEP_LUA51}.")
    set(lua51_headers ${LOCKSTEP_LUA51_INCLUDE_DIR})
  endif()
  lockstep_lua_part(LOCKSTEP_LUA_BITOP "LuaBitOp 1.0.2" bit.c PACKAGE lua-bitop-dev MARK luaopen_bit
    NAMES liblua5.1-bitop.a liblua-5.1-bitop.a liblua51-bitop.a liblua-bitop.a bit.a SOURCES bit)
  lockstep_lua_part(LOCKSTEP_LUA_CJSON "lua-cjson 2.1.0" lua_cjson.c PACKAGE lua-cjson-dev MARK luaopen_cjson
    NAMES liblua5.1-cjson.a liblua-5.1-cjson.a liblua51-cjson.a liblua-cjson.a cjson.a SOURCES lua_cjson fpconv strbuf)

  # The code includes <lua5.1/lua.h>, since <lua.h> is that of Lua 5.4. Other folders get that name by a link.
  list(TRANSFORM CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES APPEND /lua5.1 OUTPUT_VARIABLE searched_anyway)
  if(NOT lua51_headers IN_LIST searched_anyway)
    file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/lua51/include)
    file(CREATE_LINK ${lua51_headers} ${PROJECT_BINARY_DIR}/lua51/include/lua5.1 SYMBOLIC)
    target_include_directories(${target} SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/lua51/include)
  endif()

  # GNU's, whichever links the rest: others wrap calls within one file too, and scripts would count other steps.
  find_program(LUA51_LINKER ld.bfd)
  if(NOT LUA51_LINKER)
    message(FATAL_ERROR "GNU's linker ld.bfd cannot be found. Install binutils, or set LUA51_LINKER to its path.")
  endif()
  set(object ${PROJECT_BINARY_DIR}/lua51.o)
  list(REVERSE lua51_archives) # the libraries before the Lua that they call
  set(inputs ${PROJECT_SOURCE_DIR}/src/service/kv/script/script_hooks.h ${lua51_archives})
  add_custom_command(OUTPUT ${object}
    COMMAND ${CMAKE_COMMAND} -E env LD=${LUA51_LINKER} NM=${CMAKE_NM} OBJCOPY=${CMAKE_OBJCOPY}
      sh ${PROJECT_SOURCE_DIR}/cmake/lua51.sh ${object} ${inputs}
    DEPENDS ${PROJECT_SOURCE_DIR}/cmake/lua51.sh ${inputs} VERBATIM)
  target_sources(${target} PRIVATE ${object})
  target_link_libraries(${target} PUBLIC m Threads::Threads)
endfunction()
