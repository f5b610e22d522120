-- How many members mask one failure? If members only halt, any answer is right, so k + 1 = 2 copies are enough. If one
-- may answer wrongly, a second answer cannot outvote it. It takes 2k + 1 = 3, and a vote (Schneider 1990, section 3).
-- Three that have to agree among themselves need still more: see pbft-three-replicas.
-- Keywords: process replication, majority vote, fault tolerance requirements, degree of fault tolerance
scenario "k + 1 members mask a crash, and it takes 2k + 1 to mask a wrong answer"
chapter "dependability"
covers "FM-1 FM-5 GRP-1"
picture { hide = "APPEND,ACK,FORWARD", runs = { 2, 3 } }

group { protocol = "raft", nodes = 2, title = "two copies, one crashes" }
wait "S2 has commit=1"
ask(1, "SET n 10"):answers "OK"
wait "S2 has commit=2"
ask(2, "CLIENT CONSISTENCY EVENTUAL", 5):answers "OK"
picture { from = "here" }
crash(1)
ask(2, "GET n", 5):answers "10"
expect "S1 is down"

local function one_lies(nodes)
    local title = nodes .. " copies, one answers wrongly"
    group { protocol = "raft", nodes = nodes, gateways = 1, vote = nodes, title = title }
    wait { "S2 has commit=1", nodes + 1 .. " is up" }
    ask(nodes + 1, "SET n 10"):answers "OK"
    picture { from = "here" }
    answers("S1", "2s", 1000, 1)
    return ask(nodes + 1, "INCR n")
end

local wrong = one_lies(2)
violates "TMR-1"
local believed = wrong:answer()
expect(type(believed) == "number" and believed ~= 11, "the wrong answer is believed")
one_lies(3):answers "11"
