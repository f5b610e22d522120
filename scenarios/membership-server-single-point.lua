-- A group server is simple, and a single point of failure (Tanenbaum and van Steen, "Distributed Systems", on group
-- membership): without it the members are all there, and no group.
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL membership-server SERVICE club
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo PUBLISH news one  # prints OK
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo PUBLISH news two  # prints CLUSTERDOWN
scenario "the server crashes: nobody is heard, and nobody is missed"
chapter "groups"
covers "GRP-3"
picture { names = { "server", "P2", "P3", "P4" }, hide = "timeouts" }

group { protocol = "membership-server", nodes = 4, elections = { "200ms", "200ms", "200ms", "200ms" } }

wait "100ms"
ask("P2", "PUBLISH news one"):answers "OK"
wait "5ms"
picture { from = "here" }
crash("P1")
wait "1s"
crash("P4")
ask("P2", "PUBLISH news two"):fails "CLUSTERDOWN"
expect "P3 has members=2,3,4 delivered=1"
expect "P4 is down"

restart("P1")
restart("P4")
ask("P2", "PUBLISH news three"):answers "OK"
