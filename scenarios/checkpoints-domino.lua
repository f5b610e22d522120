-- Two processes save their states independently, each time between a receipt and the next send. Whichever checkpoint
-- one goes back to, it takes back a message that the other's checkpoint has received, so they end where they began.
-- That is the domino effect (Elnozahy et al. 2002, section 3).
-- Keywords: uncoordinated
-- Disagrees with --break rollback-not-passed-on: RL-1
scenario "the domino effect: one crash rolls both processes back to the start"
chapter "recovery"
covers "REC-2"

group { protocol = "independent-checkpoints", nodes = 2 }
picture { hide = "clients,HEARD" }
wait "100ms"

local taken = 0
for turn = 0, 3 do
    local from, to = 1 + turn % 2, 2 - turn % 2
    ask(from, "SEND " .. to)
    wait(to .. " notes delivers m#")
    if turn < 3 then
        wait "1ms"
        ask(to, "CHECKPOINT"):answers "OK"
        taken = taken + 1
        wait "1ms"
    end
end

crash(2, "10ms")
wait "P2 notes rolls back to checkpoint # with value=2"
wait "P1 notes rolls back to checkpoint # with value=1"
wait "P2 notes rolls back to checkpoint # with value=1"
wait "P1 notes rolls back to checkpoint # with value=0"
wait "P2 notes rolls back to checkpoint # with value=0"
print(("all %d checkpoints were useless"):format(taken))
wait "5ms"
