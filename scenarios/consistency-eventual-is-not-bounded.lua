-- A node that is cut off answers at the level eventual for as long as the partition lasts. At the level bounded it
-- answers until its last confirmed question is older than the bound, by its own clock, and then refuses. A pause does
-- not stop that clock. This is bounded staleness (Terry, "Replicated data consistency explained through baseball",
-- CACM 2013).
-- Disagrees with --break consistency:age-unchecked: GET x
-- Disagrees with --break consistency:age-from-answer: GET x
scenario "eventual allows a value of any age; bounded does not"
chapter "replication"
covers "REP-8"
picture { hide = "YES,ACK", runs = { 1 } }

group { protocol = "raft", nodes = 3, title = "S3 is cut off, and misses a write" }
local LEVEL = "bounded 30"
local writer, bounded, eventual = 0, 1, 2

wait "S1 leads"
ask("S1", "SET x old", writer):answers "OK"
ask("S3", "CLIENT CONSISTENCY " .. LEVEL, bounded):answers "OK"
ask("S3", "READONLY", eventual):answers "OK"

picture { from = "here" }
print("at the level " .. LEVEL)
ask("S3", "GET x", bounded):answers "old"
cut { "S3" }
ask("S1", "SET x new", writer):answers "OK"
ask("S3", "GET x", bounded):answers "old"
pause("S3")
wait "30ms"
local refused = ask("S3", "GET x", bounded)
wait "2ms"
resume("S3")
wait "2ms"
print "at the level eventual"
ask("S3", "GET x", eventual):answers "old"
picture { to = "here" }
refused:fails "CLUSTERDOWN"
ask("S3", "GET x", eventual):answers "old"

heal()
ask("S3", "GET x", bounded):answers "new"
ask("S3", "GET x", eventual):answers "new"

-- A confirmation that was long on its way says nothing about the time in between.
group { protocol = "raft", nodes = 3 }
wait "S1 leads"
ask("S1", "SET x old", writer):answers "OK"
ask("S3", "CLIENT CONSISTENCY " .. LEVEL, bounded):answers "OK"
slow_link(1, 3, "1s", "60ms")
local slow = ask("S3", "GET x", bounded)
wait "10ms"
ask("S1", "SET x new", writer):answers "OK"
slow:answers "old"
ask("S3", "GET x", bounded):answers "new"
