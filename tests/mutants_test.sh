#!/bin/sh
# test: long computes unsanitized timeout=2400
# Each rule that the laboratory can switch off is missed within a bounded number of seeds, by the property that it is
# there for; with all rules in place the same seeds violate nothing. Rules and properties are the exhibits' needs.
#
# Random runs take minutes to miss four of PBFT's rules, so those are tried only if pbft is named. pbft_attack_test.c
# breaks each of them with an attack that aims at it.
#
# usage: mutants_test.sh [PROTOCOL...]
set -eu

seeds_max=1000

fail() {
    echo "mutants: $1" >&2
    exit 1
}

# found PROTOCOL RULE PROPERTIES: a campaign finds it, and what breaks is one of the properties.
found() {
    protocol=$1 rule=$2 properties=$3
    set -- "$LOCKSTEP_PROGRAM" mutants "$protocol" --rule "$rule" --campaigns 1
    known=$(sed -En "s/^$protocol ([a-z-]+:)?$rule //p" "$(dirname "$0")/mutants_seeds.txt")
    # If that seed misses, the program may still succeed by exploring, which is not what is asked here.
    if [ -z "$known" ] || ! out=$("$@" --first "$known" --seeds 1 2>/dev/null) || echo "$out" | grep -q explored; then
        out=$("$@" --seeds "$seeds_max" --jobs 2) ||
            fail "$protocol without $rule violated nothing in $seeds_max seeds: $out"
        echo "$out" | tail -1 | awk '$3 >= 8 { print "for mutants_seeds.txt:", $1, $2, $3 }'
    fi
    out=$(echo "$out" | tail -1)
    echo "$out"
    echo "$out" | grep -Eq " ($properties)\$" || fail "$protocol without $rule fails in another way: $out"
}

# explored PROTOCOL RULE PROPERTIES: the same of what seeds hardly draw.
explored() {
    out=$("$LOCKSTEP_PROGRAM" mutants "$1" --rule "$2" --campaigns 1 --seeds 5) ||
        fail "$1 without $2 was not found by exploration: $out"
    echo "$out" | grep -E " ($3) explored, after [0-9]+ steps\$" || fail "it is not said that $2 was explored: $out"
}

tasks=$("$LOCKSTEP_PROGRAM" protocols --output json | python3 -c '
import json, sys
protocols = {protocol["name"]: protocol for protocol in json.load(sys.stdin)}
aimed_at = ["commit-quorum-2k", "view-change-without-certificates", "checkpoint-without-proof", "request-unproven"]
for name in sys.argv[1:] or protocols:
    protocol = protocols[name]
    for rule in protocol["ablations"]:
        if rule not in [need["rule"] for need in protocol["needs"]] + protocol["spares"]:
            sys.exit(f"mutants: the exhibit of {name} has {rule} neither among its needs nor among its spares")
    for need in protocol["needs"]:
        if sys.argv[1:] or name != "pbft" or need["rule"].removeprefix("pbft:") not in aimed_at:
            print(need["missed"], name, need["rule"], need["breaks"])
    # Seeds: proofs are slow, and those that multicast, log or keep copies are many versions of little code.
    few = protocol["masks"] == "arbitrary" or protocol["question"] in ("cast", "logging", "copies", "name", "shape")
    print("whole", name, 4 if few else 12)
' "$@")

# whole PROTOCOL SEEDS
whole() {
    "$LOCKSTEP_PROGRAM" sim "$1" --nodes 5 --seeds "1..$2" --jobs 2 || fail "$1 violates without any break"
}

while read -r task name what by <&3; do
    case $task in
    runs) found "$name" "$what" "$by" ;;
    explored) explored "$name" "$what" "$by" ;;
    test) find "$(dirname "$0")/../src/protocol" "$(dirname "$0")/../lib" "$(dirname "$0")/../lessons" -name "$by.c" | grep . || fail "$name leaves $what to a test that is not there" ;;
    whole) whole "$name" "$what" ;;
    *) fail "there is no task '$task'" ;;
    esac
done 3<<END
$tasks
END

# A rule that nobody has, and bad options.
"$LOCKSTEP_PROGRAM" mutants raft --rule gravity >/dev/null 2>&1 && fail "a rule that is not there was measured"
"$LOCKSTEP_PROGRAM" mutants rafft >/dev/null 2>&1 && fail "a protocol that is not there was measured"
"$LOCKSTEP_PROGRAM" mutants raft --campaigns 0 >/dev/null 2>&1 && fail "no campaigns at all were run"
"$LOCKSTEP_PROGRAM" mutants raft --seeds=0 >/dev/null 2>&1 && fail "campaigns of no seeds were run"
"$LOCKSTEP_PROGRAM" mutants raft --rule= >/dev/null 2>&1 && fail "a rule without a name was measured"

# What is not found is said, with exit status 1.
status=0
out=$("$LOCKSTEP_PROGRAM" mutants raft --rule commit-old-term --campaigns 1 --seeds 1 2>/dev/null) || status=$?
[ "$status" -eq 1 ] || fail "a rule that was not missed ended with $status: $out"
echo "$out" | grep -q '>1 ' || fail "the table does not say that one seed was too few: $out"
