# Runs at the end of an installation: a program that is linked with the shared library must find it when it starts.
#
# Where the system's loader looks, its list of libraries is brought up to date. Elsewhere (a prefix in somebody's home)
# lockstep.pc tells the program the folder.

cmake_path(ABSOLUTE_PATH library_folder BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}" NORMALIZE)
file(REAL_PATH "${library_folder}" library_folder_real)

# "/usr/local/lib: (from /etc/ld.so.conf.d/libc.conf:2)", and the libraries there, indented.
find_program(ldconfig ldconfig PATHS /sbin /usr/sbin)
set(listed "/lib:\n/usr/lib:\n/usr/local/lib:")
if(ldconfig)
  execute_process(COMMAND ${ldconfig} -N -X -v OUTPUT_VARIABLE listed ERROR_QUIET)
endif()
string(REGEX MATCHALL "(^|\n)/[^:\n]*" folders "${listed}")
set(searched FALSE)
# Debian's folder for another architecture, which this machine's loader does not list.
if(library_folder MATCHES "^/usr/lib/[^/]+-linux-gnu$")
  set(searched TRUE)
endif()
foreach(folder IN LISTS folders)
  string(STRIP "${folder}" folder)
  file(REAL_PATH "${folder}" folder_real)
  if(folder STREQUAL library_folder OR folder_real STREQUAL library_folder_real)
    set(searched TRUE)
  endif()
endforeach()

if(NOT searched)
  foreach(name lockstep lockstep-check)
    set(description "$ENV{DESTDIR}${library_folder}/pkgconfig/${name}.pc")
    file(READ "${description}" text)
    string(REPLACE "-L\${libdir} " "-L\${libdir} -Wl,-rpath,\${libdir} " text "${text}")
    file(WRITE "${description}" "${text}")
  endforeach()
elseif(ldconfig AND "$ENV{DESTDIR}" STREQUAL "")
  execute_process(COMMAND ${ldconfig} RESULT_VARIABLE failed ERROR_QUIET)
  if(failed)
    message("Run ldconfig as root: until then programs do not find liblockstep.so in ${library_folder}.")
  endif()
endif()
