-- P1 sends an update to P2 and P3, and each process saves its state whenever it likes. Then the power fails for all.
-- P2's checkpoint has the update and P1's has not yet sent it, so the newest checkpoints are no state that ever
-- existed, and P2 must go further back. Checkpoints that are coordinated always fit together.
-- Keywords: distributed checkpointing
scenario "a broadcast and a power failure: the newest checkpoints need not fit together"
chapter "recovery"
covers "REC-2 REC-3"
picture { hide = "clients,HEARD" }

local function broadcast()
    ask(1, "SEND 2")
    ask(1, "SEND 3")
    wait { "2 notes delivers m#", "3 notes delivers m#" }
    wait "1ms"
end

group { protocol = "independent-checkpoints", nodes = 3 }
wait "100ms"
for process = 1, 3 do
    ask(process, "CHECKPOINT"):answers "OK"
end
broadcast()
ask(2, "CHECKPOINT"):answers "OK"
wait "1ms"
for process = 1, 3 do
    crash(process, "10ms")
end
wait "P2 notes rolls back to checkpoint # with value=2"
wait "P2 notes rolls back to checkpoint # with value=1"
wait "5ms"
