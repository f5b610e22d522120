-- Each layer of a protocol stack offers the one above it more than it gets from the one below. The network carries
-- packets, and here it loses one. The transport layer sends that segment again, and passes on bytes in their order. The
-- middleware finds the end of the message in those bytes, and confirms it. The application sees one message and no
-- loss. The OSI model has seven such layers; the physical and the data link layer lie below what is simulated.
-- Keywords: TCP, UDP, low-level layers, Internet protocols
-- Disagrees with --break read-is-message: SK-1
scenario "layered protocols: the network loses a packet, and the application sees one whole message"
chapter "messaging"
covers "CM-1"
picture { names = { "client", "server" }, hide = "PROCESSED" }
picture { layers = {
    "application|(sees one whole message)",
    "presentation and session|(find where it ends)",
    "transport|(repeats segments)",
    "network|(loses a packet)",
    "data link|(not simulated)",
    "physical|(not simulated)",
} }

local BYTES = 4
group { protocol = "sockets", nodes = 2, with = "segment=" .. BYTES, title = "a segment holds " .. BYTES .. " bytes" }
wait "100ms"
ask(2, "LISTEN"):answers "OK"
ask(1, "CONNECT 2"):answers "OK"
wait "1ms"

picture { from = "here" }
local lost = lose("1 sends DATA", 1)
ask(1, "SEND bookend delivery"):answers "OK"
expect(lost:count() == 1 and count "1 sends DATA" > 2, "the message has taken two segments, and a repetition")
expect("2 sends DELIVERED", 1)
wait "10ms"
ask(2, "RECEIVED"):answers "bookend"
