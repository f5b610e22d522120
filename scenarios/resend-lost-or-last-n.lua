-- Five frames are under way, and the second is lost. A receiver that holds the later ones back needs only that one
-- again (selective repeat). One that has no buffer discards them, so the sender repeats all from the gap on
-- (go-back-N). The first costs memory at the receiver, and the second costs bandwidth (Tanenbaum and Wetherall,
-- "Computer networks").
-- Keywords: retransmission, reliable communication, frame numbering, packet loss
-- Disagrees with --break deliver-on-arrival: RM-1
scenario "resending only the lost frame, or the last N"
chapter "multicast"
covers "MC-1 RED-5"
picture { names = { "sender", "receiver" }, hide = "clients,faults,ACK" }

local function five_frames()
    wait "50ms"
    slow_link(1, 2, "1s", "5ms")
    slow_link(2, 1, "1s", "5ms")
    lose("1 sends DATA with number=2", 1)
    for frame = 1, 5 do
        ask(1, "PUBLISH link " .. frame):answers "OK"
        wait "1ms"
    end
    wait "2 has delivered=5"
    wait "1 has first1=6"
    expect("2 sends NAK", 1)
end

group { protocol = "ack-multicast", nodes = 2, title = "selective repeat" }
five_frames()
expect("2 notes discards", 0)
expect("1 sends REPAIR", 1)

group { protocol = "ack-multicast", nodes = 2, with = "resend=all", title = "go-back-N" }
five_frames()
expect("2 notes discards", 3)
expect("1 sends REPAIR", 4)
