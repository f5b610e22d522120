-- The coordinator of five crashes. Each member puts itself in the place of a lower candidate; the highest goes round
-- once to win and once to say so (Chang and Roberts 1979), past the one that has crashed.
scenario "a candidate goes round the ring, and past the dead"
chapter "groups"
covers "GRP-2"

picture { hide = "coordinator,times" }
group { protocol = "ring-election", nodes = 5, elections = { "200ms", "200ms", "200ms", "200ms", "200ms" } }

wait "1s"
expect "P1 has coordinator=5"
local before = count "any sends ELECTED"
crash("P5")
wait "P4 sends ELECTION to 1 with node=4"
wait "P4 receives ELECTION from 3 with node=4"
wait "P4 receives ELECTED from 3"
expect(count "any sends ELECTED" - before == 4, "each has passed the result on once")
draw { title = "the result goes round", ring = 5, nodes = { 1, 2, 3, 4, 5 }, messages = "ELECTED" }
ask("P2", "PUBLISH jobs first"):answers "OK"
