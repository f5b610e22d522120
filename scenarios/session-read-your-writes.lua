-- A user changes a page at server A, and moves to server B, which does not have the change yet. With read-your-writes
-- the notebook says what it has written, and B fetches that first (Terry and others 1994).
-- Disagrees with --break no-read-your-writes: GET page
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL session-guarantees SERVICE copies PREFIX demo: \
-- On real nodes:     WITH guarantees RYW
-- On real nodes: redis-cli -p 7001 SET demo:page a
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE 3
-- On real nodes: redis-cli -p 7001 GET demo:page  # prints a
scenario "read your writes: users see their own writes after a move"
chapter "replication"
covers "REP-12"
picture { names = { "notebook", "A", "B" }, hide = "ACK,times" }

for _, case in ipairs { { "none", "without the guarantee", "nil" }, { "RYW", "with it", "a" } } do
    group { protocol = "session-guarantees", nodes = 3, with = "guarantees=" .. case[1], title = case[2] }
    wait "100ms"
    ask(1, "SET page a"):answers "OK"
    ask(1, "MOVE 3"):answers "OK"
    ask(1, "GET page"):answers(case[3])
end
