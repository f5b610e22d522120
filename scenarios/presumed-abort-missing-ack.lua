-- P3 does not hear the commit, and so does not acknowledge it. The coordinator must remember it, also over a restart:
-- of a transaction that it has forgotten it says abort (Mohan, Lindsay and Obermarck 1986).
-- Disagrees with --break forget-before-all-acks: AC1
scenario "presumed abort: a commit is remembered until the last acknowledgement"
chapter "commit"
covers "DC-2"

group { protocol = "presumed-abort", nodes = 3 }

wait "100ms"
lose "P1 sends GLOBAL_COMMIT to P3"
lose "P2 sends DECISION to P3"
ask("P1", "OPEN anna 100"):answers "OK"
wait "P1 receives ACK from P2"
wait "10ms"
crash("P1", "10ms")

wait "P3 receives DECISION from P1"
expect("P1 starts", 2)
wait "P1 notes coordinator: END"
ask("P3", "TOTAL"):answers "100"
