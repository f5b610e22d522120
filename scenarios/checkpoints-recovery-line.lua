-- P1 crashes and loses the sending of m3. P2 has saved its receipt, so it goes back to its first checkpoint. P3
-- depends on nothing that is undone, and keeps its present state. These three states are the recovery line.
-- Keywords: error recovery, recovery points, consistent checkpoints, consistent global checkpoint
-- Disagrees with --break back-to-the-start: rolls back to checkpoint
scenario "the recovery line is the latest set of states in which every received message is sent"
chapter "recovery"
covers "REC-2"

group { protocol = "independent-checkpoints", nodes = 3 }
picture { hide = "clients,HEARD" }
wait "100ms"

local function send(from, to)
    ask(from, "SEND " .. to)
    wait(to .. " notes delivers m#")
    wait "1ms"
end

send(2, 3)
send(3, 1)
ask(2, "CHECKPOINT"):answers "OK"
ask(1, "CHECKPOINT"):answers "OK"
wait "1ms"
send(1, 2)
ask(2, "CHECKPOINT"):answers "OK"
crash(1, "10ms")
wait "P1 notes rolls back to checkpoint # with value=1"
wait "P2 notes rolls back to checkpoint # with value=1"
wait "10ms"
expect("P3 notes rolls back to checkpoint #", 0)
