-- All fail, one after the other. Those who come back first hold old views, and cannot know what happened after them;
-- the group goes on when the last to fail is back (Skeen 1985).
-- Keywords: rebuilding the group
-- Disagrees with --break rebuild-at-once: MEM-4
scenario "after all were down, the group waits for the last to fail"
chapter "groups"
covers "GRP-3"
picture { names = { "server", "P2", "P3", "P4" }, hide = "timeouts,VIEW to P2" }

group { protocol = "membership-server", nodes = 4, elections = { "200ms", "200ms", "200ms", "200ms" } }

wait "100ms"
crash("P2")
wait "P4 has members=3,4"
wait "10ms"
crash("P3")
wait "P4 has members=4"
wait "10ms"
local last = state(4).view
crash("P4")
crash("P1")

wait "1s"
restart("P1")
restart("P2")
wait "1s"
expect "P1 has role=rebuilding members=2,3,4"
restart("P3")
wait "1s"
expect "P1 has role=rebuilding members=3,4"
expect "P2 has role=joining"

restart("P4")
wait("P2 has role=member members=2,3,4 view>" .. last)
picture { to = "here" }
ask("P3", "PUBLISH news back"):answers "OK"
