-- "There is one administrator." Whoever looks after S3 restarts it with a list of members that names S3 alone. A node
-- that believed its options would be a majority by itself, and there would be two leaders. It believes its disk instead
-- (the eighth of Deutsch's fallacies). Grid computing, whose nodes belong to several organisations, always has many
-- administrators, and the layers of its architecture (figure 1-7) are there to join what they manage apart.
-- Keywords: operator errors
-- Disagrees with --break operator:peers-believed: S3 leads
scenario "there is more than one administrator: one node's options cannot change who the members are"
chapter "architecture"
picture { hide = "YES,ACK,APPEND to S3" }
picture { layers = {
    "(the layers of a grid)",
    "applications",
    "collective: schedules across sites",
    "connectivity: transfers and logs in|resource: manages one resource",
    "fabric: each site's own machines",
} }

group { protocol = "raft", nodes = 3 }
wait "S3 has commit=1"
ask("S1", "SET owner first"):answers "OK"
wait "S3 has commit=2"

picture { from = "here" }
never "S3 leads"
local MISLED, PEERS = 3, { 3 }
print(("the options of S%d now list only S%s as members"):format(MISLED, table.concat(PEERS, ", S")))
wrong_peers(MISLED, PEERS)
cut { "S3" }
crash("S3", "10ms")
wait "S3 starts"
ask("S1", "SET owner majority"):answers "OK"
ask("S3", "SET owner alone"):fails "CLUSTERDOWN"
picture { to = "here" }

heal()
wait "S3 follows 1"
ask("S3", "GET owner"):answers "majority"
