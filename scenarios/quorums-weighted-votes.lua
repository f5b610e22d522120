-- Weighted voting (Gifford 1979): three copies have 2, 1 and 1 votes, R is 2 and W is 3. The first member can read
-- alone, and so can the other two together. A write needs the first member and one other.
-- Disagrees with --break sloppy-quorum: QR-3
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL weighted-quorums PREFIX demo: \
-- On real nodes:     WITH votes 2,1,1 WITH R 2 WITH W 3 WITH write-back no
-- On real nodes: redis-cli -p 7001 SET demo:x a  # prints OK
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints a
-- On real nodes: redis-cli -p 7002 SET demo:x b  # prints INDETERMINATE
scenario "votes count, not members: 2, 1 and 1 votes with R = 2 and W = 3"
chapter "replication"
covers "REP-4"

picture { hide = "INSTALLED,QUERY from P1" }
group { protocol = "weighted-quorums", nodes = 3, with = "votes=2,1,1 R=2 W=3 write-back=no" }
wait "100ms"

ask(1, "SET x a"):answers "OK"
wait "3 has copies=[x:a@1.1] unstored=0"

-- The third member misses a write, and its one vote is too few to read.
picture { from = "here" }
cut { 3 }
ask(2, "SET x b"):answers "OK"
ask(3, "GET x"):fails "CLUSTERDOWN"
heal()
wait "2s"

-- Without the first member the others find the write, but cannot complete another.
cut { 1 }
ask(1, "GET x"):answers "b"
ask(3, "GET x"):answers "b"
ask(2, "SET y c"):is_lost()
