-- Every third heartbeat from P2 is lost, and none from P3. P1 learns to wait longer for P2, and for P2 alone; when both
-- crash it suspects P3 first (Hayashibara, Defago, Yared and Katayama 2004).
scenario "the timeout follows the intervals that were seen"
chapter "detectors"
covers "FD-4"
picture { hide = "messages from P1,messages to P2,messages to P3" }

group { protocol = "phi-accrual", nodes = 3, elections = { "100ms", "100ms", "100ms" } }

local trust = never "any notes suspects"
for round = 1, 20 do
    if round == 20 then
        picture { from = "here" }
        local lost = count "P2 sends HEARTBEAT to P1" - count "P1 receives HEARTBEAT from P2"
        print(("%d of %d heartbeats of P2 to P1 were lost so far"):format(lost, count "P2 sends HEARTBEAT to P1"))
    end
    wait("P1 receives HEARTBEAT from P2", 2)
    lose("P2 sends HEARTBEAT to P1", 1)
end
wait "P1 receives HEARTBEAT from P2"
expect "P1 has timeout2>250 timeout3<175"
trust:stop()

crash("P2")
crash("P3")
wait("P1 has suspects=3", "220ms")
wait("P1 has suspects=2,3", "150ms")

-- Disagrees with --break tail-by-subtraction: P1 has suspects=3
