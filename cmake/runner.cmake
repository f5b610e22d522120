# The files with which the lessons' pages run the laboratory (lab/cli/lessons/site_runner.h) become part of it.

block()
  set(web ${PROJECT_SOURCE_DIR}/web/lessons)
  set(code ${PROJECT_BINARY_DIR}/runner_files.c)
  add_custom_command(OUTPUT ${code}
    COMMAND ${CMAKE_COMMAND} -DOUT=${code} -DHEADER=lab/cli/lessons/site_runner.h -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
      -- runner_style ${web}/runner.css -- runner_script ${web}/runner.js
      -- runner_frame ${web}/frame.html -- runner_frame_script ${web}/frame.js
    DEPENDS ${web}/runner.css ${web}/runner.js ${web}/frame.html ${web}/frame.js ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    VERBATIM)
  target_sources(lockstep_lab_cli PRIVATE ${code})
endblock()

# The Makefile puts the module beside the program, if it has been built (browser.cmake).
install(FILES ${PROJECT_BINARY_DIR}/laboratory.js DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep OPTIONAL)
