-- e has moved from P1 by way of P2 and P3 to P4, and left a pointer each time (Tanenbaum and van Steen, section 5.2.1).
-- The first lookup follows the chain, and the second goes directly. If the pointers on the way are shortened too,
-- nothing refers to those at P2 and P3 any more, and they are removed.
-- Keywords: dereferencing, chain reduction
-- Disagrees with --break removes-early: FP-3
-- Disagrees with --break answer-forgotten: FP-2
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL forwarding-pointers SERVICE naming
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE e 2
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo MOVE e 3
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOCATE e  # prints 3
scenario "a lookup follows the forwarding pointers, and shortens the chain"
chapter "naming"
covers "NM-2"
picture { names = { "P1", "P2", "P3", "P4", "caller" }, hide = "chart" }

-- Each member's pointer to e, and the messages since the last drawing.
local function show(title)
    local nodes, arrows = { [5] = { 5 } }, {}
    for node = 1, 4 do
        local e = state(node).e
        nodes[node] = { node, colour = e == "here" and "amber" or nil, note = e == "here" and "e" or nil }
        arrows[#arrows + 1] = tonumber(e:sub(2)) and { node, tonumber(e:sub(2)) } or nil
    end
    draw { title = title, circle = 5, nodes = nodes, arrows = arrows, messages = "INVOKE,SHORTCUT",
        remarks = { "grey: a pointer" } }
end

local function story(title, shortcut)
    group { protocol = "forwarding-pointers", nodes = 5, with = "shortcut=" .. shortcut, title = title }
    wait "100ms"
    for from = 1, 3 do
        ask(from, "MOVE e " .. from + 1):answers "OK"
    end
    picture { from = "here" }
    ask(5, "LOCATE e"):answers "4"
    expect("any sends INVOKE", 4)
    if shortcut == "caller" then
        show "the first call follows the chain"
    end
end

story("the caller's reference", "caller")
ask(5, "LOCATE e"):answers "4"
expect("any sends INVOKE", 5)
expect "1 has e=P2"
show "the second takes the shortcut"

story("the whole path", "path")
wait { "1 has e=P4", "2 has e=none", "3 has e=none" }
wait "5ms"
show "the whole path is shortened"
