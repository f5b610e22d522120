#!/bin/sh
# test: long builds unsanitized timeout=2400 --preset plain
# test: long builds unsanitized timeout=2400 --preset asan
# test: long builds unsanitized timeout=2400 --preset fuzz
# test: long builds unsanitized timeout=2400 --preset browser
# test: extra builds unsanitized timeout=3600 --preset release
# test: extra builds unsanitized timeout=3600 --preset arm64
# Makes one of the other builds that the long tests share, in $LOCKSTEP_BUILD/presets/NAME. A test asks for one with
# `with=NAME` or `after=build_NAME`.
#
# usage: build.sh --preset NAME
set -eu

preset=$2
build=$LOCKSTEP_BUILD/presets/$preset
targets=all
case $preset in
release) set -- -DLOCKSTEP_PROFILE=ON ;;
arm64) set -- && targets=programs ;;
# Optimising would take longer than fuzzing. The program is for determinism_test.sh.
fuzz) set -- -DLOCKSTEP_SANITIZE_OPTIMISATION=-O0 && targets='fuzzers programs' ;;
*) set -- ;;
esac
mkdir -p "$build"
cd "$LOCKSTEP_SOURCE"
cmake --preset "$preset" -B "$build" "$@" >/dev/null
# shellcheck disable=SC2086
ninja -C "$build" -j "$(nproc)" $targets >"$build/build.log" 2>&1 || {
    grep -v '^\[' "$build/build.log" | tail -60
    exit 1
}
