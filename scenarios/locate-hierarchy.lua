-- The domain west has the leaves P4 and P5, and east has P6 and P7. e is at P6. A lookup climbs to the first
-- node that knows e, and follows the pointers down. An insert climbs just as far, and leaves pointers on its way
-- (Tanenbaum and van Steen, section 5.2.4).
-- Keywords: tree organization, lookup operation
scenario "the hierarchical location service: lookups and an insert"
chapter "naming"
covers "NM-7"
picture { names = { "P1 root", "P2 west", "P3 east", "P4", "P5", "P6", "P7" }, hide = "chart" }

-- The tree with each node's record of e, and the messages since the last drawing.
local function show(title, messages)
    local nodes, lines = {}, {}
    for node = 1, 7 do
        nodes[node] = { node, note = state(node).e ~= "none" and "e: " .. state(node).e or nil }
        nodes[node].colour = nodes[node].note and "amber"
        lines[node - 1] = node > 1 and { node // 2, node } or nil
    end
    draw { title = title, nodes = nodes, lines = lines, messages = messages }
end

local function begin(title)
    group { protocol = "hierarchical-location", nodes = 7, with = "home=6", title = title }
    wait "100ms"
end

begin "lookups from near and far"
ask(7, "LOCATE e"):answers "6"
expect("any sends LOOKUP", 2)
show("a lookup from near", "LOOKUP,HERE")
ask(4, "LOCATE e"):answers "6"
expect("any sends LOOKUP", 2 + 4)
show("a lookup from far", "LOOKUP,HERE")

begin "a replica at P5"
ask(5, "COPY e"):answers "OK"
expect "1 has e=P2+P3"
show("the insert of a replica", "INSERT")
ask(4, "LOCATE e"):answers "5"
expect("1 receives LOOKUP", 0)
show("a lookup finds the nearer replica", "LOOKUP,HERE")
