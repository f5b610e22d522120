-- The server's table of open files is replaced while a request uses it (Tanenbaum and van Steen, section 2.3.2). The
-- replacement waits for that request, a new one waits for the replacement, and both clients keep their open files.
-- Keywords: computational reflection, component-based design, separation of concerns
-- Disagrees with --break replaces-at-once: REPLACE array
-- Disagrees with --break state-dropped: MOD-1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL file-server SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo OPEN 40
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo REPLACE array
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo READ  # prints 40
scenario "a module is replaced while the server runs"
chapter "architecture"
covers "AR-10"
picture { names = { "A", "server", "B" }, hide = "timeouts" }

group { protocol = "file-server" }
wait "100ms"
ask(3, "OPEN 70"):answers "OK"
ask(1, "OPEN 10"):answers "OK"
wait "1ms"
picture { from = "here" }
local slow = ask(3, "READ 20")
wait "3ms"
local replaced = ask(2, "REPLACE array")
wait "3ms"
local late = ask(1, "READ")
wait "3ms"
replaced:is_open()
late:is_open()
slow:answers "70"
replaced:answers "2"
late:answers "10"
expect "2 has module=array open=2"
ask(3, "READ"):answers "71"
