-- P2 stalls for 300 ms, again and again. P1 takes it for dead twice, and each time that it hears better it waits 100 ms
-- longer; the third stall is borne. The price is paid when P2 does crash: that is noticed after 350 ms, not 150
-- (Chandra and Toueg 1996: an eventually perfect detector under partial synchrony).
-- Keywords: eventual strong accuracy, practical failure detection
-- Disagrees with --break timeout-fixed: ADA-2
-- Disagrees with --break timely-resets: ADA-1
scenario "wrong suspicions lengthen the timeout until they end; a crash is noticed later for it"
chapter "detectors"
covers "FD-3"
picture { show = "timeout2", hide = "HEARTBEAT from P1" }

group { protocol = "adaptive-heartbeat", nodes = 2, elections = { "100ms", "100ms" } }

wait "60ms"
expect "P1 has timeout2=150"
for _, timeout in ipairs { 250, 350, 350 } do
    pause("P2", "300ms")
    wait("P1 receives HEARTBEAT from P2", 2)
    expect("P1 has suspects=none timeout2=" .. timeout)
end
expect("any notes suspects", 2)

crash("P2")
wait "350ms"
expect "P1 has suspects=none"
wait("P1 has suspects=2", "50ms")
