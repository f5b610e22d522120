# Tests that are scripts: one line each. A script gets the path of the built program in LOCKSTEP_PROGRAM, and the roots
# of the source and of the build in LOCKSTEP_SOURCE and LOCKSTEP_BUILD.

# script_test(file [argument...]) runs tests/<file>; the test's name is the file's without suffix, plus "_self" when
# the script is asked to prove that it can fail, or "_NAME" when it is run with --protocol NAME.
function(script_test file)
  cmake_path(GET file STEM name)
  if("--self-test" IN_LIST ARGN)
    set(name ${name}_self)
  endif()
  list(FIND ARGN --protocol at)
  if(at GREATER_EQUAL 0)
    math(EXPR at "${at} + 1")
    list(GET ARGN ${at} protocol)
    set(name ${name}_${protocol})
  endif()
  # Debian's own Python, for which python3-redis is packaged.
  set(interpreter sh)
  if(file MATCHES "\\.py$")
    set(interpreter /usr/bin/python3)
  endif()
  # One at a time, but for those that only compute: they take what the others leave of the processors.
  set(lock machine)
  if(name MATCHES "^(mutants|determinism)_test$")
    set(lock background)
    list(PREPEND interpreter nice -n 19)
  endif()
  add_test(NAME ${name} COMMAND ${interpreter} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
  set(environment LOCKSTEP_SOURCE=${PROJECT_SOURCE_DIR} LOCKSTEP_BUILD=${PROJECT_BINARY_DIR} CC=${CMAKE_C_COMPILER})
  if(TARGET lockstep)
    list(APPEND environment LOCKSTEP_PROGRAM=$<TARGET_FILE:lockstep>)
  endif()
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "${environment}" LABELS scripts TIMEOUT 300
    RESOURCE_LOCK ${lock} COST 1000)
endfunction()

script_test(layout_test.py)
script_test(layout_test.py --self-test)
script_test(protocols_test.py)
script_test(protocols_test.py --self-test)
script_test(lint_test.py)
script_test(lint_test.py --self-test)
set_tests_properties(lint_test PROPERTIES SKIP_RETURN_CODE 77)
script_test(headers_test.py)
script_test(headers_test.py --self-test)
script_test(commands_doc_test.py)
if(TARGET lockstep)
  script_test(command_line_test.py)
endif()
script_test(manual_links_test.py)
if(TARGET lockstep AND NOT LOCKSTEP_SANITIZE)
  script_test(manual_commands_test.py)
  script_test(manual_commands_test.py --self-test)
  set_tests_properties(manual_commands_test PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 900)
endif()
script_test(library_names_test.py)
if(NOT LOCKSTEP_SANITIZE)
  script_test(library_package_test.py)
endif()

# Sanitizers add symbols of their own, so there the cores' symbols say nothing.
if(NOT LOCKSTEP_SANITIZE)
  script_test(purity_test.py)
  script_test(purity_test.py --self-test)
endif()

# takes some ten seconds.
if(TARGET lockstep)
  script_test(failure_test.py --protocol raft)
  script_test(failure_test.py --protocol paxos)
  script_test(recovery_test.py --protocol raft)
  script_test(recovery_test.py --protocol paxos)
  script_test(restart_test.py --protocol raft)
  script_test(restart_test.py --protocol paxos)
  script_test(restart_test.py --protocol pbft)
  script_test(check_bench_test.py)
  script_test(plan_test.py)
  script_test(check_histories_test.py)
endif()

# Nodes of the first release and of this program in one cluster. The first of these tests builds that release.
if(TARGET lockstep)
  script_test(upgrade_test.py --protocol raft)
  script_test(upgrade_test.py --protocol paxos)
  script_test(upgrade_test.py --protocol pbft)
  set_tests_properties(upgrade_test_raft upgrade_test_paxos upgrade_test_pbft PROPERTIES
    SKIP_RETURN_CODE 77 TIMEOUT 900)
endif()

# The network between real nodes is cut: as root, with iproute2 and nftables.
if(TARGET lockstep)
  script_test(cut_test.py --protocol raft)
  script_test(cut_test.py --protocol paxos)
  script_test(cut_test.py --protocol pbft)
  set_tests_properties(cut_test_raft cut_test_paxos cut_test_pbft PROPERTIES SKIP_RETURN_CODE 77)
endif()

# Real processes on loopback.
if(TARGET lockstep)
  script_test(up_test.py)
  script_test(old_data_test.py)
  script_test(groups_test.py)
  script_test(speech_test.py)
  script_test(listening_test.py)
  script_test(waiting_test.py)
  script_test(eviction_test.py)
  script_test(gateway_test.py)
  script_test(scripts_test.py)
  script_test(scripts_compare_test.py)
  set_tests_properties(scripts_compare_test PROPERTIES SKIP_RETURN_CODE 77)
  script_test(clients_test.py)
  script_test(moving_test.py)
  script_test(libraries_test.py)
  set_tests_properties(libraries_test PROPERTIES SKIP_RETURN_CODE 77)
  script_test(databases_test.py)
  script_test(malice_test.py)
  script_test(recording_test.py)
  script_test(redis_compare.py)
  set_tests_properties(redis_compare malice_test PROPERTIES SKIP_RETURN_CODE 77)
endif()

# The simulator: documented behaviour, the same hashes from every build, and broken rules found. Sanitizers slow it down
# and change nothing here.
if(TARGET lockstep AND NOT LOCKSTEP_SANITIZE)
  script_test(sim_cli_test.sh)
  script_test(scenarios_test.py)
  script_test(explore_cli_test.sh)
  script_test(determinism_test.sh)
  script_test(mutants_test.sh)
  script_test(campaign_test.sh)
  set_tests_properties(determinism_test campaign_test mutants_test PROPERTIES TIMEOUT 1800)
  set_tests_properties(campaign_test PROPERTIES COST 500) # late, as all that leave nothing of the processors
endif()

# Traces and pictures; the page in a real browser, where there is one.
if(TARGET lockstep AND NOT LOCKSTEP_SANITIZE)
  script_test(diagram_cli_test.py)
  script_test(viewer_test.sh)
  set_tests_properties(viewer_test PROPERTIES SKIP_RETURN_CODE 77 RUN_SERIAL TRUE COST 400)
endif()

# A minute of fuzzing for each decoder, and a canary. The build is clang's, in a folder of its own.
if(NOT LOCKSTEP_SANITIZE)
  script_test(fuzz_test.py)
  set_tests_properties(fuzz_test PROPERTIES LABELS fuzz TIMEOUT 900 COST 500)
endif()

# The unit tests once more, under the address and undefined-behaviour sanitizers.
if(TARGET lockstep AND NOT LOCKSTEP_SANITIZE)
  script_test(sanitizers_test.sh)
  set_tests_properties(sanitizers_test PROPERTIES TIMEOUT 900 COST 500)
endif()

# Bad input, lost and damaged directories, a full disk: real processes too.
if(TARGET lockstep)
  script_test(habits_test.py)
  script_test(bad_input_test.py)
  script_test(peers_test.py)
  script_test(damaged_data_test.py --protocol raft)
  script_test(damaged_data_test.py --protocol paxos)
  script_test(damaged_data_test.py --protocol pbft)
endif()
