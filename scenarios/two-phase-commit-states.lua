-- The two state machines of two-phase commit, drawn from the tables that the members run on. The runs below make each
-- move. Look at READY: both outcomes are one step away, so a participant that waits there cannot tell which one the
-- others have taken. That is why the protocol can block (Skeen 1981).
-- Keywords: two-phase commit FSMs, coordinator blocked in WAIT, participant blocked in INIT
scenario "the state machines of two-phase commit"
chapter "commit"
covers "DC-2"
picture { figure = "two-phase-commit" }

group { protocol = "two-phase-commit", nodes = 3 }
wait "100ms"
ask("P1", "OPEN anna 100"):answers "OK"
wait "P1 notes coordinator: END"
expect "P1 notes coordinator: INIT -> WAIT"
expect "P2 notes INIT -> READY"
expect "P1 notes coordinator: WAIT -> COMMIT"
expect "P2 notes READY -> COMMIT"

-- The account is there already, so nobody can open it.
ask("P1", "OPEN anna 100"):fails "ABORTED"
wait "P1 notes coordinator: END"
expect "P2 notes INIT -> ABORT"
expect("P1 notes coordinator: WAIT -> ABORT", 1)

-- One vote never arrives.
lose "P3 sends VOTE_COMMIT"
ask("P1", "OPEN bert 100"):fails "ABORTED"
wait "P1 notes coordinator: END"
expect("P1 notes coordinator: WAIT -> ABORT", 2)
expect "P2 notes READY -> ABORT"
