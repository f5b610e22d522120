-- A client names a key, and no place. Any node gives the same answer, which hides location and replication. Two clients
-- increment at once and neither update is lost, which hides concurrency. The leader crashes and the answers go on,
-- which hides a failure. With a second crash nothing can be hidden any more. examples/transparencies.py tests all seven
-- kinds.
-- Keywords: DS goals, resource sharing, access transparency, migration transparency, relocation transparency,
-- Keywords: single coherent system
-- On real nodes: lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 SET n 10
-- On real nodes: redis-cli -p 7003 GET n  # prints 10
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7002 GET n  # prints 10
-- On real nodes: kill -9 $(cat lesson-data/node-3/lock)
-- On real nodes: redis-cli -p 7002 GET n  # prints CLUSTERDOWN
scenario "what a replicated server hides from its clients, and what it cannot"
chapter "architecture"
covers "TR"
picture { hide = "messages" }
picture { layers = {
    "(S1)|(S2)|(S3)",
    "client|client|client",
    "middleware: one store with the same interface everywhere",
    "its OS|its OS|its OS",
    "network",
} }

group { protocol = "raft", nodes = 3 }
wait "S3 has commit=1"
picture { from = "here" }
ask(1, "SET n 10"):answers "OK"
ask(3, "GET n"):answers "10"
local one, other = ask(2, "INCR n"), ask(3, "INCR n")
expect(one:answer() + other:answer() == 11 + 12, "the two increments have happened one after the other")
crash(1)
ask(2, "INCR n"):answers "13"
crash(3)
ask(2, "GET n"):fails "CLUSTERDOWN"
