# The server of HTTP, and its dashboard (web/dashboard/), belong to the program, not to the library.

set(dashboard ${PROJECT_SOURCE_DIR}/web/dashboard/dashboard)
set(dashboard_code ${PROJECT_BINARY_DIR}/dashboard_files.c)
add_custom_command(OUTPUT ${dashboard_code}
  COMMAND ${CMAKE_COMMAND} -DOUT=${dashboard_code} -DHEADER=tools/watch/dashboard_files.h
    -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    -- dashboard_page ${dashboard}.html -- dashboard_style ${dashboard}.css -- dashboard_script ${dashboard}.js
  DEPENDS ${dashboard}.html ${dashboard}.css ${dashboard}.js ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  VERBATIM)
target_sources(lockstep_tools PRIVATE ${dashboard_code})
target_link_libraries(lockstep_tools PRIVATE lockstep_http)
