-- In a flat group all members are equal. Whichever crashes, the others go on at once, but every operation is a vote. In
-- a hierarchical group a coordinator decides alone, which takes fewer messages, and nothing is decided while it is
-- gone.
scenario "a flat group has no leader to lose, and pays for a vote on everything"
chapter "groups"
covers "GRP-1 GRP-2"

local function sent(names)
    local messages = 0
    for _, name in ipairs(names) do
        messages = messages + count("any sends " .. name)
    end
    return messages
end

group { protocol = "weighted-quorums", nodes = 3, title = "flat: a majority decides" }
wait "100ms"
ask(2, "SET x a"):answers "OK"
wait "5ms"
local flat = sent { "QUERY", "HAVE", "INSTALL", "INSTALLED" }
crash(1)
local write = ask(2, "SET x b")
wait "10ms"
write:answers "OK"
expect "1 is down"
expect("any leads", 0)

group { protocol = "active-replication", nodes = 3, title = "hierarchical: P1 decides" }
wait "100ms"
ask(2, "SET x a"):answers "OK"
wait "5ms"
local hierarchical = sent { "GETSEQ", "SEQ", "UPDATE", "ACK" }
expect(hierarchical < flat, ("a write takes %d messages, and %d in the flat group"):format(hierarchical, flat))
crash(1)
write = ask(2, "SET x b")
wait "30ms"
write:is_open()
