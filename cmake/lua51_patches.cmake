# Changes to the sources of Lua 5.1 and cjson, where they are compiled (lua.cmake). They are made in copies.
#
# All but the first make scripts compute on any processor what Debian's libraries compute on x86-64. The functions
# x86_* are in src/service/kv/script/lua51_numbers.h.

# Replaces a piece of `text`, which must be there.
function(lockstep_lua_replace old new)
  string(FIND "${text}" "${old}" found)
  if(found EQUAL -1)
    message(FATAL_ERROR "${path} does not have the text '${old}', which lockstep must change so that all nodes compute "
      "the same. Use the source of Lua 5.1.5 and of lua-cjson 2.1.0.")
  endif()
  string(REPLACE "${old}" "${new}" text "${text}")
  set(text "${text}" PARENT_SCOPE)
endfunction()

# Sets `out` to the file that is compiled in place of `path`.
function(lockstep_lua_patch out path)
  cmake_path(GET path FILENAME name)
  file(READ "${path}" text)
  if(name STREQUAL "ldo.c")
    # The last release of Lua 5.1 overruns its stack in calls with many parameters (CVE-2014-5461). Debian mends that.
    string(REPLACE "maxstacksize);\n    func =" "maxstacksize + p->numparams);\n    func =" text "${text}")
  elseif(name STREQUAL "lstrlib.c")
    lockstep_lua_replace("(int)luaL_checknumber(L, arg)" "x86_int32(luaL_checknumber(L, arg))")
    lockstep_lua_replace("(LUA_INTFRM_T)luaL_checknumber(L, arg)" "x86_int64(luaL_checknumber(L, arg))")
    lockstep_lua_replace("(unsigned LUA_INTFRM_T)luaL_checknumber(L, arg)" "x86_uint64(luaL_checknumber(L, arg))")
  elseif(name STREQUAL "lua_cjson.c")
    lockstep_lua_replace("max = k;" "max = x86_int32(k);")
  elseif(name STREQUAL "lmathlib.c")
    # On x86-64 gcc evaluates the last argument of a call first, which decides the argument that an error names.
    set(first "luaL_checknumber(L, 1)")
    set(second "luaL_checknumber(L, 2)")
    foreach(function atan2 pow)
      lockstep_lua_replace("${function}(${first}, ${second})" "({ double y = ${second}; ${function}(${first}, y); })")
    endforeach()
    lockstep_lua_replace("ldexp(${first}, luaL_checkint(L, 2))" "({ int y = luaL_checkint(L, 2); ldexp(${first}, y); })")
    lockstep_lua_replace("fmod(${first}, ${second})" "({ double y = ${second}, x = ${first}; x86_result(fmod(x, y), x, y); })")
    foreach(function ceil floor)
      lockstep_lua_replace("${function}(${first})" "({ double x = ${first}; isnan(x) ? x : ${function}(x); })")
    endforeach()
    lockstep_lua_replace("sqrt(${first})" "({ double x = ${first}; x86_result(sqrt(x), x, x); })")
  elseif(name STREQUAL "lparser.c")
    # Here that order decides where two strings lie, and a script can see addresses.
    lockstep_lua_replace("luaX_syntaxerror(ls, luaO_pushfstring(ls->L,\n             LUA_QS \" expected (to close"
      "const char *opening = luaX_token2str(ls, who); luaX_syntaxerror(ls, luaO_pushfstring(ls->L,\n LUA_QS \" expected (to close")
    lockstep_lua_replace("luaX_token2str(ls, who), where" "opening, where")
  else()
    set(${out} "${path}" PARENT_SCOPE)
    return()
  endif()
  set(copy ${PROJECT_BINARY_DIR}/lua51/${name})
  file(WRITE ${copy}.new "${text}")
  file(COPY_FILE ${copy}.new ${copy} ONLY_IF_DIFFERENT)
  set(${out} ${copy} PARENT_SCOPE)
endfunction()
