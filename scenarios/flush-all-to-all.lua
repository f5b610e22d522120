-- The last message of P7 has reached only P6. P4 notices the crash and announces a view without P7. Every member then
-- sends its unstable messages to all, and behind them a FLUSH. Channels keep their order, so a member that has every
-- FLUSH has every message, and installs the view (Birman, Schiper and Stephenson 1991).
-- Disagrees with --break nothing-forwarded: VS-2
-- Disagrees with --break flush-not-awaited: VS-2
scenario "every member flushes to all, and installs the view when all have"
chapter "multicast"
covers "MC-6"
picture { hide = "clients,timeouts,FLUSH except P6,times" }

group { protocol = "flush-multicast", nodes = 7, elections = { [4] = "100ms" } }

local FLUSH = " with kind=2"

wait "100ms"
ask("P1", "PUBLISH news stable"):answers "OK"
wait "20ms"
expect "P6 has delivered=1 unstable=0"

picture { from = "here" }
for other = 1, 5 do
    lose("P7 sends DATA to " .. other)
end
ask("P7", "PUBLISH news unstable")
wait "P6 has delivered=2 unstable=1"
crash("P7")

wait "P4 notes suspects with value=7"
for node = 1, 6 do
    wait(node .. " has members=1,2,3,4,5,6 delivered=2")
end
expect("any notes suspects", 1)
expect("P6 sends DATA with kind=0 node=7", 5)
expect("P6 sends DATA with kind=0 node=1", 0)
local flushes = count("any sends DATA" .. FLUSH) - count("any sends DATA to P7" .. FLUSH)
expect(flushes == 6 * 5, "each of the six sends five FLUSH messages")
print(("the survivors send each other %d FLUSH messages; only those of P6 are drawn"):format(flushes))
