-- Checks paxos.c or paxos.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: single-decree Paxos"

-- This judges each run below, and each of `lockstep sim`, by its requests, answers and messages.
-- What a node tells itself is not on the network, so a node that proposes or answers counts as an acceptor that agrees.
local function judge(run)
    local on, n, proposed, answered = {}, run.nodes, {}, nil
    local offered, promises = {}, {} -- by node and ballot: the values of ACCEPTs, and the senders of PROMISEs
    local reported, accepted = {}, {} -- by node and ballot: the `accepted` of its PROMISE; it has sent ACCEPTED
    local support, chosen = {}, {} -- by ballot and value, the nodes that have accepted it; by value
    for node = 1, n do offered[node], promises[node], reported[node], accepted[node] = {}, {}, {}, {} end

    local function add(sets, key, member)
        sets[key] = sets[key] or {}
        sets[key][member] = true
    end

    local function is_majority(nodes, besides)
        local count = besides or 0
        for _ in pairs(nodes or {}) do count = count + 1 end
        return 2 * count > n
    end

    local function accepts(node, ballot)
        for value in pairs(offered[node][ballot] or {}) do
            add(support, ballot .. " " .. value, node)
            chosen[value] = chosen[value] or is_majority(support[ballot .. " " .. value])
        end
    end

    -- A PROMISE says that its sender accepts no ballot between the one that it reports and the one that it promises.
    local function keeps(node, promised, ballot)
        run.require(ballot >= promised or ballot <= reported[node][promised],
                    "PROMISE node %d accepts ballot %d, but has promised %d and reported %d as its last",
                    node, ballot, promised, reported[node][promised])
    end

    function on.asked(node, request, value)
        proposed[value] = true
    end

    function on.received(from, to, message)
        if message.type == "ACCEPT" then add(offered[to], message.ballot, message.value) end
        if message.type == "PROMISE" then add(promises[to], message.ballot, from) end
    end

    function on.sent(from, to, message)
        local ballot = message.ballot
        if message.type == "PROMISE" then
            reported[from][ballot] = math.min(reported[from][ballot] or message.accepted, message.accepted)
            for other in pairs(accepted[from]) do keeps(from, ballot, other) end
            accepts(from, message.accepted)
        elseif message.type == "ACCEPT" then
            run.require(proposed[message.value], "VALIDITY node %d offers %d, which nobody has proposed",
                        from, message.value)
            run.require(is_majority(promises[from][ballot], 1),
                        "QUORUM node %d sends ACCEPT for ballot %d, which no majority has promised it", from, ballot)
            add(offered[from], ballot, message.value)
            accepts(from, ballot)
        elseif message.type == "ACCEPTED" then
            accepted[from][ballot] = true
            for promised in pairs(reported[from]) do keeps(from, promised, ballot) end
            accepts(from, ballot)
        end
    end

    function on.answered(node, request, value, answer)
        for ballot in pairs(offered[node]) do accepts(node, ballot) end
        answered = answered or answer
        run.require(answer == answered, "AGREEMENT clients have got both %s and %s", answered, answer)
        run.require(proposed[answer], "VALIDITY node %d answers %s, which nobody has proposed", node, answer)
        run.require(chosen[answer] or n == 1, "QUORUM node %d answers %s, which no majority has accepted in one ballot",
                    node, answer)
    end

    return on
end

exercise {
    messages = { "PREPARE ballot", "PROMISE ballot accepted value", "ACCEPT ballot value", "ACCEPTED ballot value",
                 "REJECT ballot", "DECIDED value" },
    requests = { "PROPOSE value" },
    faults = "crash,loss,duplicate,reorder,partition,omission,timing",
    judge = judge,
}

-- Nobody is simply told the outcome, so that each node has to find it by the rules.
local function begin(title, nodes)
    group { protocol = "./paxos", nodes = nodes or 3, title = title }
    wait "10ms"
    print(title)
    lose "any sends DECIDED"
end

local wishes, requests = {}, {} -- by node

local function propose(node, value)
    wishes[node], requests[node] = value, ask(node, "PROPOSE " .. value)
end

-- A client gives up after two seconds, so this asks up to five times.
local function learned(node)
    for _ = 1, 4 do
        if type(requests[node]:answer()) == "number" then break end
        propose(node, wishes[node])
    end
    local answer = requests[node]:answer()
    expect(type(answer) == "number", "node " .. node .. " answers PROPOSE " .. wishes[node])
    return answer
end

local function learns(node, value)
    learned(node)
    requests[node]:answers(tostring(value))
end

local function proposes(node, value, outcome)
    propose(node, value)
    learns(node, outcome)
end

begin "one node proposes, and later another"
proposes(1, 4, 4)
proposes(3, 2, 4)

begin("a majority is needed, and is enough", 4)
crash(3)
crash(4)
propose(1, 3)
wait "3s"
restart(4)
learns(1, 3)

begin "the only witness of the chosen value restarts"
crash(3)
proposes(1, 1, 1)
crash(1)
crash(2, "10ms")
restart(3)
wait "100ms"
proposes(3, 3, 1)

for _, case in ipairs { { stale = 5, chosen = 2, asked = 1 }, { stale = 1, chosen = 2, asked = 3 } } do
    begin("node " .. case.asked .. " hears of two accepted values")
    lose "1 sends ACCEPT"
    propose(1, case.stale)
    wait "1 sends ACCEPT"
    wait "5ms"
    crash(1)
    proposes(2, case.chosen, case.chosen)
    crash(2)
    heal()
    lose "any sends DECIDED"
    restart(1)
    wait "100ms"
    proposes(case.asked, 4, case.chosen)
end

begin "an ACCEPT arrives after a higher ballot has won"
cut_link(3, 1)
cut_link(1, 3)
local late = delay("1 sends ACCEPT", "5s")
propose(1, 1)
wait "1 sends ACCEPT to 2"
wait "1ms"
pause(1)
late:stop()
proposes(3, 3, 3)
wait "5s"
resume(1)
learns(1, 3)

begin "an ACCEPT arrives when its receiver has promised a higher ballot, and restarted"
lose "1 sends PREPARE to 2"
lose "3 sends PREPARE to 1"
lose "3 sends ACCEPT"
local too_soon = lose "1 sends ACCEPT"
delay("3 sends PROMISE to 1", "20ms")
propose(1, 1)
wait "3 sends PROMISE to 1"
lose "1 sends PREPARE"
propose(3, 3)
wait "3 sends ACCEPT"
crash(2, "1ms")
too_soon:stop()
never "2 sends ACCEPTED"
wait "100ms"

begin("an ACCEPT arrives when its receiver has accepted a higher ballot, whose PREPARE it missed", 5)
for _, node in ipairs { 3, 5 } do lose("1 sends PREPARE to " .. node) end
for node = 3, 5 do lose("1 sends ACCEPT to " .. node) end
delay("1 sends ACCEPT to 2", "6s")
propose(1, 1)
wait "1 sends ACCEPT to 2"
wait "1ms"
pause(1)
lose "3 sends PREPARE to 2"
local missed = lose "3 sends ACCEPT to 5"
propose(3, 3)
wait "2s"
missed:stop()
learns(3, 3)
wait "6s"
for _, node in ipairs { 1, 3, 4 } do crash(node) end
heal()
lose "any sends DECIDED"
restart(1)
wait "100ms"
proposes(5, 5, 3)

for asked = 2, 3 do
    begin("a proposer restarts and gets another value, and then node " .. asked .. " proposes")
    lose "1 sends PREPARE to 3"
    lose "1 sends ACCEPT to 3"
    propose(1, 1)
    wait "2 sends PROMISE"
    disk_stall(1, "50ms")
    wait "10ms"
    crash(1)
    crash(2)
    heal()
    lose "any sends DECIDED"
    restart(1)
    wait "100ms"
    propose(1, 2)
    local value = learned(1)
    crash(1)
    restart(2)
    wait "100ms"
    proposes(asked, 4, value)
end

-- No ballot is ever accepted by more than two of the five.
begin("an ACCEPTED arrives when its ballot is long over", 5)
local unasked = { lose "1 sends PREPARE to 4", lose "1 sends PREPARE to 5", lose "1 sends ACCEPT to 3" }
for node = 4, 5 do lose("1 sends ACCEPT to " .. node) end
lose "5 sends ACCEPT"
delay("2 sends ACCEPTED to 1", "6s")
propose(1, 1)
wait "2 sends ACCEPTED to 1"
lose "1 sends ACCEPT to 2"
pause(1)
propose(5, 5)
wait "5 sends ACCEPT"
crash(5)
for _, fault in ipairs(unasked) do fault:stop() end
resume(1)
wait "7s"

begin "a PROMISE arrives when its ballot is long over"
crash(3)
delay("2 sends PROMISE to 1", 1, "8s")
propose(1, 1)
wait "2 sends PROMISE"
local unheard = { lose "1 sends PREPARE", lose "any sends PREPARE to 1", lose "any sends ACCEPT to 1" }
restart(3)
wait "10ms"
proposes(3, 3, 3)
wait "9s"
for _, fault in ipairs(unheard) do fault:stop() end
learns(1, 3)

begin("promises arrive twice", 5)
cut { 1, 2 }
duplicate "any sends PROMISE"
never "1 sends ACCEPT"
propose(1, 1)
wait "2s"

begin("acceptances arrive twice", 5)
for node = 3, 5 do lose("1 sends ACCEPT to " .. node) end
duplicate "any sends ACCEPTED"
propose(1, 1)
wait "2s"

for _, pair in ipairs { { "PREPARE", "PROMISE" }, { "ACCEPT", "ACCEPTED" } } do
    begin("a disk is slow, and " .. pair[2] .. " waits for it")
    crash(3)
    propose(1, 2)
    wait("1 sends " .. pair[1] .. " to 2")
    disk_stall(2, "50ms")
    local early = never("2 sends " .. pair[2])
    wait "10ms"
    early:stop()
    learns(1, 2)
end

for _, nodes in ipairs { 3, 5 } do
    begin(nodes .. " nodes propose at once, and two of them cannot talk to each other", nodes)
    cut_link(1, nodes)
    cut_link(nodes, 1)
    for node = 1, nodes do propose(node, node) end
    local value = learned(1)
    for node = 2, nodes do learns(node, value) end
end
