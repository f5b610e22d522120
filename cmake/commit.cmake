# Run at each build: writes the commit of SOURCE, or the GIVEN one, and a hash of the code that a node can run to the
# header OUT, which changes only when they do.
set(commit "${GIVEN}")
if(commit STREQUAL "" AND EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} describe --always --dirty --abbrev=12 --exclude=*
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(commit STREQUAL "")
  set(commit unknown)
endif()
file(GLOB_RECURSE files RELATIVE ${SOURCE} ${SOURCE}/src/* ${SOURCE}/lib/protocol/* ${SOURCE}/lessons/*)
list(FILTER files INCLUDE REGEX "/[^./]+\\.(c|h|def)$")
list(FILTER files EXCLUDE REGEX "_(test|testing|fuzz|exhibit)\\.[ch]$")
set(hash "")
foreach(file IN LISTS files)
  file(SHA1 ${SOURCE}/${file} of_file)
  string(SHA1 hash "${hash}${of_file}")
endforeach()
file(CONFIGURE OUTPUT ${OUT} CONTENT "#define LOCKSTEP_COMMIT \"${commit}\"\n#define LOCKSTEP_SOURCE_HASH \"${hash}\"\n")
