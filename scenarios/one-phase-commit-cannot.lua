-- The coordinator says DO and asks nobody. While all hold the same they can, or cannot, alike. Then P3 restarts with
-- empty books: it cannot pay out, has no message to say so, and the others have paid (AC1, and AC3 with it).
-- Keywords: distributed commit
scenario "one-phase commit: a participant that cannot do it has no way to say so"
chapter "commit"
covers "DC-1"
picture { hide = "HERE" }

group { protocol = "one-phase-commit", nodes = 3 }

wait "100ms"
ask("P1", "DEPOSIT anna 100"):answers "100"
ask("P2", "WITHDRAW anna 500"):fails "ERR"
wait "10ms"
expect("any enters ABORT", 3)

picture { from = "here" }
crash("P3", "10ms")
local reborn = wait("any starts").node
wait "2s"
print(("anna has her deposit, but P%d has come back with empty books"):format(reborn))
never "P3 sends ASK"
violates "AC1"
ask("P1", "WITHDRAW anna 60"):answers "40"
wait "P3 enters ABORT"
