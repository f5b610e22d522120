-- Under weak consistency nobody needs to see the single writes of a series. When the writer's SYNC has ended, all its
-- writes have completed everywhere, whichever keys they were for (Dubois, Scheurich and Briggs 1986). In
-- consistency-entry a lock brings only its own key.
-- Keywords: synchronization variables
-- Disagrees with --break sync-does-not-wait: WEAK-1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL weak-consistency SERVICE copies PREFIX demo:
-- On real nodes: redis-cli -p 7001 SET demo:x a
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints nil
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SYNC
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints a
scenario "weak consistency: a SYNC makes all earlier writes visible everywhere"
chapter "replication"
covers "REP-11"

group { protocol = "weak-consistency", nodes = 3 }
wait "100ms"

ask(1, "SET x a"):answers "OK"
ask(1, "SET y b"):answers "OK"
wait "10ms"
ask(2, "GET x"):answers "nil"
wait "1ms"
ask(1, "SYNC"):answers "OK"
ask(2, "GET x"):answers "a"
ask(2, "GET y"):answers "b"
ask(3, "GET y"):answers "b"
