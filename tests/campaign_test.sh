#!/bin/sh
# test: quick computes unsanitized timeout=900 --short
# test: long computes unsanitized with=release timeout=2400
# The campaigns that the README and the cards promise: no violation under the faults that each protocol claims.
# CAMPAIGN_SEEDS bounds Raft's and Paxos' (500); longer ones are run by hand.
#
# usage: campaign_test.sh [--short]    a few seeds of each protocol, workload and service
set -eu
program=${LOCKSTEP_PROGRAM:-build/lockstep}
jobs=$(nproc)
if [ "${1-}" = --short ]; then
    for protocol in raft paxos; do
        "$program" sim "$protocol" --nodes 5 --seeds 1001..1030 --faults all --jobs "$jobs"
        "$program" sim "$protocol" --nodes 5 --founders 3 --gateways 1 --seeds 1001..1006 --jobs "$jobs"
    done
    "$program" sim pbft --nodes 4 --seeds 1001..1006 --jobs "$jobs"
    "$program" sim raft --workload all --seeds 1001..1004 --jobs "$jobs"
    exec "$program" sim raft --service desk --seeds 1001..1010 --jobs "$jobs"
fi
"$program" sim raft --nodes 5 --seeds "1..${CAMPAIGN_SEEDS:-500}" --faults all --jobs "$jobs"
"$program" sim raft --nodes 3 --seeds 1..200 --faults all --jobs "$jobs"
"$program" sim paxos --nodes 5 --seeds "1..${CAMPAIGN_SEEDS:-500}" --faults all --jobs "$jobs"
"$program" sim paxos --nodes 3 --seeds 1..200 --faults all --jobs "$jobs"
"$program" sim raft --nodes 1 --seeds 1..50 --faults crash,power,disk,pause,clock --jobs "$jobs"
"$program" sim raft --nodes 5 --seeds 1..50 --faults none --jobs "$jobs"
"$program" sim raft --service desk --seeds 1..150 --jobs "$jobs"
"$program" sim paxos --nodes 3 --service desk --seeds 1..100 --jobs "$jobs"
"$program" sim pbft --nodes 4 --service desk --seeds 1..20 --jobs "$jobs"
"$program" sim raft --workload all --seeds 1..30 --jobs "$jobs"
"$program" sim paxos --nodes 3 --workload all --seeds 51..80 --jobs "$jobs"
"$program" sim pbft --nodes 4 --workload all --seeds 1..8 --jobs "$jobs"
"$program" sim raft --nodes 6 --founders 3 --seeds 1..120 --jobs "$jobs"
"$program" sim paxos --nodes 5 --founders 3 --gateways 1 --seeds 201..260 --jobs "$jobs"
"$program" sim pbft --nodes 6 --founders 4 --seeds 1..16 --jobs "$jobs"
"$program" sim raft --nodes 5 --founders 3 --workload all --seeds 1..10 --jobs "$jobs"
out=$("$program" sim raft --workload all --break sessions-not-kept --seeds 1..5) && exit 1
echo "$out" | grep -q DIGEST || { echo "campaign: $out" >&2 && exit 1; }
# The bound on faults is tight: with as many dead as the card says the others go on, with one more they stand still; and
# a class of faults that it does not claim to mask breaks it.
for protocol in raft paxos; do
    "$program" sim "$protocol" --nodes 5 --dead 2 --seeds 1..200 --time 20s --jobs "$jobs" \
        --faults crash,power,omission,pause,slow,partition,loss,duplicate,reorder,corrupt,delay,bandwidth,clock
    out=$("$program" sim "$protocol" --nodes 5 --dead 3 --seeds 1..10 --time 20s --jobs "$jobs" --faults none) && exit 1
    [ "$(echo "$out" | grep -c 'PROGRESS no write')" -eq 10 ] || { echo "campaign: $out" >&2 && exit 1; }
    out=$("$program" sim "$protocol" --nodes 5 --k 1 --seeds 1..100 --jobs "$jobs" --faults byzantine) && exit 1
    echo "$out" | grep -q 'outside the contract: byzantine' || { echo "campaign: $out" >&2 && exit 1; }
done
"$program" sim two-phase-commit --nodes 4 --seeds 1..200 --time 20s --jobs "$jobs"
"$program" sim remote-call --nodes 3 --seeds 1..60 --jobs "$jobs"
out=$("$program" sim remote-call --nodes 3 --seeds 1..20 --faults amnesia,disk --jobs "$jobs") && exit 1
echo "$out" | grep -q RPC-EO || { echo "campaign: $out" >&2 && exit 1; }
out=$("$program" sim remote-call --nodes 3 --seeds 1..3 --faults none --break quantum-not-renewed) && exit 1
echo "$out" | grep -q ORPH-2 || { echo "campaign: $out" >&2 && exit 1; }
"$program" sim chandy-lamport --nodes 3 --seeds 1..200 --time 10s --jobs "$jobs"

echo "all campaigns hold"
