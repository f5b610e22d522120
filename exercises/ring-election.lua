-- Checks ring-election.c or ring-election.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: election on a ring"

local function sent(type, nodes)
    local along = 0
    for node = 1, nodes do
        along = along + count(node .. " sends " .. type .. " to " .. node % nodes + 1)
    end
    expect(along == count("any sends " .. type), type .. " goes only to successors")
    return along
end

local function election(title, nodes, seed, beginners, gap)
    group { protocol = "./ring-election", nodes = nodes, seed = seed, title = title }
    wait "10ms"
    print(title)
    local best, asked = 1, {}
    for node = 2, nodes do
        if state(node).rank > state(best).rank then best = node end
    end
    for i, node in ipairs(beginners(best)) do
        asked[i] = ask(node, "ELECT")
        if gap then wait(gap) end
    end
    for _, request in ipairs(asked) do request:answers(tostring(best)) end
    wait "1s"
    for node = 1, nodes do expect(node .. " has leader=" .. best) end
    ask(nodes, "ELECT"):answers(tostring(best))
    wait "1s"
    local most = #asked == 1 and 2 * nodes - 1 or nodes * (nodes + 1) // 2
    local elections, announcements = sent("ELECTION", nodes), sent("ELECTED", nodes)
    expect(elections <= most, "at most " .. most .. " times ELECTION; there were " .. elections)
    expect(announcements <= nodes, "at most " .. nodes .. " times ELECTED; there were " .. announcements)
end

election("the best node begins", 4, 1, function(best) return { best } end)
election("the node after the best begins", 4, 2, function(best) return { best % 4 + 1 } end)
election("all nodes begin", 4, 3, function() return { 1, 2, 3, 4 } end)
election("the best node is asked when it already stands", 4, 1,
         function(best) return { (best + 2) % 4 + 1, best } end, "2ms")
election("a ring of two", 2, 4, function() return { 1, 2 } end)
election("two of seven begin", 7, 5, function() return { 2, 5 } end)
election("all of seven begin", 7, 6, function() return { 1, 2, 3, 4, 5, 6, 7 } end)
