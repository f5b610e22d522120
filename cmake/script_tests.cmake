# Turns the scripts of tests/, and those in the folder of a front, into tests. ctest reads this file when it starts, so
# a new script or a changed "# test:" line takes effect without configuring again.
# CONTRIBUTING.md, "Add a test", explains the words of such a line.
#
# tests/CMakeLists.txt sets the variables source, build, compiler, sanitizers and targets.
cmake_policy(VERSION 4.4)

# Where it is allowed, each test of real servers gets a network of its own, so that several can run at once.
set(own_network unshare --net sh -c "ip link set lo up && exec \"$@\"" sh)
execute_process(COMMAND ${own_network} true RESULT_VARIABLE no_own_network OUTPUT_QUIET ERROR_QUIET)

# A script that can run nothing exits with 77. One that leaves out a part prints a line that begins with "skipped:".
# Continuous integration must have all that the tests need, so there both are failures.
if("$ENV{CI}")
  set(skipping FAIL_REGULAR_EXPRESSION "(^|\n)skipped:")
else()
  set(skipping SKIP_RETURN_CODE 77)
endif()

file(GLOB_RECURSE unit_tests ${source}/src/*_test.c ${source}/lib/*_test.c ${source}/lessons/*_test.c
  ${source}/lab/*_test.c)
list(TRANSFORM unit_tests REPLACE "^.*/|\\.c$" "")

# Adds the test that one "# test:" line of a script describes.
function(script_test file line)
  cmake_path(GET file STEM name)
  separate_arguments(words UNIX_COMMAND "${line}")
  set(tier long)
  set(timeout 300)
  set(kind servers)
  set(folder ${build})
  set(arguments)
  set(fixtures)
  set(missing)
  foreach(word IN LISTS words)
    if(arguments OR word MATCHES "^--")
      list(APPEND arguments ${word})
    elseif(word MATCHES "^(quick|long)$")
      set(tier ${word})
    elseif(word STREQUAL "extra")
      set(tier long extra)
    elseif(word MATCHES "^timeout=([0-9]+)$")
      set(timeout ${CMAKE_MATCH_1})
    elseif(word MATCHES "^(computes|builds|online|alone)$")
      set(kind ${word})
    elseif(word MATCHES "^after=(.+)$")
      list(APPEND fixtures ${CMAKE_MATCH_1})
    elseif(word MATCHES "^with=(.+)$")
      list(APPEND fixtures build_${CMAKE_MATCH_1})
      set(folder ${build}/presets/${CMAKE_MATCH_1})
    elseif(word STREQUAL "unsanitized")
      if(sanitizers)
        return()
      endif()
    elseif(word MATCHES "^needs=(.+)$")
      if(NOT CMAKE_MATCH_1 IN_LIST targets)
        set(missing ${CMAKE_MATCH_1})
      endif()
    else()
      message(FATAL_ERROR "${file}: '${word}' means nothing in a \"# test:\" line. See CONTRIBUTING.md, \"Add a test\".")
    endif()
  endforeach()
  # A build with sanitizers tests itself, and makes no other builds.
  if(sanitizers AND NOT folder STREQUAL build)
    set(folder ${build})
    list(FILTER fixtures EXCLUDE REGEX "^build_")
  endif()
  # The variants of a script are named after their options' values, or else after the option: failure_test_raft,
  # layout_test_self.
  set(variant ${arguments})
  list(FILTER variant EXCLUDE REGEX "^--")
  if(NOT variant)
    string(REGEX REPLACE "--|-test$" "" variant "${arguments}")
  endif()
  list(PREPEND variant ${name})
  list(JOIN variant _ name)
  # ctest would give both tests the properties of the script.
  if(name IN_LIST unit_tests)
    message(FATAL_ERROR "${file} has the name of the unit test ${name}.c. Rename one of them.")
  endif()
  # Debian's own Python, for which python3-redis is packaged.
  set(interpreter sh)
  if(file MATCHES "\\.py$")
    set(interpreter /usr/bin/python3)
  endif()
  set(command ${interpreter} ${file} ${arguments})
  set(properties COST 1000) # ctest starts the costly tests first
  if(missing)
    set(command sh -c "echo 'skipped: CMake did not find what ${missing} needs' && exit 77")
  elseif(kind MATCHES "^(computes|builds)$")
    # They are started first, and take what the other tests leave of the processors. One of each kind runs at a time, so
    # that no processor is idle while a test or a build has work for only one.
    list(PREPEND command nice -n 19)
    set(properties RESOURCE_LOCK ${kind} COST 10000)
  elseif(kind STREQUAL "online" OR no_own_network)
    list(APPEND properties RESOURCE_LOCK machine)
  else()
    list(PREPEND command ${own_network})
  endif()
  if(kind STREQUAL "alone")
    list(APPEND properties RUN_SERIAL TRUE)
  endif()
  add_test(${name} ${source}/tools/unless-late ${command})
  set(environment LOCKSTEP_SOURCE=${source} LOCKSTEP_BUILD=${folder} LOCKSTEP_PROGRAM=${folder}/lockstep CC=${compiler})
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "${environment}" LABELS "scripts;${tier}" TIMEOUT ${timeout}
    FIXTURES_SETUP ${name} FIXTURES_REQUIRED "${fixtures}" SKIP_REGULAR_EXPRESSION "^left out for lack of time"
    ${skipping} ${properties})
endfunction()

file(GLOB files ${source}/tests/*.py ${source}/tests/*.sh)
file(GLOB_RECURSE files_of_fronts ${source}/src/front/*_test.py)
foreach(file IN LISTS files files_of_fronts)
  file(STRINGS ${file} lines REGEX "^# test: " ENCODING UTF-8)
  if(NOT lines AND file MATCHES "_test\\.(py|sh)$")
    set(lines "# test: long")
  endif()
  foreach(line IN LISTS lines)
    string(REGEX REPLACE "^# test: " "" line "${line}")
    script_test(${file} "${line}")
  endforeach()
endforeach()
