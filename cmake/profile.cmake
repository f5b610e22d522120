# Profile-guided optimisation (LOCKSTEP_PROFILE). A second build, in the folder `training`, counts which branches the
# simulator takes, and this build is compiled for those counts. The simulator runs the code of a real node, but needs
# no ports, and does the same in each run.
#
# A node runs through a hundred kilobytes of code for one write, and no single function dominates. So the layout
# of that code gains more than tuning any one part of it.

if(NOT CMAKE_C_COMPILER_ID STREQUAL GNU OR CMAKE_CROSSCOMPILING OR LOCKSTEP_LIBRARY_ONLY)
  message(FATAL_ERROR "LOCKSTEP_PROFILE needs gcc, and must build and run the program on this machine: "
    "configure with -DLOCKSTEP_PROFILE=OFF, or give make PROFILE=no")
endif()

# The counts fit only if both builds compile the same code, so the second one gets this one's settings.
get_cmake_property(profile_names CACHE_VARIABLES)
list(FILTER profile_names INCLUDE REGEX "^(LOCKSTEP_.*|CMAKE_(C_COMPILER|BUILD_TYPE|PREFIX_PATH|MAKE_PROGRAM))$")
list(FILTER profile_names EXCLUDE REGEX "^LOCKSTEP_(PROFILE|LTO|TESTS|COMMIT|DEBUG_INFO)$")
set(profile_settings "set(CMAKE_C_FLAGS [=[${CMAKE_C_FLAGS} -fprofile-generate]=] CACHE STRING \"\" FORCE)\n")
foreach(name IN LISTS profile_names)
  string(APPEND profile_settings "set(${name} [=[$CACHE{${name}}]=] CACHE STRING \"\" FORCE)\n")
endforeach()
file(WRITE ${PROJECT_BINARY_DIR}/training.cmake "${profile_settings}")

# The header changes whenever the counts do. Each file includes it, and so is compiled again then.
set(profile_header ${PROJECT_BINARY_DIR}/trained.h)
add_custom_target(lockstep_profile BYPRODUCTS ${profile_header} USES_TERMINAL VERBATIM
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DBUILD=${PROJECT_BINARY_DIR} -DHEADER=${profile_header}
    -DGENERATOR=${CMAKE_GENERATOR} -P ${PROJECT_SOURCE_DIR}/cmake/train.cmake)

function(lockstep_use_profile target)
  # Without these, gcc makes code small instead of fast if the simulator has run it seldom or never.
  set(tuning -fprofile-partial-training --param=hot-bb-count-ws-permille=1000 --param=hot-bb-count-fraction=2000000000)
  # A profile also turns on what -O3 does with loops and copies of code. That takes long to compile and gains nothing.
  list(APPEND tuning -fno-unroll-loops -fno-peel-loops -fno-unswitch-loops -fno-split-loops -fno-tracer
    -fno-ipa-cp-clone -fvect-cost-model=very-cheap)
  add_dependencies(${target} lockstep_profile)
  target_compile_options(${target} PRIVATE "SHELL:-include \"${profile_header}\"" -fprofile-use ${tuning}
    -Wno-missing-profile -Wno-error=coverage-mismatch)
  # With a profile, gcc gives this warning for paths that cannot be taken. The other builds keep it turned on.
  target_link_options(${target} PRIVATE ${tuning} -Wno-stringop-overread)
endfunction()
