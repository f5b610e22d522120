# The style and the script of the lessons' site (web/lessons/) become part of the laboratory.

set(lessons_site ${PROJECT_SOURCE_DIR}/web/lessons/lessons)
set(lessons_paths ${PROJECT_SOURCE_DIR}/web/lessons/paths)
set(lessons_code ${PROJECT_BINARY_DIR}/lesson_site_files.c)
add_custom_command(OUTPUT ${lessons_code}
  COMMAND ${CMAKE_COMMAND} -DOUT=${lessons_code} -DHEADER=lab/cli/lessons/site.h -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    -- lesson_site_style ${lessons_site}.css ${lessons_paths}.css
    -- lesson_site_script ${lessons_site}.js ${lessons_paths}.js
  DEPENDS ${lessons_site}.css ${lessons_site}.js ${lessons_paths}.css ${lessons_paths}.js
    ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  VERBATIM)
target_sources(lockstep_lab_cli PRIVATE ${lessons_code})
