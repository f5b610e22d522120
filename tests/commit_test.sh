#!/bin/sh
# test: long computes timeout=900
# The commit protocols from outside: a transaction costs what the literature says, the states of two-phase commit are
# those of its model, and missing rules and one fault too many are found. Campaigns are in mutants_test.sh.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# run STATUS ARGUMENT...
run() {
    wanted=$1 status=0
    shift
    "$LOCKSTEP_PROGRAM" "$@" >"$work/out" 2>&1 || status=$?
    [ "$status" -eq "$wanted" ] || { echo "commit: '$*' ended with $status:" && cat "$work/out" && exit 1; }
}

# says TEXT: of the last run, with blanks squeezed.
says() {
    tr -s ' ' <"$work/out" | grep -q "$1" || { echo "commit: '$1' is not said:" && cat "$work/out" && exit 1; }
}

run 0 measure commit --plot "$work/plot.svg"
grep -q '>two-phase-commit<' "$work/plot.svg"
says "^two-phase-commit commit 5 20 16 4 2 12 3 equal"
says "^two-phase-commit abort 17 68 64 4 2 35 equal"
says "^presumed-abort commit 9 36 32 3 2 19 3 equal"
says "^presumed-abort abort 9 27 24 1 1 8 equal"
says "^presumed-commit commit 9 27 24 3 1 11 3 equal"
says "^presumed-commit abort 9 36 32 3 2 18 equal"

run 0 measure commit-model --quick
says "^the coordinator may crash [0-9]* 288 288 0$"
run 1 measure commit-model --plot "$work/plot.svg"
says "nothing to draw"

run 0 explore one-phase-commit --audit
says "^complete"
run 1 explore one-phase-commit --refusals
says "AC1 .*(AC3)"
run 1 sim one-phase-commit --faults crash --seeds 1..3 --time 10s
says "AC1"

for protocol in presumed-abort presumed-commit; do
    small="$protocol --nodes 2 --request-at 1 --crashes 1 --timers wait=1,ready=1,resend=1"
    # shellcheck disable=SC2086
    run 0 explore $small --refusals --audit
    says "^complete"
    # shellcheck disable=SC2086
    run 0 explore $small --requests 2 --synchronous --timers resend=0
    says "^complete"
    for rule in vote-before-ready-stored init-answers-abort-without-moving decide-alone send-before-decision-stored \
        forget-before-all-acks absence-read-as-abort ack-before-decision-stored; do
        # shellcheck disable=SC2086
        run 1 explore $small --break "$rule"
        says "^violation after [0-9]* steps: AC"
    done
    run 1 sim "$protocol" --dead 1 --faults none --seed 1 --time 5s
    says "AC5"
done
