# The libraries of the laboratory in WebAssembly, compiled from Debian's source packages into lockstep_libraries. The
# project's code finds their headers where the native build does.

set(LOCKSTEP_SOURCES ${PROJECT_BINARY_DIR}/sources CACHE PATH "where the source packages are, or are unpacked")
execute_process(COMMAND ${PROJECT_SOURCE_DIR}/tools/debian-sources ${LOCKSTEP_SOURCES}
  jansson libisal liblzf libsodium lua5.4 nghttp2 protobuf-c COMMAND_ERROR_IS_FATAL ANY)
file(GLOB browser_licences ${LOCKSTEP_SOURCES}/*/debian/copyright /usr/share/doc/node-llhttp/copyright
  /usr/share/doc/emscripten/copyright)

add_library(lockstep_libraries STATIC)
set_target_properties(lockstep_libraries PROPERTIES C_EXTENSIONS ON COMPILE_OPTIONS "${browser_options};-w")

# browser_library(folder FILES pattern... [EXCEPT regex] [INCLUDE folder...] [DEFINE macro...])
function(browser_library folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "EXCEPT" "FILES;INCLUDE;DEFINE")
  cmake_path(ABSOLUTE_PATH folder BASE_DIRECTORY ${LOCKSTEP_SOURCES})
  list(TRANSFORM arg_FILES REPLACE ".+" "${folder}/\\0.c")
  file(GLOB files ${arg_FILES})
  if(arg_EXCEPT)
    list(FILTER files EXCLUDE REGEX "/(${arg_EXCEPT})\\.c$")
  endif()
  list(TRANSFORM arg_INCLUDE REPLACE "^[^/].*" "${folder}/\\0")
  set_source_files_properties(${files} PROPERTIES INCLUDE_DIRECTORIES "${arg_INCLUDE}" COMPILE_DEFINITIONS "${arg_DEFINE}")
  target_sources(lockstep_libraries PRIVATE ${files})
endfunction()

# Debian's luaconf.h includes this for the folder of modules, which scenarios cannot load.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/include/lua5.4-deb-multiarch.h CONTENT "#define DEB_HOST_MULTIARCH \"\"\n")
target_include_directories(lockstep_libraries SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/include ${LOCKSTEP_SOURCES}/lua5.4/src)
browser_library(lua5.4/src FILES * EXCEPT "lua|luac|linit|liolib|loadlib|loslib" DEFINE LUA_COMPAT_5_3)

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/include/jansson_private_config.h
  CONTENT "#define HAVE_STDINT_H 1\n#define HAVE_UNISTD_H 1\n")
browser_library(jansson/src FILES * INCLUDE . DEFINE HAVE_CONFIG_H)
browser_library(libisal FILES crc/crc_base crc/crc64_base crc/crc_base_aliases erasure_code/ec_base
  erasure_code/ec_base_aliases INCLUDE include)
browser_library(liblzf FILES lzf_c lzf_d)
browser_library(protobuf-c FILES protobuf-c/protobuf-c)
browser_library(nghttp2/lib FILES * DEFINE HAVE_ARPA_INET_H HAVE_NETINET_IN_H HAVE_TIME_H HAVE_CLOCK_GETTIME
  HAVE_DECL_CLOCK_MONOTONIC=1)
browser_library(libsodium/src/libsodium
  FILES crypto_aead/xchacha20poly1305/sodium/* crypto_core/ed25519/ref10/* crypto_core/hchacha20/*
    crypto_generichash/* crypto_generichash/blake2b/ref/* crypto_hash/sha512/cp/* crypto_onetimeauth/poly1305/*
    crypto_onetimeauth/poly1305/donna/* crypto_sign/* crypto_sign/ed25519/ref10/* crypto_stream/chacha20/*
    crypto_stream/chacha20/ref/* crypto_verify/sodium/* sodium/*
  INCLUDE include/sodium /usr/include/sodium DEFINE CONFIGURED NATIVE_LITTLE_ENDIAN)

# Emscripten lacks this header, which has only macros.
file(GLOB queue_header /usr/include/sys/queue.h /usr/include/*/sys/queue.h)
list(GET queue_header 0 queue_header)
configure_file(${queue_header} ${PROJECT_BINARY_DIR}/include/sys/queue.h COPYONLY)

# Debian 12 installs the C files of llhttp (llhttp.cmake).
if(EXISTS /usr/share/llhttp/llhttp.c)
  browser_library(/usr/share/llhttp FILES llhttp api http DEFINE LLHTTP_STRICT_MODE=1)
  # With this macro it would call a host that is written in JavaScript.
  set_source_files_properties(/usr/share/llhttp/api.c PROPERTIES COMPILE_OPTIONS -U__wasm__)
  target_include_directories(lockstep_libraries SYSTEM PUBLIC /usr/share/include/llhttp)
else()
  message(FATAL_ERROR "The laboratory for browsers needs the C files of llhttp, which Debian 12 has in node-llhttp.")
endif()
