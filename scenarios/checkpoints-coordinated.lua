-- All take a tentative checkpoint and hold their messages back until the coordinator has decided. If one of them is
-- down, the others discard theirs, because the previous set is the only complete one.
-- Keywords: CHECKPOINT_REQUEST, CHECKPOINT_DONE, two-phase blocking protocol
-- Disagrees with --break sends-not-held: holds a message back
-- Disagrees with --break no-abort: tentative checkpoint
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL coordinated-checkpoints SERVICE letters
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CHECKPOINT  # prints OK
-- On real nodes: kill -9 $(cat lesson-data/node-3/lock)
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CHECKPOINT  # prints aborted
scenario "coordinated checkpoints become permanent together, or not at all"
chapter "recovery"
covers "REC-3"

picture { hide = "clients" }

group { protocol = "coordinated-checkpoints", nodes = 3, title = "all answer" }
wait "100ms"
local round = ask(1, "CHECKPOINT")
wait "P2 notes tentative checkpoint #"
ask(2, "SEND 3")
wait "P2 notes holds a message back"
round:answers "OK"
wait "P3 notes delivers m#"
expect "P3 has checkpoint=1"

group { protocol = "coordinated-checkpoints", nodes = 3, title = "P3 is down" }
wait "100ms"
crash(3)
ask(1, "CHECKPOINT"):answers "aborted"
wait "P2 notes discards checkpoint #"
expect "P2 has checkpoint=0 tentative=0"
