# Compiles for WebAssembly with the options and the C library of Emscripten, whose wrapper emcc only links
# (browser.cmake). Its own clang is too old for C23. Its linker knows only the first version of WebAssembly: -mcpu=mvp.

set(CMAKE_SYSTEM_NAME Generic)
set(CMAKE_SYSTEM_PROCESSOR wasm32)
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES LOCKSTEP_EMCC_FLAGS CMAKE_C_COMPILER)
set(LOCKSTEP_BROWSER ON)

if(NOT LOCKSTEP_EMCC_FLAGS)
  find_program(LOCKSTEP_EMCC emcc REQUIRED)
  execute_process(COMMAND ${LOCKSTEP_EMCC} --cflags OUTPUT_VARIABLE flags OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  set(LOCKSTEP_EMCC_FLAGS "${flags}" CACHE STRING "what emcc passes to clang")
  execute_process(COMMAND em-config LLVM_ROOT OUTPUT_VARIABLE folder OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND em-config CLANG_ADD_VERSION OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
  find_program(CMAKE_C_COMPILER clang-22 REQUIRED)
  find_program(CMAKE_AR NAMES llvm-ar-${version} llvm-ar PATHS ${folder} NO_DEFAULT_PATH REQUIRED)
  find_program(CMAKE_RANLIB NAMES llvm-ranlib-${version} llvm-ranlib PATHS ${folder} NO_DEFAULT_PATH REQUIRED)
endif()
set(CMAKE_C_FLAGS_INIT "${LOCKSTEP_EMCC_FLAGS} -mcpu=mvp")
