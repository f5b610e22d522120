-- Two members change x at the same moment: one adds 2, and one multiplies by 3. The result depends on the order, so all
-- execute by the sequencer's numbers, and end with one value. The sequencer is also a single point of failure: without
-- it the copies can be read and not changed.
-- Keywords: centralized active replication protocol
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL active-replication SERVICE copies PREFIX demo:
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo ADD demo:x 5  # prints OK
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints 5
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints 5
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo ADD demo:x 1  # prints INDETERMINATE
scenario "active replication: the sequencer gives one order, and all depend on it"
chapter "replication"
covers "REP-3"
picture { names = { "sequencer", "P2", "P3" }, hide = "ACK,timeouts", show = "copies" }

group { protocol = "active-replication", nodes = 3 }
wait "100ms"
ask(2, "SET x 1"):answers "OK"
wait "10ms"
picture { from = "here" }
slow_link(3, 1, "5ms", "1ms")
local add, multiply = ask(2, "ADD x 2"), ask(3, "MULTIPLY x x 3")
add:answers "OK"
multiply:answers "OK"
wait { "1 has copies=[x:9]", "2 has copies=[x:9]", "3 has copies=[x:9]" }
wait "5ms"
crash(1)
local write = ask(2, "ADD x 1")
ask(3, "GET x"):answers "9"
wait "30ms"
write:is_open()
