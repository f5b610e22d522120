#!/bin/sh
# test: long computes unsanitized timeout=2400 --build
# test: long unsanitized after=sanitizers_test_build timeout=1500
# The unit tests once more, and a short campaign, under the address and undefined-behaviour sanitizers: a build of its
# own, without the tests that are scripts.
#
# usage: sanitizers_test.sh [--build]    compiles only; linking writes so much that it would delay others' disk
set -eu

build=$LOCKSTEP_BUILD/sanitized
cd "$LOCKSTEP_SOURCE"
cmake --preset asan -B "$build" >/dev/null
targets=all
if [ "${1-}" = --build ]; then
    targets=$(ninja -C "$build" -t targets all | sed -n 's/\(\.c\.o\): C_COMPILER.*/\1/p')
fi
# shellcheck disable=SC2086
ninja -C "$build" -j "$(nproc)" $targets >"$build/build.log" 2>&1 || {
    tail -40 "$build/build.log"
    exit 1
}
[ "$targets" = all ] || exit 0
ctest --test-dir "$build" --output-on-failure -LE 'scripts|host_real' -j "$(nproc)"
ctest --test-dir "$build" --output-on-failure -L host_real # one at a time: they use ports and the clock
# with_threads FILE...: a test under the thread sanitizer, which sees these files and all copying; the rest is linked.
with_threads() {
    # shellcheck disable=SC2046
    gcc -std=c17 -D_DEFAULT_SOURCE -g1 -fsanitize=thread -Isrc "$@" \
        $(for module in front node storage service protocol contract base; do echo "$LOCKSTEP_BUILD/liblockstep_$module.a"; done) \
        $(pkg-config --libs cmocka libisal liblzf) -lm -o "$build/with_threads"
    if setarch -R true 2>/dev/null; then # some kernels scatter a program over the addresses that this sanitizer needs
        setarch -R "$build/with_threads"
    else
        "$build/with_threads"
    fi
}
with_threads src/host/real/crew_test.c src/host/real/crew.c
with_threads src/front/front_threads_test.c src/front/front_preview.c src/front/front_route.c src/front/resp_parser.c \
    src/node/node_ahead.c src/service/kv/kv.c src/base/heap.c src/base/buffer.c
"$build/lockstep" sim raft --nodes 5 --seeds 1..20 --time 20s
"$build/lockstep" sim raft --service desk --seeds 1..10 --time 20s
