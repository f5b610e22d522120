#!/bin/sh
# test: long computes timeout=900
# Small groups of each failure detector do what theory says: `lockstep measure` ends with 1 otherwise.
set -eu
plot=$(mktemp)
trap 'rm -f "$plot"' EXIT
status=0
tables=$("$LOCKSTEP_PROGRAM" measure detectors --quick --plot "$plot") || status=$?
echo "$tables"
[ "$status" -eq 0 ] || exit "$status"
for detector in heartbeat ping adaptive phi-accrual gossip 'plain swim' swim; do
    if ! echo "$tables" | grep -Eq "^$detector +8 +loss 20 % +[0-9.]+ \([0-9.]+\)" || ! grep -q ">$detector<" "$plot"; then
        echo "measure: $detector is not beside its theory, in the table and the plot" >&2
        exit 1
    fi
done
