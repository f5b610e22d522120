# The page that explores traces (web/viewer/) becomes part of the programs, so that they need no files beside them.

set(viewer_folder ${PROJECT_SOURCE_DIR}/web/viewer)
set(viewer_scripts)
foreach(part trace view words draw map panel filters main)
  list(APPEND viewer_scripts ${viewer_folder}/${part}.js)
endforeach()
set(viewer_code ${PROJECT_BINARY_DIR}/viewer_page.c)
add_custom_command(OUTPUT ${viewer_code}
  COMMAND ${CMAKE_COMMAND} -DOUT=${viewer_code} -DHEADER=trace/diagram/diagram_page.h -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    -- diagram_page_style ${viewer_folder}/viewer.css
    -- diagram_page_body ${viewer_folder}/page.html
    -- diagram_page_script ${viewer_scripts}
  DEPENDS ${viewer_folder}/viewer.css ${viewer_folder}/page.html ${viewer_scripts} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  VERBATIM)
target_sources(lockstep_trace PRIVATE ${viewer_code})
