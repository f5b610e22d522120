-- Reliable multicast promises that a message arrives, not when. P1 sends two; the first is slow on its way to P3, which
-- delivers them the other way round. Under FIFO order P3 holds the second back (Hadzilacos and Toueg 1993).
-- Keywords: figure 8-12, message receipt and message delivery
-- Disagrees with --break fifo-not-held: delivers
scenario "two messages of one sender arrive in either order, unless the order is FIFO"
chapter "multicast"
covers "MC-7"
picture { hide = "NAK" }
picture { layers = {
    "application",
    "(delivery)",
    "communication layer: holds messages back",
    "(receipt)",
    "operating system",
    "network",
} }

local function two_messages()
    wait "P3 has view=1"
    lose "P3 sends NAK"
    delay("P1 sends DATA to P3 with number=1", "10ms")
    ask("P1", "PUBLISH news m1"):answers "OK"
    ask("P1", "PUBLISH news m2"):answers "OK"
    wait "P3 has delivered=2"
    expect "P2 delivers with index=1 number=1"
end

group { protocol = "fifo-multicast", nodes = 3, title = "FIFO" }
two_messages()
expect "P3 delivers with index=1 number=1"

group { protocol = "reliable-multicast", nodes = 3, title = "unordered" }
two_messages()
expect "P3 delivers with index=1 number=2"
