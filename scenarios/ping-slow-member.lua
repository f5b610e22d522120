-- P2 has not crashed. Its answers merely take longer than the 100 ms that are allowed, and so it is suspected: no
-- answer in time does not mean that a process has failed (van Steen and Tanenbaum, chapter 8, failure detection).
-- Keywords: probes, timeout mechanism, failure detection module, process resilience and failure detection
-- Disagrees with --break no-allowance: FD-A
-- On real nodes: LOCKSTEP_DETECTOR=ping lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: kill -STOP $(cat lesson-data/node-3/lock)
-- On real nodes: lockstep status -p 7001  # prints suspected by 1
-- On real nodes: kill -CONT $(cat lesson-data/node-3/lock)
scenario "a member that is merely slow is taken for dead"
chapter "detectors"
covers "FD-1 FM-4"
picture { hide = "PING from P2,PONG from P1" }

group { protocol = "ping", nodes = 2, elections = { "100ms", "100ms" } }

wait "75ms"
local function slow_down(ms)
    print(("answers take %d ms"):format(ms))
    return delay("P2 sends PONG", ms .. "ms")
end
local late = slow_down(40)
local sent_ns, took_ns = 0, 0
when("P2 sends PONG", function(seen) sent_ns = seen.at_ns end)
when("P1 receives PONG", function(seen) took_ns = seen.at_ns - sent_ns end)
wait "125ms"
picture { to = "here" }
wait "375ms"
expect(took_ns >= 40000000, "the last answer took " .. took_ns // 1000000 .. " ms")
expect("any notes suspects", 0)
late:stop()

picture { from = "here" }
slow_down(160)
violates "FD-A"
wait("P1 notes suspects with value=2", "250ms")
