# How a folder becomes a library, its tests or fuzz targets. Files are found by name, so adding one needs no
# line here; a folder that does not exist is skipped.

# Splits the C files below the folders into sources and tests (*_test.c). Fuzz targets (*_fuzz.c) are neither, and nor
# is a file whose path matches the expression `except`.
function(lockstep_files folders except sources_out tests_out)
  list(TRANSFORM folders REPLACE ".+" "${PROJECT_SOURCE_DIR}/\\0/*.c")
  file(GLOB_RECURSE sources RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS ${folders})
  if(except)
    list(FILTER sources EXCLUDE REGEX "${except}")
  endif()
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.c$")
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.c$")
  set(${sources_out} ${sources} PARENT_SCOPE)
  set(${tests_out} ${tests} PARENT_SCOPE)
endfunction()

# Makes each test an executable of its own, named after its file, and test_<module> to build and run all of them.
function(lockstep_tests module tests)
  if(NOT LOCKSTEP_TESTS OR NOT tests)
    return()
  endif()
  set(names)
  foreach(file IN LISTS tests)
    cmake_path(GET file STEM name)
    add_executable(${name} ${file})
    target_compile_options(${name} PRIVATE -O0) # optimising a test's own code takes more time than it saves
    target_link_libraries(${name} PRIVATE lockstep_testing ${ARGN} PkgConfig::CMOCKA)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/unit)
    # The tests of the real host use ports and the clock, so they run one at a time, and all others yield to them.
    if(module MATCHES "^(host_real|library)$")
      add_test(NAME ${name} COMMAND ${name})
      set_tests_properties(${name} PROPERTIES RESOURCE_LOCK machine)
    else()
      add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tools/unless-late nice -n 19 $<TARGET_FILE:${name}>)
      set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION "^left out for lack of time")
    endif()
    set_tests_properties(${name} PROPERTIES LABELS ${module} TIMEOUT 900)
    if(module MATCHES "^(lab|host_world)$")
      set_tests_properties(${name} PROPERTIES COST 100) # they take longest, so they start first
    endif()
    # These search for ten seconds or more each, so they are left to `make test-long`.
    set(searches explore explore_rounds liveness mirror_crash object_check object_random pbft_attack rank_set shrink
      turned wal_crash world_followers world_greed world_pbft_load world_shards world_transactions
      world_transfers)
    list(TRANSFORM searches APPEND _test)
    if(name IN_LIST searches)
      set_property(TEST ${name} APPEND PROPERTY LABELS long)
    endif()
    list(APPEND names ${name})
  endforeach()
  add_custom_target(test_${module}
    COMMAND ${CMAKE_CTEST_COMMAND} --test-dir ${PROJECT_BINARY_DIR} --output-on-failure -L "^${module}$"
    DEPENDS ${names} USES_TERMINAL VERBATIM)
endfunction()

# lockstep_module(name DIR folder... [EXCEPT regex] [DEPENDS module...] [LIBRARIES library...] [TESTS_NEED module...])
# makes the library lockstep_<name> and its tests.
function(lockstep_module module)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "EXCEPT" "DIR;DEPENDS;LIBRARIES;TESTS_NEED")
  lockstep_files("${arg_DIR}" "${arg_EXCEPT}" sources tests)
  list(TRANSFORM arg_TESTS_NEED PREPEND lockstep_)
  list(TRANSFORM arg_DEPENDS PREPEND lockstep_)
  set(target lockstep_${module})
  if(sources)
    add_library(${target} STATIC ${sources})
    set(scope PUBLIC)
    if(LOCKSTEP_PROFILE)
      lockstep_use_profile(${target})
    endif()
  else()
    # Headers only, or nothing yet: what depends on this module still gets what this module depends on.
    add_library(${target} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${target} ${scope} ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)
  # Headers outside src/ are named from the root, as in "lab/world/world.h". The database cannot see them.
  if(NOT arg_DIR MATCHES "^src/")
    target_include_directories(${target} ${scope} ${PROJECT_SOURCE_DIR})
  endif()
  target_link_libraries(${target} ${scope} ${arg_DEPENDS} ${arg_LIBRARIES})
  lockstep_tests(${module} "${tests}" ${target} ${arg_TESTS_NEED})
endfunction()

# lockstep_fuzz_targets(DIR dir [DEPENDS module...]): each *_fuzz.c becomes a libFuzzer executable. One that
# includes nothing above front/resp/ does without those modules, which then need not be compiled.
function(lockstep_fuzz_targets)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "DIR" "DEPENDS")
  file(GLOB files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${arg_DIR}/*_fuzz.c)
  list(TRANSFORM arg_DEPENDS PREPEND lockstep_)
  if(NOT TARGET fuzzers)
    add_custom_target(fuzzers)
  endif()
  foreach(file IN LISTS files)
    cmake_path(GET file STEM name)
    add_executable(${name} ${file})
    add_dependencies(fuzzers ${name})
    file(STRINGS ${file} above REGEX "^#include \".*/")
    list(FILTER above EXCLUDE REGEX "\"(base|contract|placement|protocol|service|storage|node|access|front/resp|testing)/")
    target_link_libraries(${name} PRIVATE lockstep_testing)
    if(above)
      target_link_libraries(${name} PRIVATE ${arg_DEPENDS} lockstep_registry)
    else()
      target_link_libraries(${name} PRIVATE lockstep_front lockstep_registry)
    endif()
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/fuzz)
  endforeach()
endfunction()
