-- "Transport cost is zero." Each write is paid for in messages: n - 1 copies and as many acknowledgements under Raft,
-- and 2 n (n - 1) in the three phases of PBFT. Writes that come together share those (the seventh of Deutsch's
-- fallacies).
scenario "transport is not free: a write costs messages, and a batch shares them"
chapter "architecture"
picture { hide = "clients,executed" }

local function cost(writes, ...)
    print(writes == 1 and "one write" or writes .. " writes at once")
    local sentences, asked, sum = { ... }, {}, 0
    for _, sentence in ipairs(sentences) do
        sum = sum - count(sentence)
    end
    for i = 1, writes do
        asked[i] = ask("S1", "INCR n")
    end
    for _, write in ipairs(asked) do
        write:answer()
    end
    wait "5ms"
    for _, sentence in ipairs(sentences) do
        sum = sum + count(sentence)
    end
    return sum
end

group { protocol = "raft", nodes = 4, title = "Raft" }
wait "S4 has commit=1"
ask("S1", "SET n 0"):answers "OK"
picture { from = "here" }
expect(cost(1, "any sends APPEND with records>0") == 3, "one write is copied three times")
expect(cost(12, "any sends APPEND with records>0") <= 6, "twelve at once are copied at most six times")

group { protocol = "pbft", nodes = 4, title = "PBFT" }
wait { "S1 starts", "S2 starts", "S3 starts", "S4 starts" }
wait "20ms"
expect(cost(1, "any sends PRE_PREPARE", "any sends PREPARE", "any sends COMMIT") == 24, "one write takes 24 messages")
