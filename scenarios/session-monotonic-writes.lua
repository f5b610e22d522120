-- A user installs a library at server A, and at server B a program that needs it. With monotonic writes B fetches the
-- first write before it takes the second, so whoever finds the program finds the library (Terry and others 1994).
-- Disagrees with --break no-monotonic-writes: GET lib
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL session-guarantees SERVICE copies PREFIX demo: \
-- On real nodes:     WITH guarantees MW
-- On real nodes: redis-cli -p 7001 SET demo:lib a
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE 3
-- On real nodes: redis-cli -p 7001 SET demo:app b
-- On real nodes: redis-cli -p 7003 GET demo:lib  # prints a
scenario "monotonic writes: a user's writes take effect in their order everywhere"
chapter "replication"
covers "REP-12"
picture { names = { "notebook", "A", "B" }, hide = "ACK,times" }

for _, case in ipairs { { "none", "without the guarantee", "nil" }, { "MW", "with it", "a" } } do
    group { protocol = "session-guarantees", nodes = 3, with = "guarantees=" .. case[1], title = case[2] }
    wait "100ms"
    ask(1, "SET lib a"):answers "OK"
    ask(1, "MOVE 3"):answers "OK"
    ask(1, "SET app b"):answers "OK"
    ask(3, "GET app"):answers "b"
    ask(3, "GET lib"):answers(case[3])
end
