-- An accrual detector gives a number and no verdict, so each of its users can choose how sure it wants to be. Here a
-- router avoids a member from φ = 5 on, which is cheap to undo, and the membership evicts it at φ = 10, which is not.
-- A short silence passes only the first threshold, and a crash passes both (Hayashibara et al. 2004).
scenario "one detector, two thresholds: avoid at 5, evict at 10"
chapter "detectors"
covers "FD-4"
picture { hide = "messages from P1,suspects,trusts,timeouts", show = "phi2" }

group { protocol = "phi-accrual", nodes = 2, with = "avoid=5 evict=10", elections = { "100ms", "100ms" } }

-- P1 learns that heartbeats come unevenly, so φ rises slowly.
for _ = 1, 20 do
    wait("P1 receives HEARTBEAT from P2", 2)
    lose("P2 sends HEARTBEAT to P1", 2)
end
wait "P1 receives HEARTBEAT from P2"
expect("P1 notes avoids", 0)

picture { from = "here" }
local silence = lose "P2 sends HEARTBEAT to P1"
wait("P1 notes avoids with value=2", "1s")
expect "P1 has avoided=2 evicted=none phi2>=5 phi2<10"
silence:stop()
wait "P1 notes uses with value=2"
expect "P1 has avoided=none evicted=none"

crash("P2")
wait("P1 notes avoids with value=2", "1s")
expect "P1 has evicted=none"
wait("P1 notes evicts with value=2", "1s")
expect "P1 has avoided=2 evicted=2 phi2>=10"

-- Disagrees with --break tail-by-subtraction: FD-C
