# Tests that are scripts need no line here: ctest finds them each time that it starts (cmake/script_tests.cmake).

set(targets)
foreach(target lockstep_mpi lockstep_postgresql)
  if(TARGET ${target})
    list(APPEND targets ${target})
  endif()
endforeach()
file(CONFIGURE OUTPUT script_tests.cmake @ONLY CONTENT [[
set(source "@PROJECT_SOURCE_DIR@")
set(build "@PROJECT_BINARY_DIR@")
set(compiler "@CMAKE_C_COMPILER@")
set(sanitizers "@LOCKSTEP_SANITIZE@")
set(targets "@targets@")
include("${source}/cmake/script_tests.cmake")
]])
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/script_tests.cmake)
