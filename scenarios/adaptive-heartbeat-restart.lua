-- A suspected member is heard again, but in a new incarnation: it was down indeed, and the suspicion was right. A
-- detector that took this for a mistake would get slower with every restart. (The processes of Chandra and Toueg 1996
-- never come back, so their rule needs this addition.)
-- Disagrees with --break restart-is-mistake: timeout2=250
scenario "a member that restarts was rightly suspected: the timeout stays"
chapter "detectors"
covers "FD-3"
picture { show = "timeout2", hide = "HEARTBEAT from P1" }

group { protocol = "adaptive-heartbeat", nodes = 2, elections = { "100ms", "100ms" } }

wait "60ms"
for _ = 1, 2 do
    local life = state(1).life2
    crash("P2")
    wait("P1 has suspects=2", "200ms")
    restart("P2")
    wait "P1 has suspects=none"
    expect("P1 has timeout2=150 life2>" .. life)
    print("P1 still waits " .. state(1).timeout2 .. " ms")
end
