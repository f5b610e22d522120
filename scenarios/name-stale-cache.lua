-- A mobile host gets a new address, but the root has cached the old one. It passes that on with what is left of its
-- lifetime, so the second client is wrong for no longer than the first. A name service therefore suits only addresses
-- that seldom change.
-- Keywords: locating mobile entities
-- Disagrees with --break lifetime-renewed: with new; saw: old
-- Disagrees with --break never-expires: with new; saw: old
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL recursive-resolution SERVICE naming WITH ttl 600000
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOUNT /nl 2
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo BIND /phone old
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo RESOLVE phone.nl  # prints old
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo BIND /phone new
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo RESOLVE phone.nl  # prints old
scenario "a cached address stays stale until its lifetime ends"
chapter "naming"
covers "NM-10"
picture { names = { "root", "nl", "A", "B" } }

group { protocol = "recursive-resolution", nodes = 4, with = "ttl=1000" }
wait "100ms"
ask(1, "MOUNT /nl 2"):answers "OK"
ask(2, "BIND /phone old"):answers "OK"
picture { from = "here" }
ask(3, "RESOLVE phone.nl"):answers "old"
ask(2, "BIND /phone new"):answers "OK"
wait "800ms"
ask(4, "RESOLVE phone.nl"):answers "old"
wait "400ms"
ask(4, "RESOLVE phone.nl"):answers "new"
