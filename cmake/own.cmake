# Protocols of one's own (lab/own/own.h). The program holds the text of their header, and exports its functions to
# the libraries that it compiles.

set(own_header ${PROJECT_SOURCE_DIR}/include/lockstep_protocol.h)
target_link_libraries(lockstep_lab PUBLIC ${CMAKE_DL_LIBS})

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${own_header})
file(STRINGS ${own_header} own_functions REGEX "^[a-z][a-z ]* [*]?lockstep_[a-z_]+\\(")
string(REGEX MATCHALL "lockstep_[a-z_]+" own_functions "${own_functions}")
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/own_exports.txt
  CONTENT "{ ${own_functions};lockstep_assert_failed;__wrap___ubsan_handle_out_of_bounds; };\n")
target_link_options(lockstep-lab PRIVATE "LINKER:--dynamic-list=${PROJECT_BINARY_DIR}/own_exports.txt")
set_property(TARGET lockstep-lab APPEND PROPERTY LINK_DEPENDS ${PROJECT_BINARY_DIR}/own_exports.txt)

install(FILES ${own_header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/exercises DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep)
lockstep_manual(lockstep_protocol)
