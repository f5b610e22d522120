-- A user reads a post at server A, and replies at server B. With writes-follow-reads B fetches the post before it takes
-- the reply, so whoever sees the reply can see the post (Terry and others 1994).
-- Keywords: write-follows-reads
-- Disagrees with --break no-writes-follow-reads: GET post
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL session-guarantees SERVICE copies PREFIX demo: \
-- On real nodes:     WITH guarantees WFR
-- On real nodes: redis-cli -p 7002 SET demo:post a
-- On real nodes: redis-cli -p 7001 GET demo:post  # prints a
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE 3
-- On real nodes: redis-cli -p 7001 SET demo:reply b
-- On real nodes: redis-cli -p 7003 GET demo:post  # prints a
scenario "writes follow reads: a reply does not appear before the post"
chapter "replication"
covers "REP-12"
picture { names = { "notebook", "A", "B" }, hide = "ACK,times" }

for _, case in ipairs { { "none", "without the guarantee", "nil" }, { "WFR", "with it", "a" } } do
    group { protocol = "session-guarantees", nodes = 3, with = "guarantees=" .. case[1], title = case[2] }
    wait "100ms"
    ask(2, "SET post a"):answers "OK"
    ask(1, "GET post"):answers "a"
    ask(1, "MOVE 3"):answers "OK"
    ask(1, "SET reply b"):answers "OK"
    ask(3, "GET reply"):answers "b"
    ask(3, "GET post"):answers(case[3])
end
