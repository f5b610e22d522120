-- The link between P1 and P3 is cut. P3's counter still reaches P1 by way of P2, so P1 knows that it is cut off from a
-- living member. When P3 does crash, P2 misses it too (van Renesse, Minsky and Hayden 1998).
-- Keywords: failure considerations, network failures, node failures, gossip-based information dissemination
-- Disagrees with --break own-only: never any notes suspects
scenario "gossip tells a cut link from a crash"
chapter "detectors"
covers "FD-5 AR-11"

group { protocol = "gossip", nodes = 3, elections = { "100ms", "100ms", "100ms" } }

local trust = never "any notes suspects"
wait "200ms"
cut_link(1, 3)
cut_link(3, 1)
wait "110ms"
picture { to = "here" }
wait("P1 has suspects=none cut=3", "1s")
picture { from = "here" }
print "P3's counter still rises at P1: only the link has failed"
picture { to = "here" }
wait("P3 has suspects=none cut=1", "1s")
trust:stop()

wait "10ms"
picture { from = "here" }
crash("P3")
wait "100ms"
picture { to = "here" }
wait("P1 has suspects=3 cut=none gone=3", "1s")
picture { from = "here" }
print "the counter stands still, and P2 misses it too: P3 is gone"

-- Disagrees with --break forget-at-once: GOS-1
