# Plugins: what a program loads only when it is needed, so that it does not depend on their libraries.

# Campaigns over many machines: only where there is an MPI, and never an error where there is none.
find_package(MPI QUIET COMPONENTS C)
if(MPI_C_FOUND)
  add_library(lockstep_mpi MODULE ${PROJECT_SOURCE_DIR}/plugins/ranks_mpi.c)
  target_include_directories(lockstep_mpi PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR})
  target_link_libraries(lockstep_mpi PRIVATE MPI::MPI_C)
  set_target_properties(lockstep_mpi PROPERTIES PREFIX "" OUTPUT_NAME lockstep-mpi)
  add_dependencies(lockstep-lab lockstep_mpi)
  install(TARGETS lockstep_mpi LIBRARY DESTINATION ${LOCKSTEP_PLUGIN_LIBDIR}/lockstep)
endif()

# PostgreSQL as an outside participant of transactions: a module like any that users write.
pkg_check_modules(PQ QUIET IMPORTED_TARGET libpq)
if(PQ_FOUND)
  add_library(lockstep_postgresql MODULE ${PROJECT_SOURCE_DIR}/plugins/postgresql.c)
  target_include_directories(lockstep_postgresql PRIVATE ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(lockstep_postgresql PRIVATE PkgConfig::PQ)
  set_target_properties(lockstep_postgresql PROPERTIES PREFIX "" OUTPUT_NAME lockstep-postgresql)
  add_dependencies(lockstep lockstep_postgresql)
  install(TARGETS lockstep_postgresql LIBRARY DESTINATION ${LOCKSTEP_PLUGIN_LIBDIR}/lockstep)
endif()
install(FILES ${PROJECT_SOURCE_DIR}/include/lockstep_participant.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
