-- A fail-safe component may go wrong in any way, but does no harm by it, because nobody takes its output for a good
-- one. The same faulty program runs here twice. Alone, it gives a wrong day that the client believes. Paired with a
-- checker, it gives an error. The fault is not masked, which would take a third replica, but it has become harmless.
-- Keywords: safety, benign failures, fault isolation, fault containment
-- Disagrees with --break first-believed: saw: Sunday
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL n-version SERVICE shapes WITH versions ca
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo WEEKDAY 2001  # prints Monday
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo WEEKDAY 2101  # prints DISAGREE
scenario "fail-safe: an arbitrary fault becomes a recognisable error"
chapter "dependability"
covers "FM-5 FM-7"

group { protocol = "n-version", nodes = 2, with = "versions=c", title = "fail-arbitrary: the program alone" }
picture { names = { "front", "faulty" } }
wait "100ms"
ask(1, "WEEKDAY 2001"):answers "Monday"
violates "TMR-1"
ask(1, "WEEKDAY 2101"):answers "Sunday" -- it is a Saturday

group { protocol = "n-version", nodes = 3, with = "versions=ca", title = "fail-safe: the program and a checker" }
picture { names = { "front", "faulty", "checker" } }
wait "100ms"
ask(1, "WEEKDAY 2001"):answers "Monday"
ask(1, "WEEKDAY 2101"):fails "DISAGREE"
picture { to = "here" }

-- Without its checker the pair gives no answer rather than an unchecked one.
crash(3)
ask(1, "WEEKDAY 2101"):fails "CLUSTERDOWN"
