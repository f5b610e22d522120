-- A client writes at one node and reads at another, which the write has not reached. At the level bounded it misses
-- its own write, since the copy is young enough. At the level session its token tells the node to catch up first.
-- This is read-your-writes (Terry and others 1994, section 3.1).
-- Disagrees with --break consistency:index-unchecked: GET x
scenario "bounded allows a client to miss its own write; session does not"
chapter "replication"
covers "REP-12"
picture { hide = "YES,ACK,S2" }

group { protocol = "raft", nodes = 3 }
local LEVEL = "bounded 1000"
local at_home, bounded, session = 0, 1, 2

wait "S1 leads"
ask("S1", "SET x old", at_home):answers "OK"
ask("S3", "CLIENT CONSISTENCY " .. LEVEL, bounded):answers "OK"
ask("S3", "CLIENT CONSISTENCY session", session):answers "OK"
ask("S3", "GET x", bounded):answers "old"

picture { from = "here" }
local lag = lose "S1 sends APPEND to S3"
ask("S1", "SET x new", at_home):answers "OK"
local token = ask("S1", "CLIENT TOKEN", at_home):answer()
print("at the level " .. LEVEL)
ask("S3", "GET x", bounded):answers "old"
print "at the level session"
ask("S3", "CLIENT TOKEN " .. token, session):answers "OK"
local read = ask("S3", "GET x", session)
wait "3ms"
read:is_open()
expect "S3 has last=2"
lag:stop()
read:answers "new"
picture { to = "here" }

never "S3 sends READ"
ask("S3", "GET x", session):answers "new"
