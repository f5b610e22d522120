-- Processes that share a data space name neither each other nor a time (Tanenbaum and van Steen, section 2.1). A tuple
-- outlives its writer, RD leaves it there, and of two that wait in IN exactly one takes it.
-- Disagrees with --break removes-late: TS-1
-- Disagrees with --break waiters-not-woken: TS-4
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL tuple-space SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo OUT job 7
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo RD job '?'  # prints job 7
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo IN job '?'  # prints job 7
scenario "a tuple space: out, rd and in"
chapter "architecture"
covers "AR-1"
picture { names = { "A", "space", "B" }, hide = "timeouts" }

group { protocol = "tuple-space", title = "the writer is gone" }
wait "100ms"
ask(1, "OUT job 7"):answers "OK"
crash(1)
ask(3, "RD job ?"):answers "job 7"
ask(3, "IN job ?"):answers "job 7"
expect "1 is down"

group { protocol = "tuple-space", title = "two wait, and one takes" }
wait "100ms"
local first = ask(1, "IN job ?")
wait "1 receives WAITING"
local second = ask(3, "IN job ?")
wait "3 receives WAITING"
ask(2, "OUT job 7"):answers "OK"
first:answers "job 7"
wait "5ms"
second:is_open()
picture { to = "here" }
second:answers "nil"
