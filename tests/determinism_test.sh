#!/bin/sh
# test: long computes unsanitized after=build_plain after=build_asan after=build_fuzz timeout=900
# test: extra computes unsanitized after=build_release timeout=900 --release
# One seed, one run: the hash of all events of a run is the same in a fresh process, with any number of workers, and
# from gcc with optimisation and clang without it. tests/build.sh makes those builds.
#
# usage: determinism_test.sh [--release]    only the release, which is optimised at link time and by a profile
set -eu

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "determinism: $1" >&2
    exit 1
}

# hashes NAME COMMAND...: the hash lines of three protocols' runs.
hashes() {
    out=$work/$1
    shift
    "$@" raft --seeds 1..20 --time 10s --hash | grep '^seed' >"$out"
    "$@" two-phase-commit --seeds 1..5 --time 10s --hash | grep '^seed' >>"$out"
    "$@" raft --service desk --seeds 1..3 --time 10s --hash | grep '^seed' >>"$out"
    "$@" raft --workload all --seeds 1..3 --time 10s --hash | grep '^seed' >>"$out"
    "$@" pbft --nodes 4 --seeds 1..5 --time 10s --hash | grep '^seed' >>"$out"
    [ "$(wc -l <"$out")" -ge 30 ] || fail "no hashes from $1"
}

same() {
    diff "$work/program" "$work/$1" || fail "$1 has other hashes"
}

hashes program "$LOCKSTEP_PROGRAM" sim
if [ "${1-}" = --release ]; then
    hashes release "$LOCKSTEP_BUILD/presets/release/lockstep" sim
    same release
    exit
fi
hashes again "$LOCKSTEP_PROGRAM" sim
same again
"$LOCKSTEP_PROGRAM" sim raft --seed 7 --time 10s --hash | grep '^seed 7:' >"$work/alone"
grep '^seed 7:' "$work/program" | head -1 | diff - "$work/alone" || fail "a seed's run depends on those before it"
"$LOCKSTEP_PROGRAM" sim raft --seeds 1..20 --time 10s --hash --jobs 3 | grep '^seed' >"$work/jobs"
head -20 "$work/program" | diff - "$work/jobs" || fail "workers change a run"

# Two seeds that have one hash would prove nothing.
[ "$(sed 's/.*hash \([0-9a-f]*\),.*/\1/' "$work/program" | sort | uniq -d | wc -l)" -eq 0 ] ||
    fail "different seeds have the same hash"

hashes plain "$LOCKSTEP_BUILD/presets/plain/lockstep" sim
same plain

# Builds with sanitizers are many times slower, so they repeat one run of each kind.
for preset in asan fuzz; do
    for run in raft two-phase-commit 'raft --service desk' 'raft --workload all' 'pbft --nodes 4'; do
        # shellcheck disable=SC2086
        line=$("$LOCKSTEP_BUILD/presets/$preset/lockstep" sim $run --seeds 1..1 --time 10s --hash | grep '^seed')
        grep -qxF "$line" "$work/program" || fail "$preset has another hash for $run: $line"
    done
done
echo "all hashes agree"
