# The Lua of scripts becomes one more object of the service's library (lua51.sh).
find_library(LUA51_ARCHIVE liblua5.1.a REQUIRED)
find_library(LUA51_CJSON_ARCHIVE liblua5.1-cjson.a REQUIRED)
find_library(LUA51_BITOP_ARCHIVE liblua5.1-bitop.a REQUIRED)
# GNU's, whichever links the rest: others wrap calls within one file too, and scripts would count other steps.
find_program(LUA51_LINKER ld.bfd REQUIRED)
set(lua51_object ${PROJECT_BINARY_DIR}/lua51.o)
set(lua51_inputs ${PROJECT_SOURCE_DIR}/src/service/kv/script/script_hooks.h
  ${LUA51_CJSON_ARCHIVE} ${LUA51_BITOP_ARCHIVE} ${LUA51_ARCHIVE})
add_custom_command(OUTPUT ${lua51_object}
  COMMAND ${CMAKE_COMMAND} -E env LD=${LUA51_LINKER} NM=${CMAKE_NM} OBJCOPY=${CMAKE_OBJCOPY}
    sh ${PROJECT_SOURCE_DIR}/cmake/lua51.sh ${lua51_object} ${lua51_inputs}
  DEPENDS ${PROJECT_SOURCE_DIR}/cmake/lua51.sh ${lua51_inputs} VERBATIM)
target_sources(lockstep_service PRIVATE ${lua51_object})
target_link_libraries(lockstep_service PUBLIC m Threads::Threads)
