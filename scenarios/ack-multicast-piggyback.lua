-- Three members talk in turn. An acknowledgement that waits a little can ride on its member's next multicast, and costs
-- no message. Only those after the last word must go alone. The price is that senders keep their messages longer
-- (Tanenbaum and van Steen, 2nd edition, 8.4.1).
scenario "acknowledgements ride on the data that is sent anyway"
chapter "multicast"
covers "MC-1"
picture { hide = "clients,deliveries" }

local function talk()
    wait "50ms"
    for _, sender in ipairs { 1, 2, 3, 1, 2, 3 } do
        ask(sender, "PUBLISH news word"):answers "OK"
        wait "2ms"
    end
    wait "2ms"
    local kept = tonumber(state(3).first3) <= 2
    wait { "1 has first1=3", "2 has first2=3", "3 has first3=3" }
    expect("any delivers", 18)
    expect("any sends REPAIR", 0)
    print(count "any sends ACK" .. " ACK messages")
    return kept
end

group { protocol = "ack-multicast", nodes = 3, title = "each ACK is a message" }
expect(not talk(), "the last message leaves its buffer after a round trip")
expect("any sends ACK", 12)

group { protocol = "ack-multicast", nodes = 3, with = "acks=piggyback", title = "piggybacked" }
expect(talk(), "the last message stays in its buffer for longer")
expect("any sends ACK", 3)
