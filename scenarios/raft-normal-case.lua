-- S1 asks for votes, and leads with those of a majority. It appends a command to its log and copies it to the others.
-- When a majority has stored the entry, it is committed and the client gets its answer. The slow S3 is not waited for,
-- and gets the same log later (Ongaro 2014, 3.4 and 3.5).
-- Keywords: term, committed operations, submitting an operation
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 SET x 1  # prints OK
-- On real nodes: lockstep status -p 7001  # prints leader
scenario "Raft without a failure: an election, and a command that a majority commits"
chapter "agreement"
covers "AG-6"
picture { show = "log", hide = "timeouts" }

group { protocol = "raft", nodes = 3 }
picture { from = "here" }
wait "S1 leads with term=1"
wait "S3 has commit=1"
delay("S1 sends APPEND to S3", "10ms")
ask("S1", "SET x 1"):answers "OK"
expect "S2 has log=[1.1,2.1]"
expect "S3 has log=[1.1]"
wait "S3 has log=[1.1,2.1]"
