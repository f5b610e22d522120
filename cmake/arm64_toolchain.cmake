# Compiles for arm64 with conda-forge's cross compiler, which tools/setup-conda fetches. The libraries come from the
# folder LOCKSTEP_SYSROOT. By default that is `sysroot` in the build folder, which tools/sysroot fills.
#
# To run what was built:   qemu-aarch64 -L build-arm64/sysroot build-arm64/lockstep --version

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES LOCKSTEP_SYSROOT)

execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../tools/setup-conda arm64 OUTPUT_VARIABLE CMAKE_C_COMPILER
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
cmake_path(REPLACE_FILENAME CMAKE_C_COMPILER aarch64-conda-linux-gnu-ld.bfd OUTPUT_VARIABLE LUA51_LINKER)

set(LOCKSTEP_SYSROOT ${CMAKE_BINARY_DIR}/sysroot CACHE PATH "the folder with the libraries and headers for arm64")
if(LOCKSTEP_SYSROOT STREQUAL ${CMAKE_BINARY_DIR}/sysroot)
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../tools/sysroot ${LOCKSTEP_SYSROOT} COMMAND_ERROR_IS_FATAL ANY)
endif()
set(CMAKE_SYSROOT ${LOCKSTEP_SYSROOT})
# The cross compiler does not know Debian's folders for an architecture.
set(CMAKE_C_STANDARD_INCLUDE_DIRECTORIES ${CMAKE_SYSROOT}/usr/include/aarch64-linux-gnu ${CMAKE_SYSROOT}/usr/include)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L ${CMAKE_SYSROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)

block(PROPAGATE CMAKE_C_FLAGS_INIT)
  set(libraries ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
  set(CMAKE_C_FLAGS_INIT "-B${libraries} -Wl,-rpath-link,${libraries}")
  set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
  set(ENV{PKG_CONFIG_LIBDIR} ${libraries}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
  set(ENV{PKG_CONFIG_PATH} "")

  # Without these, CMake would ask this machine's mpicc.
  set(MPI_SKIP_COMPILER_WRAPPER ON CACHE BOOL "")
  set(MPI_C_HEADER_DIR ${libraries}/openmpi/include CACHE PATH "")
  set(MPI_C_LIB_NAMES mpi CACHE STRING "")
  set(MPI_mpi_LIBRARY ${libraries}/openmpi/lib/libmpi.so CACHE FILEPATH "")
endblock()
