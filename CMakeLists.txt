# lockstep: one static library for each layer (ARCHITECTURE.md), and one test executable for each *_test.c.
#
# To build and run one module's tests only:   cmake --preset dev && ninja -C build-dev test_base
#
# Within another project (FetchContent, add_subdirectory) it is the library alone: lockstep::lockstep or lockstep::static.
cmake_minimum_required(VERSION 4.4)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/base/version.h)
file(STRINGS src/base/version.h lockstep_release REGEX "^#define LOCKSTEP_VERSION ")
string(REGEX MATCH "[0-9.]+" lockstep_release "${lockstep_release}")
project(lockstep VERSION ${lockstep_release} LANGUAGES C)

# The code is C23. The newest cross compiler for arm64 is one release behind.
if(CMAKE_C_COMPILER_ID STREQUAL Clang)
  set(compiler_needed 22)
elseif(CMAKE_CROSSCOMPILING)
  set(compiler_needed 15)
else()
  set(compiler_needed 16)
endif()
if(CMAKE_C_COMPILER_VERSION VERSION_LESS compiler_needed)
  message(FATAL_ERROR "lockstep needs GCC 16 or clang 22, and ${CMAKE_C_COMPILER} has version "
    "${CMAKE_C_COMPILER_VERSION}. Put a newer gcc first in PATH, and remove ${PROJECT_BINARY_DIR}. "
    "docs/operating/installing.md says where to get one.")
endif()

find_package(PkgConfig REQUIRED)
if(LOCKSTEP_BROWSER) # by cmake/browser_toolchain.cmake
  include(cmake/browser.cmake)
  return()
endif()
set(tests_default OFF)
set(library_only_default ON)
if(PROJECT_IS_TOP_LEVEL)
  set(library_only_default OFF)
  pkg_check_modules(CMOCKA QUIET IMPORTED_TARGET cmocka)
  if(CMOCKA_FOUND)
    set(tests_default ON)
  endif()
endif()
option(LOCKSTEP_LIBRARY_ONLY "leave out the programs, and the libraries that only they need" ${library_only_default})
option(LOCKSTEP_TESTS "build the tests; by default where there is cmocka, which they need" ${tests_default})
option(LOCKSTEP_WERROR "turn warnings into errors" OFF)
option(LOCKSTEP_LTO "optimise the program across files as it is linked (needs gcc); libraries stay plain" OFF)
option(LOCKSTEP_PROFILE "build twice, and optimise for what the simulator executes (needs gcc)" OFF)
option(LOCKSTEP_QUICK_COMPILE "leave out some optimisations of gcc, so that the build is ready sooner" OFF)
option(LOCKSTEP_FUZZ "build the fuzz targets of fuzz/ (needs clang's libFuzzer)" OFF)
option(LOCKSTEP_ADVERSARY "let `lockstep server --adversary FILE` run a node that lies, for tests" OFF)
set(LOCKSTEP_COMMIT "" CACHE STRING "the commit that the program names, where the source is no git checkout")
set(LOCKSTEP_OPTIMISATION -O2 CACHE STRING "of optimised builds; -O1 compiles a fifth quicker")
set(LOCKSTEP_DEBUG_INFO -g CACHE STRING "of optimised builds; -g1 is enough for backtraces, and quicker")
set(LOCKSTEP_SANITIZE "" CACHE STRING "sanitizers to build with, for example address,undefined")
set(LOCKSTEP_SANITIZE_OPTIMISATION -O1 CACHE STRING "of builds with sanitizers")

if(NOT CMAKE_BUILD_TYPE AND PROJECT_IS_TOP_LEVEL)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "build type" FORCE)
elseif(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo) # of this directory: what the project around it is built with stays its own matter
endif()
# Without NDEBUG: what is checked in a debug build is checked in production too.
set(CMAKE_C_FLAGS_RELWITHDEBINFO "${LOCKSTEP_OPTIMISATION} ${LOCKSTEP_DEBUG_INFO}")
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# -ffp-contract=off: a fused multiply-add would make services compute differently on different processors.
add_compile_options(
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wvla -ffp-contract=off)
# The constants of an enumeration are used as plain integers, which C allows and C++ does not.
if(CMAKE_C_COMPILER_ID STREQUAL Clang)
  add_compile_options(-Wno-enum-float-conversion -Wno-enum-enum-conversion -Wno-enum-compare-conditional)
endif()
# Nobody replaces our functions at load time, so position-independent code may inline them too.
add_compile_options(-fno-semantic-interposition)
# A char is signed on x86-64 and unsigned on arm64. Replicas must compare and widen it alike.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char)
endif()
# On x86 gcc clears a structure of a hundred bytes with `rep stos`, which takes longer to begin than memset to finish.
# With a profile it copies short values with `rep movs` too.
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-mmemset-strategy=libcall:-1:noalign -mmemcpy-strategy=libcall:-1:noalign)
endif()
# Distributions build these into their compilers, but one from elsewhere may lack them. And the programs shall not need
# the libraries of a compiler that the machine's packages do not know.
add_link_options(LINKER:--build-id LINKER:--enable-new-dtags -static-libgcc)
# Strict C23 hides POSIX; the hosts need it. The cores are kept from using it by tests/purity_test.py.
add_compile_definitions(_DEFAULT_SOURCE)
if(LOCKSTEP_WERROR)
  add_compile_options(-Werror)
endif()
if(LOCKSTEP_QUICK_COMPILE)
  include(cmake/quick_compile.cmake)
endif()
if(LOCKSTEP_LTO)
  if(NOT CMAKE_C_COMPILER_ID STREQUAL GNU)
    message(FATAL_ERROR "LOCKSTEP_LTO needs gcc: configure with -DLOCKSTEP_LTO=OFF")
  endif()
  # Objects have machine code too. All is linked from that, but for the programs that set this property.
  add_compile_options(-flto -ffat-lto-objects)
  add_link_options($<IF:$<BOOL:$<TARGET_PROPERTY:LOCKSTEP_LINKS_WHOLE>>,-flto=auto,-fno-lto>)
endif()
if(LOCKSTEP_SANITIZE)
  add_compile_options(-fsanitize=${LOCKSTEP_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer
    ${LOCKSTEP_SANITIZE_OPTIMISATION} -g1)
  add_link_options(-fsanitize=${LOCKSTEP_SANITIZE})
endif()
if(LOCKSTEP_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
# Each unit test is a program of its own, and mold links those several times faster than the default linker does.
if(LOCKSTEP_TESTS AND NOT LOCKSTEP_LTO)
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=mold LOCKSTEP_HAS_MOLD)
  if(LOCKSTEP_HAS_MOLD)
    add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=mold>)
  endif()
endif()

include(GNUInstallDirs)
include(cmake/lua.cmake)
if(LOCKSTEP_PROFILE)
  include(cmake/profile.cmake)
endif()
include(cmake/module.cmake)
find_package(Threads REQUIRED)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(LZF REQUIRED IMPORTED_TARGET liblzf)
pkg_check_modules(XXHASH REQUIRED libxxhash>=0.8.0) # only its header is used
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET libssl>=3 libcrypto)
if(NOT LOCKSTEP_LIBRARY_ONLY)
  pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
  pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
  pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
  include(cmake/llhttp.cmake)
  include(cmake/protobuf.cmake)
  pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
  pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
  lockstep_find_lua54()
endif()
if(LOCKSTEP_TESTS)
  pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
  enable_testing()
endif()

# Test doubles, for unit tests and fuzz targets alone. The library names no dependencies, so that the test of a protocol
# does not build the node: a test links it first, and its own module supplies what the doubles that it uses call.
if(LOCKSTEP_TESTS OR LOCKSTEP_FUZZ)
  lockstep_module(testing DIR src/testing)
endif()

# ---- the database, from the ground up; tests/layout_test.py checks the includes ----

lockstep_module(base DIR src/base LIBRARIES PkgConfig::ISAL)
lockstep_module(mqtt_codec DIR src/proto/mqtt DEPENDS base)
lockstep_module(placement DIR src/placement DEPENDS base)
lockstep_module(contract DIR src/contract DEPENDS base)
lockstep_module(protocol DIR src/protocol DEPENDS contract)
lockstep_module(service DIR src/service DEPENDS contract mqtt_codec LIBRARIES PkgConfig::LZF)
target_include_directories(lockstep_service SYSTEM PRIVATE ${XXHASH_INCLUDE_DIRS})
lockstep_add_lua51(lockstep_service)
lockstep_module(storage DIR src/storage DEPENDS base contract)
lockstep_module(node DIR src/node DEPENDS storage contract protocol service placement TESTS_NEED registry)
if(LOCKSTEP_TESTS)
  target_link_options(old_logs_test PRIVATE LINKER:--wrap=items_digest) # the test says why
endif()
lockstep_module(access DIR src/access DEPENDS node TESTS_NEED registry)
# Each front is a module of its own, whose folder the list of fronts names.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/host/fronts/front_list.h)
file(STRINGS src/host/fronts/front_list.h fronts REGEX "^FRONT\\(")
list(TRANSFORM fronts REPLACE ".*\"(.+)\".*" "\\1")
list(TRANSFORM fronts REPLACE "^resp$" front) # the module of src/front/resp/ is called "front"
if(LOCKSTEP_LIBRARY_ONLY)
  set(fronts front) # the library has only RESP
endif()
set(front_libraries_etcd lockstep_etcd_proto PkgConfig::NGHTTP2 PkgConfig::JANSSON PkgConfig::SODIUM)
set(front_libraries_dns PkgConfig::LDNS PkgConfig::JANSSON)
foreach(front IN LISTS fronts)
  string(REGEX REPLACE "^front$" resp folder_${front} ${front})
  lockstep_module(${front} DIR src/front/${folder_${front}} DEPENDS access LIBRARIES ${front_libraries_${front}}
    TESTS_NEED registry)
endforeach()
lockstep_module(host_fronts DIR src/host/fronts DEPENDS ${fronts} TESTS_NEED registry)
if(LOCKSTEP_LIBRARY_ONLY)
  target_compile_definitions(lockstep_host_fronts PRIVATE LOCKSTEP_EMBEDDED)
else()
  lockstep_module(http DIR src/proto/http DEPENDS base llhttp LIBRARIES PkgConfig::SODIUM)
  target_link_libraries(lockstep_etcd PUBLIC lockstep_http)
  target_link_libraries(lockstep_mqtt PUBLIC lockstep_http)
endif()
lockstep_module(host_real DIR src/host/real DEPENDS host_fronts TESTS_NEED registry
  LIBRARIES PkgConfig::UV PkgConfig::SODIUM PkgConfig::SSL Threads::Threads)
if(LOCKSTEP_ADVERSARY)
  target_compile_definitions(lockstep_host_real PRIVATE LOCKSTEP_ADVERSARY)
endif()

# ---- the lessons, and the library's protocols, on which some of them build ----

lockstep_module(library_protocol DIR lib/protocol DEPENDS protocol)
lockstep_module(lessons DIR lessons EXCEPT "_exhibit\\.c$|^lessons/module\\.c$" DEPENDS library_protocol service)
# For a program that links the lessons. What uses their registry comes later on the linker's command line.
add_library(lockstep_registry INTERFACE)
target_link_libraries(lockstep_registry INTERFACE lockstep_lessons)
target_link_options(lockstep_registry INTERFACE LINKER:--undefined=protocol_registry)

# ---- the C library ----

lockstep_module(check DIR lib/check DEPENDS base)
lockstep_module(group DIR lib/group DEPENDS library_protocol)
lockstep_module(host_embedded DIR lib/embedded DEPENDS front TESTS_NEED registry)
lockstep_module(host_stations DIR lib/stations DEPENDS group check)
lockstep_module(library DIR lib/node lib/host lib/cpg lib/checkpoints lib/saga DEPENDS host_real host_embedded group
  TESTS_NEED registry)
set(sagas_client addresses cluster_link failover reach resp_client saga_link saga_store) # the rest of src/admin needs jansson
list(TRANSFORM sagas_client REPLACE ".+" "src/admin/\\0.c")
target_sources(lockstep_library PRIVATE ${sagas_client})
include(cmake/library.cmake)

if(NOT LOCKSTEP_LIBRARY_ONLY)
  include(cmake/programs.cmake)
endif()

if(LOCKSTEP_FUZZ)
  lockstep_fuzz_targets(DIR fuzz DEPENDS lab host_real)
  foreach(reader moving/aof moving/rdb_file moving/rewrite moving/unsupported common/requests) # of the program, which is no library
    target_sources(import_fuzz PRIVATE src/tools/${reader}.c)
  endforeach()
  foreach(part packed pieces_lost pieces_open pieces_read pieces_write secret watched)
    target_sources(pieces_fuzz PRIVATE src/tools/backup/pieces/${part}.c)
  endforeach()
  target_link_libraries(pieces_fuzz PRIVATE PkgConfig::ZSTD)
  target_sources(objects_fuzz PRIVATE src/tools/backup/store/object.c)
  foreach(front IN LISTS fronts)
    lockstep_fuzz_targets(DIR src/front/${folder_${front}} DEPENDS ${front})
  endforeach()
endif()
if(LOCKSTEP_TESTS AND NOT LOCKSTEP_LIBRARY_ONLY)
  add_subdirectory(tests)
endif()

if(NOT LOCKSTEP_LIBRARY_ONLY)
  install(FILES docs/man/lockstep.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
  install(FILES docs/man/lockstep.conf.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
  install(FILES packaging/completion/lockstep.bash RENAME lockstep
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
  install(FILES packaging/completion/_lockstep DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
  install(FILES packaging/completion/lockstep.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
  # Scenarios lie beside the program in the build tree, and under share/ when it is installed: `lockstep run --all`.
  file(CREATE_LINK ${PROJECT_SOURCE_DIR}/scenarios ${PROJECT_BINARY_DIR}/scenarios SYMBOLIC)
  install(DIRECTORY scenarios DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep FILES_MATCHING PATTERN "*.lua" PATTERN "*.txt")
  install(DIRECTORY packaging/monitoring packaging/systemd DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep)
  # The manual and the examples lie as in the source, so that the links among them and to the scenarios hold.
  install(DIRECTORY docs examples DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep USE_SOURCE_PERMISSIONS
    PATTERN man EXCLUDE PATTERN __pycache__ EXCLUDE)
  install(FILES README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep)
  # The site of the lessons takes some seconds, and a program that runs here, so it is a component that is asked for.
  install(CODE "set(site_folder \"${CMAKE_INSTALL_DATADIR}/lockstep/lessons\")
    set(site_program \"$<TARGET_FILE:lockstep>\")
    include(\"${PROJECT_SOURCE_DIR}/cmake/install_site.cmake\")" COMPONENT site EXCLUDE_FROM_ALL)
endif()
