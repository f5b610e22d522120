-- Checks ring-election.c or ring-election.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: election on a ring"

-- This judges each run below, and each of `lockstep sim`, by its requests, answers and messages.
local function judge(run)
    local on, n, sent, beginners = {}, run.nodes, { ELECTION = 0, ELECTED = 0 }, 0
    local began, heard, knows = {}, {}, {} -- by node; `heard` by rank too
    for node = 1, n do heard[node], knows[node] = {}, n == 1 end

    local function rank(node) return run.first_random(node, 50) * 16 + node end

    local function best()
        local found = 1
        for node = 2, n do
            if rank(node) > rank(found) then found = node end
        end
        return found
    end

    function on.asked(node)
        if not began[node] and not knows[node] then began[node], beginners = true, beginners + 1 end
    end

    function on.sent(from, to, message)
        run.require(to == from % n + 1, "RING node %d sends to another than its successor", from)
        run.require(beginners > 0, "COST node %d sends %s before any client has asked", from, message.type)
        sent[message.type] = sent[message.type] + 1
        if message.type == "ELECTION" then
            local most = beginners == 1 and 2 * n - 1 or n * (n + 1) // 2
            run.require(message.rank == rank(from) or heard[from][message.rank],
                        "RANK node %d sends the rank %d, but its own is %d, and it has not received that one",
                        from, message.rank, rank(from))
            run.require(sent.ELECTION <= most, "COST there are more than %d ELECTION messages", most)
        else
            run.require(message.leader == best(), "HIGHEST node %d announces %d, but %d has the highest rank",
                        from, message.leader, best())
            run.require(knows[from], "EARLY node %d announces a winner before it can know one", from)
            run.require(sent.ELECTED <= n, "COST there are more than %d ELECTED messages", n)
        end
    end

    function on.received(from, to, message)
        if message.type == "ELECTION" then heard[to][message.rank] = true end
        knows[to] = knows[to] or message.type == "ELECTED" or message.rank == rank(to)
    end

    function on.answered(node, request, value, answer)
        run.require(knows[node], "EARLY node %d answers %s, but has received neither ELECTED nor its own rank",
                    node, answer)
        run.require(answer == best(), "HIGHEST node %d answers %s, but %d has the highest rank", node, answer, best())
    end

    function on.ended()
        for node = 1, n do
            run.require(knows[node] or beginners == 0, "ALL node %d is never told the leader", node)
        end
    end

    return on
end

exercise {
    messages = { "ELECTION rank", "ELECTED leader" },
    requests = { "ELECT" },
    faults = "pause,slow",
    judge = judge,
}

local function election(title, nodes, seed, beginners, gap)
    group { protocol = "./ring-election", nodes = nodes, seed = seed, title = title }
    wait "10ms"
    print(title)
    local asked = {}
    for i, node in ipairs(beginners) do
        asked[i] = ask(node, "ELECT")
        if gap then wait(gap) end
    end
    local leader = asked[1]:answer()
    expect(type(leader) == "number", "node " .. beginners[1] .. " answers ELECT")
    for _, request in ipairs(asked) do request:answers(tostring(leader)) end
    wait "1s"
    never "any sends ELECTION"
    never "any sends ELECTED"
    for node = 1, nodes do ask(node, "ELECT"):answers(tostring(leader)) end
    wait "1s"
end

for node = 1, 4 do election("node " .. node .. " begins", 4, node, { node }) end
election("all nodes begin", 4, 3, { 1, 2, 3, 4 })
for node = 1, 4 do
    election("node " .. node .. " is asked when a candidate has reached it", 4, 1, { (node + 2) % 4 + 1, node }, "2ms")
end
election("a ring of two", 2, 4, { 1, 2 })
election("two of seven begin", 7, 5, { 2, 5 })
election("all of seven begin", 7, 6, { 1, 2, 3, 4, 5, 6, 7 })
