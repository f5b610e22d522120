# A build that is ready sooner (LOCKSTEP_QUICK_COMPILE). It leaves out passes of gcc's -O1 from which this code gains
# little. The compiler then needs about a fifth less time, and the simulator runs about a tenth slower.
if(NOT CMAKE_C_COMPILER_ID STREQUAL GNU)
  return()
endif()
add_compile_options(
  # analyses of pointers
  -fno-tree-pta -fno-ipa-modref
  # branches
  -fno-tree-dominator-opts -fno-thread-jumps -fno-if-conversion -fno-if-conversion2
  # loops
  -fno-tree-loop-optimize -fno-tree-ch -fno-move-loop-invariants
  # expressions
  -fno-tree-reassoc -fno-tree-slsr -fno-tree-bit-ccp -fno-tree-sink
  # registers and the stack
  -fno-dse -fno-forward-propagate -fno-cprop-registers -fno-shrink-wrap -fira-region=one -fira-algorithm=priority
  # Warnings are left to the builds for development, since without those passes some would be false. Not looking for
  # them, and passing the assembler its input through a pipe, saves another twentieth of the time.
  -w -ftrack-macro-expansion=0 -pipe)

# Half of the remaining time goes to reading the source. Nearly every file of these two modules includes one large header,
# which is therefore read only once. The modules are defined later.
cmake_language(DEFER CALL target_precompile_headers lockstep_front PRIVATE src/front/resp/core/front_internal.h)
cmake_language(DEFER CALL target_precompile_headers lockstep_node PRIVATE src/node/kernel/node_internal.h)
