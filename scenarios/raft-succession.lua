-- A group changes its members by stopping, and a new one goes on from its state (Lamport, Malkhi and Zhou, "Stoppable
-- Paxos", 2008). S4 is filled first. S1, which leads and is left out, dies as soon as the successor has a leader: each
-- command has executed once, and S2 and S4 are a majority, which they would not have been before.
scenario "the leader is replaced by a new node: the successor goes on from its state"
chapter "agreement"
covers "AG-6"
picture { hide = "messages from S1,messages to S1,FORWARD from S3,PRE-VOTE" }

group { protocol = "raft", nodes = 4, founders = 3 }

wait "S3 has commit=1"
ask("S1", "INCR n"):answers "1"
admit("S4")
wait "500ms"
ask("S4", "INCR n"):answers "2"

picture { from = "here" }
local NEXT = { 2, 3, 4 }
print "S4 has a copy of the state; the old members agree to stop"
members(NEXT, 4)
local meanwhile = ask("S2", "INCR n")
wait "S4 sends VOTE with term=1"
print(("the old group has stopped, and S%s are its successor"):format(table.concat(NEXT, ", S")))
wait "S4 leads with term=1"
crash("S1")
meanwhile:answers "3"

crash("S3")
ask("S2", "INCR n"):answers "4"
expect(state(1) == nil and state(3) == nil, "S2 and S4 have committed that without S1 and S3")
