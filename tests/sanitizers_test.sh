#!/bin/sh
# test: long computes unsanitized with=asan timeout=2400
# test: long computes unsanitized with=asan timeout=2400 --simulated
# test: long unsanitized with=asan timeout=900 --real
# test: extra computes unsanitized with=asan timeout=7200 --searches
# The unit tests once more, and a short campaign, under the address and undefined-behaviour sanitizers.
#
# usage: sanitizers_test.sh [--real]        only the tests of the real host, which use ports and the clock
#        sanitizers_test.sh [--simulated]   only the tests of whole simulated clusters, and the campaign
#        sanitizers_test.sh [--searches]    only the long searches, which are otherwise left out
set -eu

build=$LOCKSTEP_BUILD
plain=$build/../.. # the build that runs this test
cd "$LOCKSTEP_SOURCE"
# Another ctest may be at work in the build's folder, so this one keeps its notes elsewhere.
notes=$build/notes${1-}
mkdir -p "$notes"
echo "subdirs(\"$build\")" >"$notes/CTestTestfile.cmake"
if [ "${1-}" = --real ]; then
    exec ctest --test-dir "$notes" --output-on-failure --no-tests=error -L 'host_real|library$'
fi
# These long searches would take minutes here, and other tests run the same code.
searches='campaign|cards|detectors|explore|explore_rounds|liveness|mutants|shrink|synchrony_crashes|turned'
searches="$searches|pbft_attack|world_act|world_desk|world_greed|world_pbft_load|world_plan"
searches="$searches|object_random|world_consistency|world_followers|world_subscribe_order|world_turned"
searches="$searches|world|world_queues|world_marker|facts_run|simulated_logging"
searches="$searches|world_log_size|world_embedded|world_gateway|world_birth|world_refusal|succession_heir"
searches="$searches|mirror_crash|wal_crash|scenario|object_check|plan_simulate|explore_synod"
if [ "${1-}" = --searches ]; then
    exec ctest --test-dir "$notes" --output-on-failure --no-tests=error -j "$(nproc)" -R "^($searches)_test\$"
fi
# These take seeds, and get two.
shortened='answers|balance|handover|listening|locks|once|participants|prefixes|remote|replicas|rights|shards|topics'
shortened="$shortened|transactions"
unit_tests() {
    ctest --test-dir "$notes" --output-on-failure --no-tests=error -LE 'scripts|host_real|library$' -j "$(nproc)" "$@"
}
if [ "${1-}" = --simulated ]; then
    unit_tests -R '^world_' -E "^($searches|world_($shortened))_test\$"
    echo "$shortened" | tr '|' '\n' | xargs -P "$(nproc)" -I NAME env "$build/unit/world_NAME_test" 1 2
    "$build/lockstep" sim raft --nodes 5 --seeds 1..12 --time 20s
    "$build/lockstep" sim raft --service desk --seeds 1..10 --time 20s
    exit
fi
unit_tests -E "^($searches|world_.*)_test\$"
modules='testing front access node placement storage lessons library_protocol service mqtt_codec protocol contract base'
# with_threads FILE...: a test under the thread sanitizer, which sees these files and all copying; the rest is linked.
with_threads() {
    # shellcheck disable=SC2046
    gcc -std=c23 -D_DEFAULT_SOURCE -g1 -fsanitize=thread -Isrc -Wl,--undefined=protocol_registry "$@" \
        $(for module in $modules; do echo "$plain/liblockstep_$module.a"; done) \
        $(pkg-config --libs cmocka libisal liblzf) -lm -o "$build/with_threads"
    if setarch -R true 2>/dev/null; then # some kernels scatter a program over the addresses that this sanitizer needs
        setarch -R "$build/with_threads"
    else
        "$build/with_threads"
    fi
}
with_threads src/host/real/crew_test.c src/host/real/crew.c
with_threads src/front/resp/core/front_threads_test.c src/front/resp/core/front_preview.c \
    src/front/resp/core/front_route.c src/front/resp/core/resp_parser.c \
    src/node/kernel/node_ahead.c src/service/kv/kv.c src/service/kv/kv_delivered.c src/service/kv/call/kv_execute.c \
    src/base/heap.c src/base/buffer.c
