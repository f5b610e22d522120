#!/bin/sh
# test: quick computes
# Seeds that once failed in the lessons on replication.
set -eu

# A burst enters a narrow link just before everything heals.
for protocol in active-replication local-write session-guarantees; do
    "$LOCKSTEP_PROGRAM" sim "$protocol" --time 20s --seed 174
done
