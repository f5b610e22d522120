-- Neighbours on the ring may be far apart in the network. Member 1's last finger is 18, which is 20 ms away. Any member
-- of that finger's interval would do as well, so with proximity routing member 1 keeps several, measures its round trip
-- to each, and forwards to the nearest one that does not pass the key.
-- Keywords: exploiting network proximity
scenario "Chord: proximity routing avoids a finger that is far away"
chapter "naming"
covers "NM-4"
local IDS, FAR = "1,4,9,11,14,18,20,21,28", 6
picture { names = IDS, hide = "chart,STABILIZE,STATE,NOTIFY,timeouts" }

local function story(candidates)
    local title = "candidates for each finger: " .. candidates
    group {
        protocol = "chord", nodes = 9, title = title,
        with = "bits=5 ids=" .. IDS .. " candidates=" .. candidates,
    }
    slow_link(1, FAR, "60s", "20ms")
    wait "5s"
    picture { from = "here" }
    local before = count "1 sends LOOKUP to 6"
    expect(ask(1, "LOOKUP 26"):answer()[1] == 9, "key 26 belongs to the ninth member, 28")
    local nodes = {}
    for node = 1, 9 do
        nodes[node] = { node, at = tonumber(state(node).id) }
    end
    nodes[FAR].note, nodes[FAR].colour = "far from " .. state(1).id, "red"
    draw { title = title, ring = 32, nodes = nodes, messages = "LOOKUP" }
    return count "1 sends LOOKUP to 6" - before
end

expect(story(1) == 1, "the lookup goes by way of 18")
expect(story(4) == 0, "it goes to a nearer candidate")
