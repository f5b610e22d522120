-- A hierarchical group (Tanenbaum and van Steen, "Distributed Systems", on process resilience): one member decides,
-- which is simple, and when it is gone nothing is decided until there is another. The highest survivor takes over, and
-- the old coordinator takes the group back when it returns (Garcia-Molina 1982).
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL bully SERVICE club
-- On real nodes: lockstep status -p 7001 | grep '^3.*demo'  # prints coordinator
-- On real nodes: kill -9 $(cat lesson-data/node-3/lock)
-- On real nodes: lockstep status -p 7001 | grep '^2.*demo'  # prints coordinator
scenario "the coordinator crashes: the next highest takes over, until it is back"
chapter "groups"
covers "GRP-2"

group { protocol = "bully", nodes = 4, elections = { "200ms", "200ms", "200ms", "200ms" } }

wait "100ms"
expect "P1 has coordinator=4 epoch=4"
ask("P1", "PUBLISH jobs first"):answers "OK"
wait "5ms"

picture { from = "here" }
crash("P4")
local lost = ask("P1", "PUBLISH jobs second")
wait "P3 leads with term=7"
lost:is_open()
wait "P1 has coordinator=3 epoch=7"
wait "5ms"
ask("P2", "PUBLISH jobs third"):answers "OK"

restart("P4")
wait "P1 has coordinator=4 epoch=8"
