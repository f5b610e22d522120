-- A counts in a, and B in b, so they share no data. But a cache keeps whole blocks coherent. If both counters lie in
-- one block, each write takes the block away from the other, and every access is a miss. That is false sharing. With a
-- block for each counter, the same work needs no message at all.
-- Keywords: SMP, shared-memory multiprocessor
scenario "false sharing: two unrelated counters in one block"
chapter "replication"
covers "REP-5"
picture { names = { "server", "A", "B" }, hide = "command GET,cache,writes" }

-- A block is a key, and each digit of its value is a counter.
local function increment(member, block, digit)
    local value = tonumber(ask(member, "GET " .. block):answer() or 0) + digit
    ask(member, ("SET %s %02d"):format(block, value)):answers "OK"
end

local function story(title, a, b)
    group { protocol = "cache-invalidation", nodes = 3, with = "writes=back lease=0", title = title }
    wait "100ms"
    increment(2, a, 10)
    increment(3, b, 1)
    picture { from = "here" }
    local before = count "1 sends DATA"
    for round = 1, 3 do
        increment(2, a, 10)
        increment(3, b, 1)
        if round == 1 then
            picture { to = "here" }
        end
    end
    return count "1 sends DATA" - before
end

expect(story("a block for each counter", "a", "b") == 0, "no block is fetched")
expect("any sends WRITE", 2) -- the first of each, which makes it the owner
expect(story("both counters in the block ab", "ab", "ab") >= 6, "the block is fetched for each of six increments")
ask(1, "GET ab"):answers "44"
