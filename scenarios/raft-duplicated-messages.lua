-- Every message of the group arrives twice. Terms and indexes tell repetitions apart among the members; numbers of
-- sessions do it for commands (Ongaro 2014, 6.3): a command that is forwarded twice is executed once.
scenario "every message comes twice, every command is executed once"
chapter "agreement"
covers "AG-6"

group { protocol = "raft", nodes = 3 }

local MESSAGES = { "VOTE", "VOTE_ACK", "APPEND", "APPEND_ACK" }
for _, name in ipairs(MESSAGES) do
    duplicate("any sends " .. name)
end
local forwards = duplicate "any sends FORWARD"

wait "S1 leads"
ask("S2", "INCR n"):answers "1"
picture { to = "here" }
ask("S3", "INCR n"):answers "2"
ask("S2", "GET n"):answers "2"
expect(forwards:count() == 2, "two commands were forwarded twice")
expect("any leads", 1)
wait { "S2 has commit=5 log=[1.1,2.1,3.1,4.1,5.1]", "S3 has commit=5 log=[1.1,2.1,3.1,4.1,5.1]" }
ask("S1", "GET n"):answers "2"
for _, name in ipairs(MESSAGES) do
    local sent, received = count("any sends " .. name), count("any receives " .. name)
    expect(received > sent, ("%s was sent %d times and received %d times"):format(name, sent, received))
end
