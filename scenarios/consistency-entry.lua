-- The textbook's history of entry consistency (Tanenbaum and van Steen, "Distributed Systems", after Bershad, Zekauskas
-- and Sawdon 1993). P1 writes x and y under their locks. P2 acquires only the lock of x, so it reads a, but may find
-- nothing in y. P3 acquires the lock of y, and must read b.
-- Disagrees with --break lock-ignored: EC-1
-- Disagrees with --break data-not-sent: EC-2
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL entry-consistency SERVICE copies PREFIX demo:
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ACQUIRE demo:x
-- On real nodes: redis-cli -p 7001 SET demo:x a
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RELEASE demo:x
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints nil
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo ACQUIRE demo:x
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints a
scenario "entry consistency: a lock brings only the data that it guards"
chapter "replication"
covers "REP-11"

group { protocol = "entry-consistency", nodes = 3 }
wait "100ms"

for _, command in ipairs { "ACQUIRE x", "SET x a", "ACQUIRE y", "SET y b" } do
    ask(1, command):answers "OK"
end
local lock = ask(2, "ACQUIRE x")
wait "5ms"
expect("1 sends TRANSFER", 0)
ask(1, "RELEASE x"):answers "OK"
ask(1, "RELEASE y"):answers "OK"
lock:answers "OK"
ask(2, "GET x"):answers "a"
ask(2, "GET y"):answers "nil"
ask(3, "ACQUIRE y"):answers "OK"
ask(3, "GET y"):answers "b"
