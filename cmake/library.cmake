# The C libraries: liblockstep (a node) and liblockstep-check (the checkers), each shared and as an archive, all of
# which show lockstep_* and nothing else; what pkg-config and CMake's find_package need to know of them; and the
# examples that are run as tests.

# Installs docs/man/<page>.3, and a reference to it for each function that it has an entry for.
function(lockstep_manual page)
  set(files ${PROJECT_SOURCE_DIR}/docs/man/${page}.3)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  file(STRINGS ${files} entries REGEX "^\\.SS lockstep_")
  string(REGEX MATCHALL "lockstep_[a-z_]+" functions "${entries}")
  foreach(function IN LISTS functions)
    file(WRITE ${PROJECT_BINARY_DIR}/man/${function}.3 ".so man3/${page}.3\n")
    list(APPEND files ${PROJECT_BINARY_DIR}/man/${function}.3)
  endforeach()
  install(FILES ${files} DESTINATION ${CMAKE_INSTALL_MANDIR}/man3)
endfunction()

file(RELATIVE_PATH library_prefix_from_pc /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
string(REGEX REPLACE "/$" "" library_prefix_from_pc "${library_prefix_from_pc}")

# Makes and installs lib<name>.so as the target <PREFIX>_shared or lockstep::<SHARED>, and lib<name>.a as
# <PREFIX>_archive or lockstep::<STATIC>. Sets <PREFIX>_needs to what a program needs beside the archive. Of MODULES the
# archive takes all, of PARTS only what those use. OBJECTS is an object library that is linked before both.
function(lockstep_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "PREFIX;SHARED;STATIC;HEADER;DESCRIPTION;OBJECTS" "SOURCE;MODULES;PARTS;NEEDS")
  list(TRANSFORM arg_MODULES PREPEND lockstep_)
  list(TRANSFORM arg_PARTS PREPEND lockstep_)
  set(shared ${arg_PREFIX}_shared)
  set(map ${PROJECT_SOURCE_DIR}/packaging/lockstep.map)
  list(TRANSFORM arg_SOURCE PREPEND ${PROJECT_SOURCE_DIR}/)
  add_library(${shared} SHARED ${arg_SOURCE})
  target_link_libraries(${shared} PRIVATE ${arg_OBJECTS} ${arg_MODULES} ${arg_PARTS})
  target_include_directories(${shared} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_options(${shared} PRIVATE -Wl,--version-script=${map} -Wl,--as-needed)
  # The soname's number is not the release's. It changes only if a program that was linked earlier would break.
  set_target_properties(${shared} PROPERTIES
    OUTPUT_NAME ${name} EXPORT_NAME ${arg_SHARED}
    VERSION 0.${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} SOVERSION 0 LINK_DEPENDS ${map})
  add_library(lockstep::${arg_SHARED} ALIAS ${shared})

  # The archive is one object in which all other symbols are local: ours have no prefix and would collide with the
  # program's. It has machine code alone, which any compiler links.
  set(archive ${PROJECT_BINARY_DIR}/lib${name}.a)
  set(object ${PROJECT_BINARY_DIR}/lib${name}.o)
  list(TRANSFORM arg_MODULES REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE archives)
  list(TRANSFORM arg_PARTS REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE parts)
  list(TRANSFORM arg_OBJECTS REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
  add_custom_command(OUTPUT ${archive}
    COMMAND ${CMAKE_LINKER} -r -o ${object} ${objects} --whole-archive ${archives} --no-whole-archive ${parts}
    COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=lockstep_*
      --remove-section=.gnu.lto_* --remove-section=.gnu.debuglto_* ${object}
    COMMAND ${CMAKE_COMMAND} -E rm -f ${archive}
    COMMAND ${CMAKE_AR} qc ${archive} ${object}
    COMMAND ${CMAKE_RANLIB} ${archive}
    COMMAND ${CMAKE_COMMAND} -E rm -f ${object}
    DEPENDS ${arg_OBJECTS} ${objects} ${arg_MODULES} ${arg_PARTS} VERBATIM COMMAND_EXPAND_LISTS)
  add_custom_target(${arg_PREFIX}_archive ALL DEPENDS ${archive})

  list(TRANSFORM CMAKE_C_IMPLICIT_LINK_DIRECTORIES PREPEND -L OUTPUT_VARIABLE searched_anyway)
  list(REMOVE_ITEM arg_NEEDS ${searched_anyway})
  list(REMOVE_DUPLICATES arg_NEEDS)
  set(${arg_PREFIX}_needs "${arg_NEEDS}" PARENT_SCOPE)
  add_library(lockstep::${arg_STATIC} STATIC IMPORTED GLOBAL)
  add_dependencies(lockstep::${arg_STATIC} ${arg_PREFIX}_archive)
  set_target_properties(lockstep::${arg_STATIC} PROPERTIES
    IMPORTED_LOCATION ${archive}
    INTERFACE_INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}/include
    INTERFACE_LINK_LIBRARIES "${arg_NEEDS}")

  list(JOIN arg_NEEDS " " library_needs_text)
  configure_file(${PROJECT_SOURCE_DIR}/packaging/lockstep.pc.in ${PROJECT_BINARY_DIR}/${name}.pc @ONLY)
  install(FILES ${PROJECT_SOURCE_DIR}/include/${arg_HEADER} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
  install(TARGETS ${shared} EXPORT lockstep LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
  install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR})
  install(FILES ${PROJECT_BINARY_DIR}/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  lockstep_manual(${arg_PREFIX})
endfunction()

# These lists lack the protocols, services and fronts that a program's node never runs. They are linked first, so those
# stay out, and with them the libraries that they need.
add_library(lockstep_embedded_registry OBJECT ${PROJECT_SOURCE_DIR}/lessons/registry.c
  ${PROJECT_SOURCE_DIR}/src/host/fronts/fronts.c)
target_compile_definitions(lockstep_embedded_registry PRIVATE LOCKSTEP_EMBEDDED)
target_link_libraries(lockstep_embedded_registry PRIVATE lockstep_library_protocol)

lockstep_library(lockstep PREFIX lockstep SHARED lockstep STATIC static
  DESCRIPTION "replicated data and coordination inside a program"
  OBJECTS lockstep_embedded_registry
  HEADER lockstep.h SOURCE lib/node/library.c lib/cpg/cpg.c lib/stations/simulate.c
    lib/cpg/corotypes.c lib/cpg/cpg_zcb.c
    lib/saga/sagas.c
    lib/group/calls_use.c lib/group/marshal.c lib/group/logical_clocks.c
    lib/group/calls_values.c
    lib/checkpoints/checkpoints.c
  MODULES library base contract placement storage node access front group host_stations host_embedded host_real
  PARTS lessons library_protocol service mqtt_codec protocol check
  NEEDS ${UV_STATIC_LDFLAGS} ${ISAL_STATIC_LDFLAGS} ${LZF_STATIC_LDFLAGS} ${SODIUM_STATIC_LDFLAGS}
    ${SSL_STATIC_LDFLAGS} -lpthread -lm)
# Its code frees a thread's memory for scripts when that thread ends, which may be after dlclose.
target_link_options(lockstep_shared PRIVATE -Wl,-z,nodelete)
lockstep_library(lockstep-check PREFIX lockstep_check SHARED check STATIC check_static
  DESCRIPTION "checkers of recorded histories inside a test program"
  HEADER lockstep_check.h SOURCE lib/check/check_library.c MODULES base check
  NEEDS ${ISAL_STATIC_LDFLAGS})

# ---- process groups, which are in liblockstep, and the headers that stand in for libcpg's ----

install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_group.h ${PROJECT_SOURCE_DIR}/include/lockstep_call.h
  ${PROJECT_SOURCE_DIR}/include/lockstep_logging.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/lockstep-cpg DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
lockstep_manual(lockstep_group)
lockstep_manual(lockstep_calls)
lockstep_manual(lockstep_logging)
lockstep_manual(lockstep_cpg)
add_library(lockstep_cpg INTERFACE)
target_include_directories(lockstep_cpg INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include/lockstep-cpg>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/lockstep-cpg>)
target_link_libraries(lockstep_cpg INTERFACE lockstep_shared)
set_target_properties(lockstep_cpg PROPERTIES EXPORT_NAME cpg)
add_library(lockstep::cpg ALIAS lockstep_cpg)
install(TARGETS lockstep_cpg EXPORT lockstep)
configure_file(${PROJECT_SOURCE_DIR}/packaging/lockstep-cpg.pc.in ${PROJECT_BINARY_DIR}/lockstep-cpg.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/lockstep-cpg.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# ---- feeds and typed stubs, which are in liblockstep ----

install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_feed.h ${PROJECT_SOURCE_DIR}/include/lockstep_stub.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
lockstep_manual(lockstep_feeds)
if(LOCKSTEP_TESTS)
  add_executable(spread_member ${PROJECT_SOURCE_DIR}/tests/spread_member.c)
  target_link_libraries(spread_member PRIVATE lockstep_shared)
endif()

# ---- logical clocks, which are in liblockstep ----

install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_clock.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
lockstep_manual(lockstep_clocks)

# ---- sagas, which are in liblockstep ----

install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_saga.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
lockstep_manual(lockstep_saga)

# ---- checkpoints of programs; what they need of MPI is in a header, and is compiled with the program ----

install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_checkpoint.h ${PROJECT_SOURCE_DIR}/include/lockstep_checkpoint_mpi.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
lockstep_manual(lockstep_checkpoints)
if(LOCKSTEP_TESTS)
  add_executable(checkpoint_cost ${PROJECT_SOURCE_DIR}/bench/checkpoint_cost.c)
  target_link_libraries(checkpoint_cost PRIVATE lockstep_shared)
  find_package(MPI QUIET COMPONENTS C)
  if(MPI_C_FOUND)
    add_executable(checkpoint_flow ${PROJECT_SOURCE_DIR}/examples/checkpoint_flow.c)
    set_target_properties(checkpoint_flow PROPERTIES C_STANDARD 99 RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
    target_link_libraries(checkpoint_flow PRIVATE lockstep_shared MPI::MPI_C)
    add_executable(mpi_calls ${PROJECT_SOURCE_DIR}/tests/mpi_calls.c)
    target_link_libraries(mpi_calls PRIVATE MPI::MPI_C Threads::Threads)
  endif()
endif()

# ---- the package for CMake ----

include(CMakePackageConfigHelpers)
set(library_package ${CMAKE_INSTALL_LIBDIR}/cmake/lockstep)
configure_package_config_file(${PROJECT_SOURCE_DIR}/packaging/lockstepConfig.cmake.in
  ${PROJECT_BINARY_DIR}/lockstepConfig.cmake INSTALL_DESTINATION ${library_package})
# A project that asks for an earlier release, such as 0.1, can use this one.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/lockstepConfigVersion.cmake COMPATIBILITY AnyNewerVersion)

install(EXPORT lockstep NAMESPACE lockstep:: FILE lockstepTargets.cmake DESTINATION ${library_package})
install(FILES ${PROJECT_BINARY_DIR}/lockstepConfig.cmake ${PROJECT_BINARY_DIR}/lockstepConfigVersion.cmake
  DESTINATION ${library_package})
install(CODE "set(library_folder \"${CMAKE_INSTALL_LIBDIR}\")")
install(SCRIPT ${PROJECT_SOURCE_DIR}/cmake/found_at_start.cmake)

if(LOCKSTEP_TESTS)
  add_executable(group_member ${PROJECT_SOURCE_DIR}/tests/group_member.c)
  target_link_libraries(group_member PRIVATE lockstep_shared)
  add_executable(set_member ${PROJECT_SOURCE_DIR}/tests/set_member.c)
  target_link_libraries(set_member PRIVATE lockstep_shared)
  add_executable(call_member ${PROJECT_SOURCE_DIR}/tests/call_member.c)
  target_link_libraries(call_member PRIVATE lockstep_shared)
  add_executable(embedded_member ${PROJECT_SOURCE_DIR}/tests/embedded_member.c)
  target_link_libraries(embedded_member PRIVATE lockstep_shared)
  add_executable(cpg_load ${PROJECT_SOURCE_DIR}/bench/cpg_load.c)
  target_link_libraries(cpg_load PRIVATE lockstep_cpg)
  foreach(example saga_order
      group_join group_coordinator group_fuse call_group feed_lines
      embed embed_shop event_loop group_counter group_chat group_work_list find_a_bug call_account logged_pipeline)
    add_executable(${example} ${PROJECT_SOURCE_DIR}/examples/${example}.c)
    set_target_properties(${example} PROPERTIES
      C_STANDARD 99 RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
    target_link_libraries(${example} PRIVATE lockstep_shared)
  endforeach()
  add_library(outbox MODULE ${PROJECT_SOURCE_DIR}/examples/participant.c)
  target_include_directories(outbox PRIVATE ${PROJECT_SOURCE_DIR}/include)
  set_target_properties(outbox PROPERTIES PREFIX "" C_STANDARD 99 LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
  add_executable(library_unload ${PROJECT_SOURCE_DIR}/tests/library_unload.c)
  target_include_directories(library_unload PRIVATE ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(library_unload PRIVATE Threads::Threads ${CMAKE_DL_LIBS})
  add_dependencies(library_unload lockstep_shared)
  add_test(NAME library_unload
    COMMAND library_unload $<TARGET_FILE:lockstep_shared> ${PROJECT_BINARY_DIR}/examples/unload-data)
  set_tests_properties(library_unload PROPERTIES LABELS host_real TIMEOUT 60)
  add_test(NAME embed COMMAND embed ${PROJECT_BINARY_DIR}/examples/embed-data)
  set_tests_properties(embed PROPERTIES LABELS host_real TIMEOUT 60 PASS_REGULAR_EXPRESSION "run number [0-9]+")
  add_test(NAME embed_shop COMMAND embed_shop ${PROJECT_BINARY_DIR}/examples/shop-data)
  set_tests_properties(embed_shop PROPERTIES
    LABELS host_real TIMEOUT 60 PASS_REGULAR_EXPRESSION "sold to ann\nsold to bob\nnothing is left for cy\n")
  add_test(NAME find_a_bug COMMAND find_a_bug)
  set_tests_properties(find_a_bug PROPERTIES
    LABELS host_stations TIMEOUT 120 PASS_REGULAR_EXPRESSION "fails: .* the holder of the lock is no member")
  add_test(NAME event_loop COMMAND sh -c "echo INCR visits | $<TARGET_FILE:event_loop> event-loop-data"
    WORKING_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
  set_tests_properties(event_loop PROPERTIES LABELS host_real TIMEOUT 60 PASS_REGULAR_EXPRESSION ":[0-9]+")
endif()
