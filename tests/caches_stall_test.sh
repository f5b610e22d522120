#!/bin/sh
# test: quick computes
# A server of caches that blocks on its disk for longer than a lease acknowledges its write only after that wait. A hit
# during the wait does not break CCH-1, though the simulator takes the server's steps first.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The seed gives the server a disk whose writes block.
cat >"$work/stall.lua" <<'END'
group {
    protocol = "cache-update", service = "copies", nodes = 2, clients = 3, seed = 2818,
    drawn = true, time = "2s", heal = "never",
}
plan {
    { "request", at = "40ms", client = 2, node = 2, text = "SET y 3.1" },
    { "disk-stall", at = "0.5s", node = 1, duration = "1s" },
    { "request", at = "0.52s", client = 0, node = 2, text = "GET y" },
    { "request", at = "0.53s", client = 2, node = 1, text = "SET y 3.3" },
    { "request", at = "0.53s", client = 1, node = 2, text = "GET y" },
}
END
"$LOCKSTEP_PROGRAM" run "$work/stall.lua"
for seed in 173 963 1376 1454; do
    "$LOCKSTEP_PROGRAM" sim cache-update --time 20s --seed "$seed"
done

# A read that does miss an acknowledged write is still found.
"$LOCKSTEP_PROGRAM" sim cache-update --time 20s --seeds 1..20 --break ack-early >"$work/out" && exit 1
grep -q CCH-1 "$work/out"
