# Run at each build with LOCKSTEP_PROFILE (profile.cmake): builds the program of SOURCE with counters. If that has changed
# the program, it runs some simulations, puts their counts beside the object files of BUILD, and changes the file HEADER.

cmake_minimum_required(VERSION 4.4)
set(training ${BUILD}/training)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
if(DEFINED ENV{CMAKE_BUILD_PARALLEL_LEVEL})
  set(cores $ENV{CMAKE_BUILD_PARALLEL_LEVEL})
endif()
execute_process(COMMAND ${CMAKE_COMMAND} -S ${SOURCE} -B ${training} -G ${GENERATOR} -C ${training}.cmake
  -DLOCKSTEP_TESTS=OFF -DLOCKSTEP_COMMIT=training -DLOCKSTEP_DEBUG_INFO=-g0
  OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND ${CMAKE_COMMAND} --build ${training} --target lockstep-lab --parallel ${cores}
  COMMAND_ERROR_IS_FATAL ANY)

file(SHA256 ${training}/lockstep-lab program)
file(SHA256 ${CMAKE_CURRENT_LIST_FILE} script)
set(header "/* ${program} ${script} */\n")
if(EXISTS ${HEADER})
  file(READ ${HEADER} trained)
  if(trained STREQUAL header)
    return()
  endif()
endif()

file(GLOB_RECURSE old_counts ${BUILD}/CMakeFiles/*.gcda ${training}/*.gcda)
file(REMOVE ${HEADER} ${old_counts})
# Most of the weight is on healthy clusters, since that is what servers spend their time in.
foreach(run IN ITEMS
    "raft --nodes 3 --faults none --clients 32 --seeds 1..8"
    "raft --nodes 3 --faults none --clients 32 --workload all --seeds 1..2"
    "paxos --nodes 3 --faults none --clients 32 --seeds 1..2"
    "pbft --nodes 4 --faults none --time 10s --seeds 1..2"
    "raft --time 20s --seeds 101..120"
    "raft --features all --seeds 1..12"
    "paxos --features all --seeds 13..20")
  message(STATUS "Training the optimiser: lockstep sim ${run}")
  separate_arguments(run)
  execute_process(COMMAND ${training}/lockstep-lab sim ${run} OUTPUT_VARIABLE said RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "${said}This simulation failed, so the program may be faulty when it is compiled here. Please "
      "report that. To build without the simulations, configure with -DLOCKSTEP_PROFILE=OFF, or give make PROFILE=no.")
  endif()
endforeach()
file(COPY ${training}/CMakeFiles DESTINATION ${BUILD} FILES_MATCHING PATTERN *.gcda)
file(WRITE ${HEADER} "${header}")
