-- P2 has made itself the owner of x, and crashes. The others can read their copies, but nobody can write, because only
-- the owner knows whether it has a newer value. The key is stranded until P2 is back.
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL local-write PREFIX demo:
-- On real nodes: redis-cli -p 7002 SET demo:x a  # prints OK
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints a
-- On real nodes: kill -9 $(cat lesson-data/node-2/lock)
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints a
-- On real nodes: redis-cli -p 7003 SET demo:x b  # prints CLUSTERDOWN
scenario "local-write: a key whose owner is down cannot be written"
chapter "replication"
covers "REP-2"
picture { hide = "ACK,timeouts" }

group { protocol = "local-write", nodes = 3 }
wait "100ms"
ask(2, "SET x a"):answers "OK"
wait "3 has copies=[x:a] unstored=0"
crash(2)
ask(3, "GET x"):answers "a"
ask(3, "SET x b"):fails "CLUSTERDOWN"
restart(2)
wait "2 starts"
ask(3, "SET x b"):answers "OK"
