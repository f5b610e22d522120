-- "The network is secure." S4 repeats an INCR in the name of S2, as S2's next request. A group that believes the name
-- in a message executes it, so the counter has one more than its only client was granted. A group that demands a proof
-- of the sender does not (the second of Deutsch's fallacies; Castro and Liskov 1999, 4.1).
-- Keywords: security protocols
scenario "the network is not secure: a sender's name is believed only with a proof"
chapter "architecture"
picture { names = { "primary", "victim", "S3", "forger" }, rename = "PRE-PREPARE=number",
    hide = "PREPARE,COMMIT,executed,faults,S3,REQUEST to victim,PRE-PREPARE to forger,times" }

local function surplus(title, breaks)
    group { protocol = "pbft", nodes = 4, breaks = breaks, title = title }
    wait { "S1 starts", "S2 starts", "S3 starts", "S4 starts" }
    wait "20ms"
    attack("S4", "forge-requests")
    local granted = 0
    repeat
        granted = granted + 1
        if granted == 4 then -- the request that S4 repeats, with the default seed
            picture { from = "here" }
        end
        ask("S2", "INCR n"):answers(tostring(granted))
    until count "S4 sends REQUEST" > 0
    wait "20ms"
    picture { to = "here" }
    local counter = tonumber(ask("S3", "GET n"):answer())
    picture { from = "here" }
    print(("the victim asked %d times; the counter is %d"):format(granted, counter))
    picture { to = "here" }
    return counter - granted
end

expect(surplus "with proofs" == 0, "the counter is what the client has made it")
expect(surplus("without proofs", { "request-unproven" }) == 1, "the forged INCR has counted")
violates "PBFT-5"
