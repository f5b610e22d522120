#!/bin/sh
# test: long computes timeout=900
# Three-phase commit and Paxos Commit from outside: survivors decide within each one's bounds, and not one fault beyond.
# Campaigns and missing rules are in mutants_test.sh.
set -eu

# says STATUS TEXT ARGUMENT...
says() {
    wanted=$1 text=$2 status=0
    shift 2
    out=$("$LOCKSTEP_PROGRAM" "$@" 2>&1) || status=$?
    if [ "$status" -ne "$wanted" ] || ! echo "$out" | grep -q "$text"; then
        echo "survivors: '$*' ended with $status, and should say '$text': $out" >&2
        exit 1
    fi
}

says 0 "^complete" explore three-phase-commit --audit --refusals
says 0 "^complete" explore three-phase-commit --nodes 4 --crashes 3 --no-restart --progress
says 0 "^complete" explore three-phase-commit --nodes 2 --crashes 3 --progress
says 1 "AC1" explore three-phase-commit --channel doubling --crashes 0 --timers wait=3

says 0 "^complete" explore paxos-commit --channel rounds --timers wait=any --audit --refusals
says 0 "^complete" explore paxos-commit --channel rounds --timers wait=any --crashes 1 --no-restart --progress
says 1 "AC5 blocked" explore paxos-commit --channel rounds --timers wait=any --crashes 2 --no-restart --progress
says 0 " 0 violations" sim paxos-commit --nodes 5 --dead 2 --time 10s --seeds 1..20
says 1 "5 runs, 5 violations" sim paxos-commit --nodes 5 --dead 3 --time 10s --seeds 1..5 --faults none
