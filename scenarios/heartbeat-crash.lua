-- Heartbeats every 50 ms, and 100 ms allowed for delay. A member that is late within that bound is not suspected; one
-- that crashes is, by everybody, until its next life is heard. While the bound holds the detector is perfect: complete
-- and accurate (Chandra and Toueg 1996).
-- Keywords: strong completeness, perfect failure detector, reliable failure detection
-- Disagrees with --break no-allowance: never any notes suspects
-- Disagrees with --break never-trust-again: FD-A
-- On real nodes: LOCKSTEP_DETECTOR=heartbeat lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: kill -9 $(cat lesson-data/node-3/lock)
-- On real nodes: lockstep status -p 7001  # prints suspected by 1
scenario "within the bound on delay, the crashed are suspected and the late are not"
chapter "detectors"
covers "FD-2"

group { protocol = "heartbeat", nodes = 3, elections = { "100ms", "100ms", "100ms" } }

local trust = never "any notes suspects"
wait "95ms"
pause("P3", "80ms")
wait "P1 receives HEARTBEAT from P3"
trust:stop()

crash("P3")
wait({ "P1 has suspects=3", "P2 has suspects=3" }, "200ms")
restart("P3")
wait { "P1 has suspects=none", "P2 has suspects=none" }
expect("any notes suspects", 2)
