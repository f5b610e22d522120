-- A user reads mail at server A, and moves to server B, which does not have it yet. With monotonic reads the notebook
-- says what it has seen, and B fetches that first (Terry and others 1994).
-- Keywords: write set, client-centric consistency models
-- Disagrees with --break no-monotonic-reads: GET mail
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL session-guarantees SERVICE copies PREFIX demo: \
-- On real nodes:     WITH guarantees MR
-- On real nodes: redis-cli -p 7002 SET demo:mail a
-- On real nodes: redis-cli -p 7001 GET demo:mail  # prints a
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE 3
-- On real nodes: redis-cli -p 7001 GET demo:mail  # prints a
scenario "monotonic reads: what a user has seen does not vanish after a move"
chapter "replication"
covers "REP-12"
picture { names = { "notebook", "A", "B" }, hide = "ACK,times" }

for _, case in ipairs { { "none", "without the guarantee", "nil" }, { "MR", "with it", "a" } } do
    group { protocol = "session-guarantees", nodes = 3, with = "guarantees=" .. case[1], title = case[2] }
    wait "100ms"
    ask(2, "SET mail a"):answers "OK"
    ask(1, "GET mail"):answers "a"
    ask(1, "MOVE 3"):answers "OK"
    ask(1, "GET mail"):answers(case[3])
end
