#!/bin/sh
# test: quick computes
# Seeds that once failed in the lessons on replication.
set -eu

# A burst enters a narrow link just before everything heals.
for protocol in active-replication local-write session-guarantees; do
    "$LOCKSTEP_PROGRAM" sim "$protocol" --time 20s --seed 174
done

"$LOCKSTEP_PROGRAM" sim entry-consistency --time 20s --seed 30  # an ACQUIRE times out while its key is fetched
"$LOCKSTEP_PROGRAM" sim entry-consistency --time 20s --seed 239 # a RELEASE gets BUSY
