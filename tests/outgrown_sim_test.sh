#!/bin/sh
# test: quick computes
# Simulated nodes hold more data than they have memory: without faults, where their heaps are watched, and with shards.
set -eu
program=${LOCKSTEP_PROGRAM:-build/lockstep}

for campaign in "raft --features outgrown --faults none" "paxos --features outgrown,shards,transactions"; do
    # shellcheck disable=SC2086 # the words are options
    out=$("$program" sim $campaign --seeds 1..4) && echo "$out" | grep -Eq '^outgrown +4 +[1-9]' && continue
    echo "$campaign: $out" >&2
    exit 1
done
