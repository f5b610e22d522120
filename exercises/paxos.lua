-- Checks paxos.c or paxos.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: single-decree Paxos"

-- Nobody is simply told the outcome, so that each node has to find it by the rules.
local function begin(title, nodes)
    group { protocol = "./paxos", nodes = nodes or 3, title = title }
    wait "10ms"
    print(title)
    lose "any sends DECIDED"
end

local function learns(node, value)
    wait(node .. " has learned>0")
    expect(node .. " has learned=" .. value)
end

local function proposes(node, value, outcome)
    ask(node, "PROPOSE " .. value)
    learns(node, outcome)
end

begin "one node proposes, and later another"
proposes(1, 4, 4)
proposes(3, 2, 4)

begin("a majority is needed, and is enough", 4)
crash(3)
crash(4)
ask(1, "PROPOSE 3")
wait "3s"
expect "1 has learned=0"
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
    ask(1, "PROPOSE " .. case.stale)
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
ask(1, "PROPOSE 1")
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
ask(1, "PROPOSE 1")
wait "3 sends PROMISE to 1"
lose "1 sends PREPARE"
ask(3, "PROPOSE 3")
wait "3 sends ACCEPT"
crash(2, "1ms")
too_soon:stop()
never "2 sends ACCEPTED"
wait "100ms"

begin("an ACCEPT arrives when its receiver has accepted a higher ballot, whose PREPARE it missed", 5)
for _, node in ipairs { 3, 5 } do lose("1 sends PREPARE to " .. node) end
for node = 3, 5 do lose("1 sends ACCEPT to " .. node) end
delay("1 sends ACCEPT to 2", "6s")
ask(1, "PROPOSE 1")
wait "1 sends ACCEPT to 2"
wait "1ms"
pause(1)
lose "3 sends PREPARE to 2"
local missed = lose "3 sends ACCEPT to 5"
ask(3, "PROPOSE 3")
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
    ask(1, "PROPOSE 1")
    wait "2 sends PROMISE"
    disk_stall(1, "50ms")
    wait "10ms"
    crash(1)
    crash(2)
    heal()
    lose "any sends DECIDED"
    restart(1)
    wait "100ms"
    ask(1, "PROPOSE 2")
    wait "1 has learned>0"
    local value = state(1).learned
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
ask(1, "PROPOSE 1")
wait "2 sends ACCEPTED to 1"
lose "1 sends ACCEPT to 2"
pause(1)
ask(5, "PROPOSE 5")
wait "5 sends ACCEPT"
crash(5)
for _, fault in ipairs(unasked) do fault:stop() end
resume(1)
wait "7s"
expect "1 has learned=0"

begin "a PROMISE arrives when its ballot is long over"
crash(3)
delay("2 sends PROMISE to 1", 1, "8s")
ask(1, "PROPOSE 1")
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
ask(1, "PROPOSE 1")
wait "2s"

begin("acceptances arrive twice", 5)
for node = 3, 5 do lose("1 sends ACCEPT to " .. node) end
duplicate "any sends ACCEPTED"
ask(1, "PROPOSE 1")
wait "2s"
expect "1 has learned=0"

for _, pair in ipairs { { "PREPARE", "PROMISE" }, { "ACCEPT", "ACCEPTED" } } do
    begin("a disk is slow, and " .. pair[2] .. " waits for it")
    crash(3)
    ask(1, "PROPOSE 2")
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
    for node = 1, nodes do ask(node, "PROPOSE " .. node) end
    wait "1 has learned>0"
    local value = state(1).learned
    expect(value <= nodes, "the value has been proposed")
    for node = 2, nodes do learns(node, value) end
end
