#!/bin/sh
# test: quick computes unsanitized timeout=900 --short
# test: long computes unsanitized timeout=2400
# The campaigns that the README and the cards promise: no violation under the faults that each protocol claims.
# CAMPAIGN_SEEDS bounds Raft's and Paxos' (50); longer ones are run by hand.
#
# usage: campaign_test.sh [--short]    a few seeds of each protocol, workload and service
set -eu
program=${LOCKSTEP_PROGRAM:-build/lockstep}
jobs=$(nproc)
if [ "${1-}" = --short ]; then
    for protocol in raft paxos; do
        "$program" sim "$protocol" --nodes 5 --seeds 1001..1030 --faults all --jobs "$jobs"
        "$program" sim "$protocol" --nodes 5 --founders 3 --gateways 1 --seeds 1001..1006 --jobs "$jobs"
        "$program" sim "$protocol" --nodes 3 --with lease=1000 --seeds 1001..1004 --jobs "$jobs"
        "$program" sim "$protocol" --nodes 4 --founders 3 --with lease=300 --seeds 1001..1002 --jobs "$jobs"
    done
    "$program" sim raft --nodes 3 --scrub rot --time 20s --seeds 1001..1004 --jobs "$jobs"
    "$program" sim pbft --nodes 4 --seeds 1001..1006 --jobs "$jobs"
    "$program" sim raft --workload all --seeds 1001..1004 --jobs "$jobs"
    "$program" sim raft --increments --workload all --seeds 1005..1006 --jobs "$jobs"
    "$program" sim raft --cold --workload all --faults all --seeds 1007..1010 --jobs "$jobs"
    exec "$program" sim raft --service desk --seeds 1001..1010 --jobs "$jobs"
fi
"$program" sim raft --nodes 5 --seeds "1..${CAMPAIGN_SEEDS:-50}" --faults all --jobs "$jobs"
"$program" sim raft --nodes 3 --seeds 1..20 --faults all --jobs "$jobs"
"$program" sim paxos --nodes 5 --seeds "1..${CAMPAIGN_SEEDS:-50}" --faults all --jobs "$jobs"
"$program" sim paxos --nodes 3 --seeds 1..20 --faults all --jobs "$jobs"
"$program" sim raft --nodes 1 --seeds 1..20 --faults crash,power,disk,pause,clock --jobs "$jobs"
"$program" sim raft --nodes 5 --seeds 1..20 --faults none --jobs "$jobs"
"$program" sim raft --service desk --seeds 1..30 --jobs "$jobs"
"$program" sim paxos --nodes 3 --service desk --seeds 1..20 --jobs "$jobs"
"$program" sim pbft --nodes 4 --service desk --seeds 1..8 --jobs "$jobs"
"$program" sim raft --workload all --seeds 1..12 --jobs "$jobs"
"$program" sim paxos --nodes 3 --workload all --seeds 51..62 --jobs "$jobs"
"$program" sim pbft --nodes 4 --workload all --seeds 1..4 --jobs "$jobs"
"$program" sim raft --nodes 6 --founders 3 --seeds 1..24 --jobs "$jobs"
"$program" sim paxos --nodes 5 --founders 3 --gateways 1 --seeds 201..224 --jobs "$jobs"
"$program" sim pbft --nodes 6 --founders 4 --seeds 1..6 --jobs "$jobs"
"$program" sim raft --nodes 5 --founders 3 --workload all --seeds 1..4 --jobs "$jobs"
"$program" sim raft --increments --seeds 1..8 --faults all --jobs "$jobs"
"$program" sim paxos --increments --nodes 5 --founders 3 --workload all --seeds 1..4 --jobs "$jobs"
"$program" sim raft --cold --nodes 5 --faults all --seeds 1..20 --jobs "$jobs"
"$program" sim paxos --cold --increments --nodes 5 --founders 3 --workload all --seeds 1..4 --jobs "$jobs"
"$program" sim raft --scrub yes --workload all --increments --time 20s --seeds 1..4 --jobs "$jobs"
"$program" sim raft --nodes 5 --founders 3 --scrub yes --time 20s --seeds 1..4 --jobs "$jobs"
"$program" sim paxos --nodes 3 --scrub rot --time 20s --seeds 1..8 --jobs "$jobs"
"$program" sim pbft --nodes 4 --scrub rot --time 20s --seeds 1..3 --jobs "$jobs"
# A distant follower; a founder that loses its rosters as its instance ends; a flipped bit behind a large value.
"$program" sim raft --time 20s --workload all --scrub yes --detector ping --with lease=300 --seed 63153
"$program" sim raft --time 20s --workload all --nodes 7 --founders 5 --seed 233523
"$program" sim raft --time 20s --workload all --nodes 7 --founders 5 --scrub rot --seed 233520
"$program" sim paxos --time 20s --workload locks --scrub rot --detector swim --seed 950085 # a last write after a renewal
"$program" sim paxos --time 20s --workload mqtt --nodes 7 --founders 5 --detector adaptive-heartbeat --seed 55803
"$program" sim raft --time 20s --workload mqtt --nodes 3 --detector heartbeat --seed 828389 # updates are given back
for seed in 68 247 289; do # the round trip is longer than the time that a ping is given
    "$program" sim raft --detector ping --seed "$seed"
done
out=$("$program" sim raft --nodes 3 --gateways 1 --vote 3 --faults value --seed 1088) && exit 1
echo "$out" | grep -q 'outside the contract: node 3 adopted' || { echo "campaign: $out" >&2 && exit 1; }
for rule in any-index damage-kept; do # scrub_verdict_test.c has the two that take more seeds
    "$program" mutants raft --nodes 3 --rule "scrub:$rule" --campaigns 1 --seeds 100 --jobs "$jobs"
done
out=$("$program" sim raft --workload all --break sessions-not-kept --seeds 1..5) && exit 1
echo "$out" | grep -q DIGEST || { echo "campaign: $out" >&2 && exit 1; }
# The bound on faults is tight: with as many dead as the card says the others go on, with one more they stand still; and
# a class of faults that it does not claim to mask breaks it.
for protocol in raft paxos; do
    "$program" sim "$protocol" --nodes 5 --dead 2 --seeds 1..20 --time 20s --jobs "$jobs" \
        --faults crash,power,omission,pause,slow,partition,loss,duplicate,reorder,corrupt,delay,bandwidth,clock
    out=$("$program" sim "$protocol" --nodes 5 --dead 3 --seeds 1..10 --time 20s --jobs "$jobs" --faults none) && exit 1
    [ "$(echo "$out" | grep -c 'PROGRESS no write')" -eq 10 ] || { echo "campaign: $out" >&2 && exit 1; }
    out=$("$program" sim "$protocol" --nodes 5 --k 1 --seeds 1..100 --jobs "$jobs" --faults byzantine) && exit 1
    echo "$out" | grep -q 'outside the contract: byzantine' || { echo "campaign: $out" >&2 && exit 1; }
done
"$program" sim two-phase-commit --nodes 4 --seeds 1..80 --time 20s --jobs "$jobs"
"$program" sim remote-call --nodes 3 --seeds 1..24 --jobs "$jobs"
out=$("$program" sim remote-call --nodes 3 --seeds 1..20 --faults amnesia,disk --jobs "$jobs") && exit 1
echo "$out" | grep -q RPC-EO || { echo "campaign: $out" >&2 && exit 1; }
out=$("$program" sim remote-call --nodes 3 --seeds 1..3 --faults none --break quantum-not-renewed) && exit 1
echo "$out" | grep -q ORPH-2 || { echo "campaign: $out" >&2 && exit 1; }
"$program" sim chandy-lamport --nodes 3 --seeds 1..80 --time 10s --jobs "$jobs"

echo "all campaigns hold"
