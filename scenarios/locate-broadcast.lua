-- P2 asks everybody where e is, and remembers the answer (Tanenbaum and van Steen, section 5.2.1). That is stale as
-- soon as e moves, until the entry expires. Any host can answer a broadcast, so the asker must check who does.
-- Keywords: flat naming, flat names, unstructured name, access point, simple solutions
-- Disagrees with --break never-expires: LOCATE e with 4; saw: 3
-- Disagrees with --break seal-unchecked: LOCATE e with 3; saw: 1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL broadcast-location SERVICE naming WITH ttl 600000
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo LOCATE e  # prints 1
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE e 3
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo LOCATE e  # prints 1, which is stale
scenario "locating by broadcast: everybody is asked, and anybody can answer"
chapter "naming"
covers "NM-1"

group { protocol = "broadcast-location", nodes = 4, with = "home=3 ttl=200", title = "a cached answer goes stale" }
wait "100ms"
ask(2, "LOCATE e"):answers "3"
expect(count "any sends WHERE" + count "any sends HERE" == 4, "n messages")
ask(3, "MOVE e 4"):answers "OK"
ask(2, "LOCATE e"):answers "3"
wait "300ms"
ask(2, "LOCATE e"):answers "4"

group { protocol = "broadcast-location", nodes = 4, with = "home=3", title = "P1 spoofs, and is faster" }
wait "100ms"
ask(1, "SPOOF e"):answers "OK"
slow_link(3, 2, "1s", "2ms")
picture { from = "here", hide = "faults" }
ask(2, "LOCATE e"):answers "3"
expect "2 notes rejects the seal"
