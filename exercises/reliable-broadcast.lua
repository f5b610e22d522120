-- Checks reliable-broadcast.c or reliable-broadcast.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: reliable broadcast"

local function begin(title)
    group { protocol = "./reliable-broadcast", nodes = 4, title = title }
    wait "10ms"
    print(title)
end

local function delivered(nodes, values, words)
    wait "2s"
    for _, node in ipairs(nodes) do expect(node .. " has delivered=" .. words) end
    for _, value in ipairs(values) do
        local times = 0
        for _, node in ipairs(nodes) do times = times + count(node .. " notes delivers " .. value) end
        expect(times == #nodes, "each delivers " .. value .. " once")
    end
end

local function silent()
    never "any sends DATA"
    never "any sends ACK"
    wait "2s"
end

local all = { 1, 2, 3, 4 }

begin "nothing fails"
ask(1, "BROADCAST 1")
delivered(all, { 1 }, "1----")
silent()

begin "several senders, and every message arrives twice"
duplicate "any sends DATA"
duplicate "any sends ACK"
ask(1, "BROADCAST 2")
ask(2, "BROADCAST 5")
ask(3, "BROADCAST 2")
wait "100ms"
ask(4, "BROADCAST 5")
delivered(all, { 2, 5 }, "-2--5")
silent()

begin "a node is cut off for a long time"
ask(1, "BROADCAST 1")
wait "1s"
cut { 4 }
ask(1, "BROADCAST 2")
ask(1, "BROADCAST 3")
wait "20s"
heal()
delivered(all, { 1, 2, 3 }, "123--")
silent()

begin "one value is lost, and the next gets through"
lose "any sends DATA to 4 with value=1"
ask(1, "BROADCAST 1")
wait "1s"
ask(1, "BROADCAST 2")
wait "1s"
heal()
delivered(all, { 1, 2 }, "12---")
silent()

begin "acknowledgements are lost"
lose "any sends ACK"
ask(2, "BROADCAST 4")
wait "1s"
heal()
delivered(all, { 4 }, "---4-")
silent()

begin "the sender crashes when only one node has the value"
lose "any sends DATA to 3"
lose "any sends DATA to 4"
ask(1, "BROADCAST 3")
wait "2 receives DATA"
crash(1)
wait "1s"
heal()
delivered({ 2, 3, 4 }, { 3 }, "--3--")

begin "the node that passes it on crashes too"
lose "1 sends DATA to 3"
lose "any sends DATA to 4"
ask(1, "BROADCAST 3")
wait "2 receives DATA"
crash(1)
wait "3 notes delivers 3"
crash(2)
wait "100ms"
heal()
delivered({ 3, 4 }, { 3 }, "--3--")
