-- A marker divides its channel into the messages before the snapshot and those after it. Here P1's marker is lost, and
-- a later token arrives before it is sent again. A FIFO channel holds that token back. A channel that delivers it lets
-- P2 record a receipt whose sending is not recorded (Chandy and Lamport 1985, section 3).
-- Disagrees with --break non-fifo: CL-
scenario "a snapshot needs FIFO channels: no message may overtake a marker"
chapter "recovery"
covers "REC-5"
picture { hide = "clients,deliveries,REPORT,snapshot" }

group { protocol = "chandy-lamport", nodes = 2, latency = "20ms" }
wait "500ms"
picture { from = "here" }
lose("1 sends DATA to 2 with kind=1", 1) -- the marker; it is sent again
local snapshot = ask(1, "SNAPSHOT")
wait "1 notes state recorded"
wait "1 sends DATA to 2 with kind=0"
wait "2 notes state recorded"
expect("1 sends DATA to 2 with kind=1", 2)
picture { to = "here" }
local tokens = 0
for _, part in ipairs(snapshot:answer()) do
    tokens = tokens + part[3] + #part[4]
end
expect(tokens == 4, "the snapshot holds each of the four tokens once")
