-- A sender can wait until its message is submitted, until it is delivered, or until it is processed (Tanenbaum and van
-- Steen, section 4.1.2). The message takes two segments, and the receiver must read both before it has anything.
-- Keywords: client/server, request submission, request delivery, places for synchronization
-- Disagrees with --break read-is-message: SK-1
-- Disagrees with --break ack-is-processing: 2 sends PROCESSED; saw: never
scenario "the three points at which a sender can be synchronised"
chapter "messaging"
covers "CM-1"
picture { names = { "client", "server" }, hide = "timeouts,ACK" }

for _, point in ipairs { "submission", "delivery", "processing" } do
    group { protocol = "sockets", nodes = 2, with = "segment=4", title = "until " .. point }
    wait "100ms"
    ask(2, "LISTEN"):answers "OK"
    ask(1, "CONNECT 2"):answers "OK"
    wait "1ms"
    picture { from = "here" }
    ask(1, "SEND bookend " .. point):answers "OK"
    expect("2 sends DELIVERED", point == "submission" and 0 or 1)
    expect("2 sends PROCESSED", point == "processing" and 1 or 0)
    wait "10ms"
    picture { to = "here" }
    ask(2, "RECEIVED"):answers "bookend"
    expect("2 receives DATA", 2)
end
