-- When may a server execute an operation? If the leader does so alone, it answers for an operation that no other server
-- has, and that dies with it. If it waits for all the others, one slow server stops everybody. Paxos waits for a
-- majority: any later majority has a member that knows of the operation (Lamport 2001, 2.2).
-- Keywords: realistic consensus, adapted fundamental rule, two servers and one crash, three servers and two crashes
scenario "towards Paxos: execute at once, after all have learned, or after a majority has"
chapter "agreement"
covers "AG-3"
picture { names = { "S1", "S2", "S3" }, hide = "timeouts,CANDIDATE,PREPARE,PROMISE,ACCEPT from S2,ACCEPTED from S3" }
picture { rename = "UPDATE=ACCEPT,ACK=LEARN,ACCEPTED=LEARN" } -- the lectures' names

group { protocol = "primary-backup", nodes = 3, with = "blocking=no", title = "at once: the operation is lost" }
wait "100ms"
ask(1, "SET x old"):answers "OK"
wait "10ms"
picture { from = "here" }
lose "1 sends UPDATE"
ask(1, "SET x new"):answers "OK"
wait "1ms"
crash(1)
ask(2, "GET x"):answers "old"
expect "1 is down"

group { protocol = "primary-backup", nodes = 3, title = "after all: a slow server stops the others" }
wait "100ms"
ask(1, "SET x old"):answers "OK"
picture { from = "here" }
pause(3)
local write = ask(1, "SET x new")
wait "30ms"
write:is_open()

group { protocol = "paxos", nodes = 3, title = "after a majority: the operation survives" }
wait "S1 leads with term=1"
ask(1, "SET x old"):answers "OK"
wait "S3 has commit=1"
picture { from = "here" }
pause(3)
ask(1, "SET x new"):answers "OK"
expect "S3 has top=1"
crash(1)
resume(3)
wait "any leads with term>1"
ask(2, "GET x"):answers "new"
